/** The obstacles in the report of a night, with one item for each cause that many hypervisors have in common. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ReportItem } from '../../../../core/reports/report.ts';
import { joinSentences, reportText } from '../../../../core/reports/text.ts';
import {
  byAge,
  describeAge,
  describeObstacles,
  namesIn,
  type Obstructed,
  obstructedItem,
} from '../../outlook/fleet/obstructed.ts';
import { nightOf } from '../../tables/nights.ts';

const NAMES_SHOWN = 12;
/** Up to so many hypervisors with the same cause keep their own items. */
const MAX_SINGLE_ITEMS = 2;

export function summarizeByCause(groups: readonly Obstructed[], now: EpochMs, zone?: string): ReportItem[] {
  const byCause = Map.groupBy(groups, (group) => (needsOwnItem(group) ? group : causeKey(group, zone)));
  return [...byCause.values()].flatMap((alike) =>
    alike.length <= MAX_SINGLE_ITEMS
      ? alike.map((group) => obstructedItem(group, now))
      : [summaryItem(alike, now)],
  );
}

function summaryItem(alike: readonly Obstructed[], now: EpochMs): ReportItem {
  const oldest = alike.toSorted((a, b) => byAge(a.unpatchedSince, b.unpatchedSince))[0]!;
  const all = {
    ...oldest,
    names: namesIn(alike).toSorted(byName),
    obstacles: alike.flatMap(({ obstacles }) => obstacles),
  };
  const { code, facts } = obstructedItem(all, now);
  const summary = findRestarts(oldest) ? describeRestarts(alike) : describeByExample(alike, oldest);
  return {
    subject: formatList(all.names, NAMES_SHOWN),
    code,
    facts,
    text: joinSentences([summary, describeAge(all, now)]),
    actions: [{ label: 'To see each hypervisor', command: 'nightshift hypervisors', path: '/hypervisors' }],
  };
}

/** A summary would lose the commands that operators have to run. */
function needsOwnItem(group: Obstructed): boolean {
  const hasCommands = group.obstacles.some(({ who, actions }) => who === 'operator' && actions.length > 0);
  return hasCommands && findRestarts(group) === undefined;
}

/** Groups with the same key are summarized together. */
function causeKey(group: Obstructed, zone: string | undefined): string {
  const restarts = findRestarts(group);
  if (restarts !== undefined) return `restarts ${nightOf(restarts.from, zone)} ${restarts.lacksRoom}`;
  return [...new Set(group.obstacles.map(({ code, who }) => `${code} ${who}`))].toSorted().join();
}

/** The planned restarts of servers, if they are the group's only obstacle. */
function findRestarts({ obstacles }: Obstructed) {
  return obstacles.length === 1 ? obstacles[0]?.restarts : undefined;
}

function describeRestarts(alike: readonly Obstructed[]) {
  const restarts = alike.flatMap((group) => findRestarts(group) ?? []).toSorted((a, b) => a.from - b.from);
  const total = (key: 'servers' | 'unnotified'): number => restarts.reduce((sum, one) => sum + one[key], 0);
  const { from, lacksRoom } = restarts[0]!;
  const cause = lacksRoom ? 'there is too little room elsewhere' : 'they cannot be moved';
  return joinSentences([
    reportText`${total('servers')} servers on ${namesIn(alike).length} hypervisors will be restarted after ${{ at: from }}, because ${cause}.`,
    total('unnotified') === 0
      ? ''
      : `The notice for ${formatCount(total('unnotified'), 'server')} has yet to be delivered.`,
  ]);
}

function describeByExample(alike: readonly Obstructed[], example: Obstructed) {
  const intro = `These ${namesIn(alike).length} hypervisors have the same kind of obstacle. For example, on ${example.names[0]}:`;
  return joinSentences([intro, ...describeObstacles(example.obstacles).slice(0, 2)]);
}
