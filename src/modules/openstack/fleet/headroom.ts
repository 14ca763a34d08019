/** Headroom check: while a hypervisor is out of service, the largest others may fail and their guests must still fit. */

import { formatCount, formatList } from '../../../common/format.ts';
import { memoizeWeakly } from '../../../common/memoize.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Fleet, Hypervisor, Resources, Server } from './cloud.ts';
import { findRoom } from './find-room.ts';
import { NOTHING, plus } from './resources.ts';

export interface Headroom {
  /** Number of hypervisors that may fail at the same time. */
  readonly hypervisors: number;
  /** Aggregates that are separate pools. All other hypervisors belong to the pool of their zone. */
  readonly pools: readonly string[];
}

/** Targets of the guests of `from`, by server id. */
type Places = ReadonlyMap<string, string>;

interface Pool {
  readonly name: string;
  readonly members: readonly Hypervisor[];
}

const RUNS = new Set(['ACTIVE', 'PAUSED']);
const NAMED = 3;

/**
 * Why there is not enough headroom; undefined when there is. Counts memory, CPUs and disk of running guests, with those
 * of `from` moved to `places`. Ignores server groups: after a failure, guests go wherever there is room. `option` is the
 * name of the setting that asks for the headroom.
 */
export function whyNoHeadroom(
  fleet: Fleet,
  from: Hypervisor,
  {
    headroom,
    places,
    option = 'headroom',
  }: { readonly headroom: Headroom; readonly places: Places; readonly option?: string },
): string | undefined {
  if (headroom.hypervisors === 0) return undefined;
  const landing = landingOf(fleet, places);
  return poolsOf(fleet, from, headroom)
    .map((pool) => whyNotIn(fleet, pool, { landing, most: headroom.hypervisors, option }))
    .find((why) => why !== undefined);
}

/** Moved guests by target hypervisor. */
type Landing = ReadonlyMap<string, readonly Server[]>;

function landingOf(fleet: Fleet, places: Places): Landing {
  const { byId } = indexOf(fleet.servers);
  const landed = [...places].map(([id, to]) => ({ to, server: byId.get(id) }));
  const groups = Map.groupBy(landed, ({ to }) => to);
  return new Map([...groups].map(([to, all]) => [to, all.flatMap(({ server }) => server ?? [])]));
}

function poolsOf({ hypervisors }: Fleet, from: Hypervisor, { pools }: Headroom): Pool[] {
  const own = pools.filter((pool) => from.aggregates.includes(pool));
  const serving = hypervisors.filter(
    ({ name, up, disabled }) => name !== from.name && up && disabled === undefined,
  );
  if (own.length > 0)
    return own.map((pool) => ({
      name: pool,
      members: serving.filter(({ aggregates }) => aggregates.includes(pool)),
    }));
  const members = serving.filter(
    ({ zone, aggregates }) => zone === from.zone && !pools.some((pool) => aggregates.includes(pool)),
  );
  return [{ name: from.zone ?? 'its zone', members }];
}

function whyNotIn(
  fleet: Fleet,
  { name, members }: Pool,
  { landing, most, option }: { readonly landing: Landing; readonly most: number; readonly option: string },
): string | undefined {
  if (members.length <= most)
    return `no headroom: only ${formatCount(members.length, 'hypervisor')} would be left in ${name}, and the option ${option} requires spare capacity for ${formatCount(most, 'failure')}`;
  const { running, ramMb } = indexOf(fleet.servers);
  const guestsOf = ({ name }: Hypervisor) => [...(running.get(name) ?? []), ...(landing.get(name) ?? [])];
  const load = ({ name }: Hypervisor): number =>
    (ramMb.get(name) ?? 0) + (landing.has(name) ? sumOf(landing.get(name) ?? []).ramMb : 0);
  const failing = members.toSorted((a, b) => load(b) - load(a) || compareText(a.name, b.name)).slice(0, most);
  const left = members
    .filter((one) => !failing.includes(one))
    .map((one) =>
      landing.has(one.name) ? { ...one, used: plus(one.used, sumOf(landing.get(one.name) ?? [])) } : one,
    );
  const guests = failing.flatMap(guestsOf);
  const room = findRoom({ ...fleet, hypervisors: left, groups: [] }, failing[0]!, guests);
  if (room.found) return undefined;
  const names = formatList(
    failing.map((one) => one.name),
    NAMED,
  );
  return joinClauses(`no headroom for a failure of ${names}`, room.why);
}

interface FleetIndex {
  readonly byId: ReadonlyMap<string, Server>;
  /** Running guests, and their memory, by hypervisor. */
  readonly running: ReadonlyMap<string, readonly Server[]>;
  readonly ramMb: ReadonlyMap<string, number>;
}

/** Cached, because a plan asks about every hypervisor of the same fleet. */
const indexOf = memoizeWeakly(buildIndex);

function buildIndex(servers: readonly Server[]): FleetIndex {
  const running = Map.groupBy(
    servers.filter(({ status }) => RUNS.has(status)),
    ({ hypervisor }) => hypervisor,
  );
  return {
    byId: new Map(servers.map((server) => [server.id, server])),
    running,
    ramMb: new Map([...running].map(([name, guests]) => [name, sumOf(guests).ramMb])),
  };
}

function sumOf(servers: readonly Server[]): Resources {
  return servers.reduce((sum, { size }) => plus(sum, size), NOTHING);
}
