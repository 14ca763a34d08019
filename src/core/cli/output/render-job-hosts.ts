/** Formats the hosts of a job as a table for people. */
import { formatCount, formatInstant } from '../../../common/format.ts';
import { HOST_OUTCOMES, type JobHost, WHY_LACKING, workLabeller } from '../../actions/job-hosts.ts';
import { formatOptions } from '../../reports/options-line.ts';
import { renderRows } from '../../reports/text-table.ts';
import type { View } from './render-runs.ts';

/** Hosts that lack a change are all listed. */
const MAX_OTHERS = 50;

export function renderJobHosts(
  hosts: readonly JobHost[],
  { zone, width }: Pick<View, 'zone' | 'width'>,
): string[] {
  if (hosts.length === 0) return [];
  const workOf = workLabeller(hosts);
  const time = (at: string): string => formatInstant(new Date(at), zone);
  const shown = hosts.slice(0, hosts.filter(({ lacks }) => lacks !== undefined).length + MAX_OTHERS);
  const rows = shown.map((host) => {
    const { name, last, lacks } = host;
    const lacking = lacks && (formatOptions(lacks.options) || `the run of ${time(lacks.at)}`);
    return [
      name,
      workOf(host) || null,
      last ? time(last.at) : null,
      formatOptions(last?.options) || null,
      last ? HOST_OUTCOMES[last.outcome].word : null,
      lacks ? `${lacking}${lacks.run === last?.run ? '' : `, because ${WHY_LACKING[lacks.why]}`}` : null,
    ];
  });
  const more = hosts.length - shown.length;
  return [
    '',
    ...renderRows({ columns: ['host', 'work', 'last run', 'options', 'outcome', 'lacks'], rows }, width),
    ...(more === 0 ? [] : [`To see ${formatCount(more, 'more host')}, add --json.`]),
  ];
}
