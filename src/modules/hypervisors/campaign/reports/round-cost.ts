/** The first sentences of a dry run: what it would cost to patch all hypervisors, and where a person must act first. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { needsSomebody } from '../../outlook/fleet/obstacles.ts';
import { areAllUnpatched, namesIn } from '../../outlook/fleet/obstructed.ts';
import type { StoredForecast } from '../../tables/forecasts.ts';
import { nightOf } from '../../tables/nights.ts';
import type { ReportedPlan } from '../campaign-result.ts';
import { classifyWork } from './report-headline.ts';

export interface RoundOutlook {
  /** A sentence, if somebody has to act. */
  readonly request?: string | undefined;
  /** A sentence, if there is something to do. */
  readonly cost?: string | undefined;
  /** For each hypervisor, the day on which its night begins, as in `Wed 13 Jan`. The earliest comes first. */
  readonly nights?: Readonly<Record<string, string>>;
}

/** Migrations are a minimum, because a server may have to move twice. */
export function describeRoundCost(
  { needs = {}, obstructed = [] }: Pick<ReportedPlan, 'needs' | 'obstructed'>,
  { dates, restarts = {} }: Pick<StoredForecast, 'dates' | 'restarts'>,
  zone: string | undefined,
): RoundOutlook {
  const stuckGroups = obstructed.filter(needsSomebody);
  const stuck = namesIn(stuckGroups);
  const dated = Object.entries(dates).filter(([name]) => !stuck.includes(name));
  const nights = new Set(dated.map(([, at]) => nightOf(at, zone))).size;
  const undated = Object.entries(needs).filter(
    ([name, { need }]) => need === 'yes' && !Object.hasOwn(dates, name) && !stuck.includes(name),
  );
  let [migrated, restarted] = [0, 0];
  for (const [name] of dated) {
    const need = needs[name];
    const stopped = restarts[name]?.length ?? 0;
    restarted += stopped;
    if (need?.need === 'yes') migrated += Math.max(0, (need.guests ?? 0) - stopped);
  }
  const costs = [
    formatCount(nights, 'night'),
    migrated === 0 ? 'no live migrations' : `at least ${formatCount(migrated, 'live migration')}`,
    restarted === 0
      ? 'no restarts of servers'
      : formatCount(restarted, 'restart of a server', 'restarts of servers'),
  ];
  const leftOut =
    undated.length === 0 ? '' : `, not counting ${formatCount(undated.length, 'hypervisor')} without a date`;
  const work = classifyWork(dated.flatMap(([name]) => needs[name] ?? []));
  const names = formatList(stuck, 3);
  const request = areAllUnpatched(stuckGroups)
    ? `${names} cannot be patched until somebody acts`
    : `Somebody has to act on ${names}`;
  return {
    request: stuck.length > 0 ? `${request}, as described below.` : undefined,
    cost:
      nights > 0
        ? `The ${work === 'both' ? 'reboots and reinstallations' : work} would take ${formatList(costs)}${leftOut}.`
        : undefined,
    nights: Object.fromEntries(
      dated.toSorted(([, a], [, b]) => a - b).map(([name, at]) => [name, formatNight(at, zone)]),
    ),
  };
}

function formatNight(at: EpochMs, zone: string | undefined): string {
  return formatDay(new Date(nightOf(at, zone)), 'UTC', at);
}
