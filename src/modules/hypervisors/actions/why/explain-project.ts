/** Answers `why` for a project: what is planned for its servers, and what Nightshift has lately done to them. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { type ExplainEngine, noteOf, withReport } from '../../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import type { ReportItem } from '../../../../core/reports/report.ts';
import { firstItems } from '../../../../core/reports/summarize.ts';
import { formatText } from '../../../../core/reports/text.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { describeMove } from '../../tables/servers.ts';
import { describePlanFor, findServers, type KnownServer } from '../servers.ts';

const MAX_ITEMS = 10;
const MAX_NAMES = 5;

/** Takes the name or the id of a project, with or without the word `project`. */
export async function whyProject(
  { control }: ExplainEngine,
  words: string,
  view: FleetView,
): Promise<SubjectNote | undefined> {
  const typed = words.trim().replace(/^project\s+/, '');
  const { servers } = await findServers(
    control,
    ({ project, projectId }) => project === typed || projectId === typed,
    Infinity,
  );
  const [first] = servers;
  if (first === undefined) return undefined;
  const name = plainName(first.project ?? first.projectId);
  const hosts = formatCount(new Set(servers.map(({ hypervisor }) => hypervisor)).size, 'hypervisor');
  const why = `The project ${name} has ${formatCount(servers.length, 'server')} on ${hosts}.`;
  const items = listPlans(servers, view);
  const planned = {
    key: 'planned',
    title: 'Planned',
    text: items.length === 0 ? 'No reboot of their hypervisors has a date.' : '',
    items,
    summary: firstItems(items, MAX_ITEMS, { command: `nightshift why project ${first.projectId} --json` }),
  };
  const note = noteOf(
    { run: '', at: toIso(first.seenAt) ?? '' },
    { subject: `project ${name}`, verdict: 'found', why },
  );
  const history = servers
    .flatMap((server) => server.moves.map((move) => ({ server, move })))
    .toSorted((a, b) => b.move.endedAt - a.move.endedAt)
    .slice(0, MAX_ITEMS)
    .map(({ server, move }) => ({
      at: toIso(move.endedAt),
      text: `${plainName(server.name)}: ${describeMove(move)}`,
      run: move.run,
    }));
  return { ...withReport(note, { headline: why, sections: [planned] }, view.zone), history };
}

/** The earliest comes first. Servers with the same plan share an item. */
function listPlans(servers: readonly KnownServer[], view: FleetView): ReportItem[] {
  const plans = servers
    .flatMap((server) => {
      const plan = describePlanFor(server, view);
      return plan === undefined ? [] : [{ ...plan, name: plainName(server.name) }];
    })
    .toSorted((a, b) => a.at - b.at);
  return Array.from(Map.groupBy(plans, ({ text }) => formatText(text, view.zone)).values(), (alike) => {
    const names = alike.map(({ name }) => name);
    return { subject: formatList(names, MAX_NAMES), facts: { servers: names }, text: alike[0]!.text };
  });
}
