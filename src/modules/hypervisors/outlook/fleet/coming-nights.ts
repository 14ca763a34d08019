/** The plan for each of the coming nights: its hypervisors, the servers that are restarted, and its outages. */

import { z } from 'zod';
import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { byName, plainName } from '../../../../common/names.ts';
import { type RecordOf, Strings, Timestamp } from '../../../../common/record-type.ts';
import { compareText } from '../../../../common/text/compare-text.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { joinLines, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import { listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';
import { isDaytime, nightOf } from '../../tables/nights.ts';
import { isOff, listServerStates } from '../maintenances/maintenance-state.ts';
import type { FleetView } from './fleet-view.ts';

const OutageSchema = z.object({
  name: z.string().describe('Its hypervisors and aggregates, as they were typed'),
  hypervisors: Strings,
  reason: z.string(),
  from: Timestamp,
  until: Timestamp.nullable(),
  shutdowns: Strings.describe('The names of the servers that are off during the outage'),
});

export const ComingNightSchema = z
  .object({
    night: z.string().describe('The date of its evening'),
    hypervisors: Strings.describe('Those that should be rebooted, in their expected order'),
    restarts: Strings.describe('The names of the servers that are restarted for these reboots'),
    outages: z
      .array(OutageSchema)
      .describe('Those that begin on this day or in this night, or are under way'),
  })
  .meta({ id: 'ComingNight' });
export type ComingNight = RecordOf<typeof ComingNightSchema>;

type PlanFacts = Pick<
  FleetView,
  'now' | 'zone' | 'tonight' | 'restarts' | 'expectedRestarts' | 'maintenances'
> & {
  readonly hypervisors: readonly Pick<FleetView['hypervisors'][number], 'name' | 'plannedFor'>[];
};

/** Nights without any work are left out. */
export function listComingNights(facts: PlanFacts): ComingNight[] {
  const { now, zone, maintenances = [], expectedRestarts = {} } = facts;
  const reboots = Map.groupBy(listReboots(facts), ({ at }) => nightOf(at, zone));
  const outages = Map.groupBy(maintenances.flatMap(toOutage), ({ from }) =>
    nightOfOutage(Math.max(now, Date.parse(from)), zone),
  );
  const announced = new Map(facts.restarts.map(({ hypervisor, servers }) => [hypervisor, servers]));
  const restartsOn = (name: string): readonly string[] =>
    announced.get(name)?.map((server) => server.name) ?? expectedRestarts[name] ?? [];
  return [...new Set([...reboots.keys(), ...outages.keys()])].toSorted(compareText).map((night) => {
    const hypervisors = (reboots.get(night) ?? []).map(({ name }) => name);
    return {
      night,
      hypervisors,
      restarts: hypervisors.flatMap(restartsOn),
      outages: outages.get(night) ?? [],
    };
  });
}

/** A hypervisor that is behind its own date is expected only by the end of the round, but the next run takes it. */
function listReboots({ hypervisors, tonight, now }: PlanFacts): { name: string; at: EpochMs }[] {
  const next =
    tonight.kind === 'run' ? tonight.hypervisors.map(({ name }) => ({ name, at: tonight.start ?? now })) : [];
  const taken = new Set(next.map(({ name }) => name));
  const later = hypervisors.flatMap(({ name, plannedFor: at }) =>
    at === undefined || taken.has(name) ? [] : { name, at },
  );
  return [...next, ...later.toSorted((a, b) => a.at - b.at || byName(a.name, b.name))];
}

/** People look for an outage that begins in the morning under that day, and not under the evening before. */
function nightOfOutage(from: EpochMs, zone: string): string {
  return isDaytime(from, zone) ? localDay(from, zone) : nightOf(from, zone);
}

function toOutage(row: Maintenance): ComingNight['outages'] {
  const { name, reason, outage, until, hosts } = row;
  const hypervisors = listOpenHosts(row).filter((host) => hosts[host]!.askedBack === undefined);
  if (outage === undefined || hypervisors.length === 0) return [];
  const shutdowns = listServerStates(row)
    .filter((server) => isOff(server) || ['goes-off', 'stopping', 'left-to-you'].includes(server.state))
    .map((server) => server.name)
    .toSorted(byName);
  return [
    {
      name,
      hypervisors,
      reason,
      from: toIso(outage.from),
      until: until === null ? null : toIso(until),
      shutdowns,
    },
  ];
}

export function comingNightsSection(nights: readonly ComingNight[], now: EpochMs): ReportSection {
  const items = nights.map(({ night, hypervisors, restarts, outages }) => ({
    subject: formatDay(new Date(night), 'UTC', now),
    text: joinLines([
      hypervisors.length === 0
        ? ''
        : `${formatCount(hypervisors.length, 'hypervisor')}: ${formatList(hypervisors)}.`,
      restarts.length === 0
        ? ''
        : `${formatCount(restarts.length, 'server is', 'servers are')} restarted: ${listNames(restarts)}.`,
      ...outages.map(describeComingOutage),
    ]),
  }));
  return { key: 'nights', title: 'Coming nights', items };
}

export function describeComingOutage({
  name,
  from,
  until,
  shutdowns,
}: ComingNight['outages'][number]): ReportText {
  const end = until === null ? '' : reportText` to ${{ at: until }}`;
  const off =
    shutdowns.length === 0
      ? ''
      : ` ${formatCount(shutdowns.length, 'server is', 'servers are')} off: ${listNames(shutdowns, 10)}.`;
  return reportText`An outage of ${formatSet(name)} lasts from ${{ at: from }}${end}.${off}`;
}

function listNames(servers: readonly string[], most?: number): string {
  return formatList(
    servers.map((name) => plainName(name)),
    most,
  );
}
