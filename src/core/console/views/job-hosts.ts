/** The card on a job's page that shows which host has which change. */
import { formatCount } from '../../../common/format.ts';
import {
  HOST_OUTCOMES,
  type JobHost,
  listJobHosts,
  WHY_LACKING,
  workLabeller,
} from '../../actions/job-hosts.ts';
import { searchFor } from '../../actions/listing.ts';
import { formatOptions } from '../../reports/options-line.ts';
import { badge, capitalised, captioned, card, link, remark, table, withDetail } from '../parts/blocks.ts';
import { type HtmlContent, html } from '../parts/html.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { filterForm, paged, searchBox } from '../parts/lists.ts';
import { when } from '../parts/times.ts';
import type { Visit } from '../visit.ts';

const MAX_WITHOUT_FILTER = 20;

export async function jobHostsCard(visit: Visit, job: string): Promise<HtmlContent> {
  const hosts = await listJobHosts(visit.engine, job);
  if (hosts.length === 0) return undefined;
  const matches = searchFor(visit.query.filter ?? '');
  const shown = hosts.filter(({ name }) => matches(name));
  const workOf = workLabeller(hosts);
  const cellsOf = (host: JobHost): HtmlContent[] => {
    const { name, last, lacks } = host;
    const linkTo = (run: string, label: string) =>
      link(withQuery(pathTo('runs', run), { host: name }), label);
    return [
      withDetail(name, workOf(host)),
      last && linkTo(last.run, capitalised(when(last.at, visit))),
      last && formatOptions(last.options),
      last && badge(HOST_OUTCOMES[last.outcome]),
      lacks &&
        withDetail(
          linkTo(lacks.run, formatOptions(lacks.options) || `The run of ${when(lacks.at, visit)}`),
          lacks.run !== last?.run && capitalised(WHY_LACKING[lacks.why]),
        ),
    ];
  };
  const count = (some: readonly JobHost[]): number => new Set(some.map(({ name }) => name)).size;
  const lacking = count(hosts.filter(({ lacks }) => lacks !== undefined));
  const caption =
    lacking === 0
      ? count(hosts)
      : `${count(hosts)}, of which ${formatCount(lacking, 'lacks', 'lack')} a change`;
  const list = (some: readonly JobHost[]) =>
    table(['Host', 'Last run', 'Options', 'Outcome', 'Lacks'], some.map(cellsOf));
  return html`<div id="hosts">${card(
    captioned('Hosts', caption),
    shown.length === 0 ? remark('No host matches the filter.') : paged(visit, 'hosts', shown, list),
    hosts.length > MAX_WITHOUT_FILTER &&
      filterForm(`${visit.path}#hosts`, searchBox(visit, 'Host name', 'filter')),
  )}</div>`;
}
