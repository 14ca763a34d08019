/** The plan of the next campaign, on the start page. */

import { formatCount, formatList } from '../../../common/format.ts';
import type { Config } from '../../../core/config/read-config.ts';
import { card, itemList, link } from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import type { Visit } from '../../../core/console/visit.ts';
import { formatText } from '../../../core/reports/text.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { describeTonight } from '../outlook/fleet/describe-tonight.ts';

const HOSTS_SHOWN = 6;
const SERVERS_SHOWN = 8;

export function isDryRunSchedule({ dryRun, jobs }: Config): boolean {
  return dryRun || !jobs[CAMPAIGN_JOB]?.armed;
}

export function tonightCard({ overview: { tonight }, config, zone }: Visit): HtmlContent {
  const text = describeTonight(tonight, isDryRunSchedule(config));
  if (text === undefined) return undefined;
  const withRestarts =
    tonight.kind === 'run' ? tonight.hypervisors.filter(({ restarts }) => restarts.length > 0) : [];
  const items = withRestarts.slice(0, HOSTS_SHOWN).map(({ name, restarts }) => ({
    name,
    href: pathTo('hypervisors', name),
    aside: formatCount(restarts.length, 'restart'),
    detail: formatList(restarts, SERVERS_SHOWN),
  }));
  return card(
    'The plan',
    [html`<p class="body">${formatText(text, zone)}</p>`, items.length > 0 && itemList(items)],
    link('/hypervisors', 'All hypervisors'),
  );
}
