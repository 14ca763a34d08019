/**
 * The plan of each coming night: its reboots and erasures, the servers that are moved or restarted, and its outages.
 * The console, `status`, `forecast` and the morning mail all show this plan.
 */

import { z } from 'zod';
import { byName } from '../../../../common/names.ts';
import { type RecordOf, Strings, Timestamp } from '../../../../common/record-type.ts';
import { compareText } from '../../../../common/text/compare-text.ts';
import { type EpochMs, type Present, toIso } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import { maintenanceWork } from '../../names/work.ts';
import { listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';
import { isDaytime, nightOf } from '../../tables/nights.ts';
import { isOff, listServerStates } from '../maintenances/maintenance-state.ts';
import type { FleetView } from './fleet-view.ts';

const MAINTENANCE = {
  name: z.string().describe('Its hypervisors and aggregates, as they were typed'),
  run: z.string().describe('The run that has planned it'),
};

const OutageSchema = z.object({
  ...MAINTENANCE,
  hypervisors: Strings,
  reason: z.string(),
  from: Timestamp,
  until: Timestamp.nullable(),
  shutdowns: Strings.describe('The names of the servers that are off during the outage'),
});

const MovesSchema = z.object({
  ...MAINTENANCE,
  work: z.enum(['outage', 'retirement']),
  hypervisors: Strings.describe('Those that the servers leave'),
  servers: Strings.describe('The names of the servers that are moved'),
  restarts: Strings.describe('Those of them that are restarted for that'),
});

export const ComingNightSchema = z
  .object({
    night: z.string().describe('The date of its evening'),
    hypervisors: Strings.describe('Those that should be rebooted, in their expected order'),
    erasures: Strings.describe('Those of them that should be erased and reinstalled'),
    possibleErasures: Strings.describe(
      'The other hypervisors that may be erased and reinstalled. Only the night of the next campaign has any',
    ),
    restarts: Strings.describe('The names of the servers that are restarted for these reboots'),
    moves: z.array(MovesSchema).describe('The moves for each outage and retirement'),
    outages: z
      .array(OutageSchema)
      .describe('Those that begin on this day or in this night, or are under way'),
  })
  .meta({ id: 'ComingNight' });
export type ComingNight = RecordOf<typeof ComingNightSchema>;

export type PlanFacts = Present &
  Partial<
    Pick<FleetView, 'tonight' | 'restarts' | 'expectedRestarts' | 'maintenances' | 'possibleErasures'>
  > & {
    readonly hypervisors: readonly Pick<
      FleetView['hypervisors'][number],
      'name' | 'plannedFor' | 'newSystem'
    >[];
  };

/** Nights without any work are left out. */
export function listComingNights(facts: PlanFacts): ComingNight[] {
  const { zone, maintenances = [], possibleErasures } = facts;
  const reboots = Map.groupBy(listReboots(facts), ({ at }) => nightOf(at, zone));
  const moves = Map.groupBy(
    maintenances.flatMap((row) => listMoves(row, facts)),
    ([night]) => night,
  );
  const outages = Map.groupBy(maintenances.flatMap(toOutage), ({ from }) =>
    nightFrom(Date.parse(from), facts),
  );
  const erasable = new Map(
    possibleErasures?.names.length ? [[nightOf(possibleErasures.start, zone), possibleErasures.names]] : [],
  );
  const due = new Set(facts.hypervisors.flatMap(({ name, newSystem }) => (newSystem ? name : [])));
  const nights = new Set([reboots, moves, outages, erasable].flatMap((byNight) => [...byNight.keys()]));
  return [...nights].toSorted(compareText).map((night) => {
    const hypervisors = (reboots.get(night) ?? []).map(({ name }) => name);
    return {
      night,
      hypervisors,
      erasures: hypervisors.filter((name) => due.has(name)),
      possibleErasures: (erasable.get(night) ?? []).filter((name) => !hypervisors.includes(name)),
      restarts: hypervisors.flatMap((name) => listRestartsOn(name, facts)),
      moves: (moves.get(night) ?? []).map(([, ofMaintenance]) => ofMaintenance),
      outages: outages.get(night) ?? [],
    };
  });
}

/** The work of several nights, as if it were done in one. */
export function mergeNights(nights: readonly ComingNight[]): Omit<ComingNight, 'night' | 'outages'> {
  const join = <Key extends string>(parts: readonly Record<Key, readonly string[]>[], key: Key): string[] =>
    parts.flatMap((part) => part[key]);
  const byMaintenance = Map.groupBy(
    nights.flatMap(({ moves }) => moves),
    ({ run }) => run,
  );
  const erasures = join(nights, 'erasures');
  return {
    hypervisors: join(nights, 'hypervisors'),
    erasures,
    possibleErasures: join(nights, 'possibleErasures').filter((name) => !erasures.includes(name)),
    restarts: join(nights, 'restarts'),
    moves: Array.from(byMaintenance.values(), (parts) => ({
      ...parts[0]!,
      hypervisors: [...new Set(join(parts, 'hypervisors'))],
      servers: join(parts, 'servers'),
      restarts: join(parts, 'restarts'),
    })),
  };
}

/** The names of the servers that the reboot of this hypervisor restarts. */
export function listRestartsOn(name: string, { restarts, expectedRestarts }: PlanFacts): readonly string[] {
  const announced = restarts?.find(({ hypervisor }) => hypervisor === name);
  return announced?.servers.map((server) => server.name) ?? expectedRestarts?.[name] ?? [];
}

/** A hypervisor that is behind its own date is expected only by the end of the round, but the next run takes it. */
function listReboots({ hypervisors, tonight, now }: PlanFacts): { name: string; at: EpochMs }[] {
  const next =
    tonight?.kind === 'run'
      ? tonight.hypervisors.map(({ name }) => ({ name, at: tonight.start ?? now }))
      : [];
  const taken = new Set(next.map(({ name }) => name));
  const later = hypervisors.flatMap(({ name, plannedFor: at }) =>
    at === undefined || taken.has(name) ? [] : { name, at },
  );
  return [...next, ...later.toSorted((a, b) => a.at - b.at || byName(a.name, b.name))];
}

/**
 * The night of work that begins at `at`, or is overdue since then. People look for work that begins in the morning under
 * that day, and not under the evening before.
 */
export function nightFrom(at: EpochMs, { now, zone }: Present): string {
  const from = Math.max(at, now);
  return isDaytime(from, zone) ? localDay(from, zone) : nightOf(from, zone);
}

function listMoves(row: Maintenance, present: Present): [night: string, ComingNight['moves'][number]][] {
  const work = maintenanceWork(row);
  if (work === 'drain') return [];
  const moving = listServerStates(row).flatMap(({ name, host, state, fate }) =>
    fate?.kind === 'moves' && (state === 'moves' || state === 'restarts')
      ? { name, host, state, night: nightFrom(fate.at, present) }
      : [],
  );
  return Array.from(
    Map.groupBy(moving, ({ night }) => night),
    ([night, servers]) => [
      night,
      {
        name: row.name,
        run: row.run,
        work,
        hypervisors: [...new Set(servers.map(({ host }) => host))].toSorted(byName),
        servers: sortNames(servers),
        restarts: sortNames(servers.filter(({ state }) => state === 'restarts')),
      },
    ],
  );
}

function toOutage(row: Maintenance): ComingNight['outages'] {
  const { name, run, reason, outage, until, hosts } = row;
  const hypervisors = listOpenHosts(row).filter((host) => hosts[host]!.askedBack === undefined);
  if (maintenanceWork(row) !== 'outage' || hypervisors.length === 0) return [];
  const shutdowns = listServerStates(row).filter(
    (server) => isOff(server) || ['goes-off', 'stopping', 'left-to-you'].includes(server.state),
  );
  return [
    {
      name,
      run,
      hypervisors,
      reason,
      from: toIso(outage!.from),
      until: until === null ? null : toIso(until),
      shutdowns: sortNames(shutdowns),
    },
  ];
}

function sortNames(servers: readonly { readonly name: string }[]): string[] {
  return servers.map(({ name }) => name).toSorted(byName);
}
