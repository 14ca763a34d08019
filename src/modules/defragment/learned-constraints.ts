/** Uses the migrations that Nova has refused to infer which aggregates and hypervisors should be avoided. */

import { formatCount } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import type { Hypervisor } from '../openstack/fleet/cloud.ts';
import { isolationOf } from './fleet-snapshot.ts';

/** A migration to a given target, by server id and hypervisor names. */
export type TriedMove = {
  readonly server: string;
  readonly from: string;
  readonly to: string;
  /** When it ended, ISO 8601 in UTC. */
  readonly at: string;
  /** Why Nova refused it; absent if the server arrived. */
  readonly refused?: string;
};

export interface AggregateLayout {
  readonly hypervisors: readonly Pick<Hypervisor, 'name' | 'aggregates'>[];
  /** Isolated aggregates named in the configuration. */
  readonly isolatedAggregates: readonly string[];
  /** Hypervisors to which the live migrations of any job keep failing. */
  readonly failing?: readonly string[];
}

type Reasons = Readonly<Record<string, string>>;

/** Each entry has a reason for people to read. */
export interface LearnedConstraints {
  /** Aggregates presumed isolated, in addition to the configured ones. */
  readonly isolated: Reasons;
  /** Hypervisors that are not used as targets. */
  readonly closed: Reasons;
  /** Servers that stay, by id: refused for a reason that could not be narrowed down. */
  readonly stay: Reasons;
}

/** A single refusal may be chance, or specific to that server. */
const MIN_REFUSALS = 2;

/**
 * An aggregate is presumed isolated when several migrations into or out of it were refused, none succeeded, and no
 * single hypervisor was part of all of them. A hypervisor is closed when it has refused several servers since the
 * last one arrived. The smallest aggregates are tested first, because a refusal at the boundary of a small one is
 * also a refusal at the boundary of its complement. A server whose refusal neither explains stays where it is.
 */
export function learnConstraints(
  tried: readonly TriedMove[],
  { hypervisors, isolatedAggregates, failing = [] }: AggregateLayout,
): LearnedConstraints {
  const refused = tried.filter((one) => one.refused !== undefined);
  const arrived = tried.filter((one) => one.refused === undefined);
  const isolated: Record<string, string> = {};
  let open = refused;
  for (const [name, members] of smallestFirst(hypervisors)) {
    const crosses = ({ from, to }: TriedMove): boolean => members.has(from) !== members.has(to);
    const atBorder = open.filter(crosses);
    if (atBorder.length < MIN_REFUSALS || shareAnEnd(atBorder) || arrived.some(crosses)) continue;
    isolated[name] = whyIsolated(atBorder.length);
    open = open.filter((one) => !crosses(one));
  }

  const homes = new Map(hypervisors.map((one) => [one.name, one.aggregates]));
  const all = [...isolatedAggregates, ...Object.keys(isolated)];
  const placeOf = (name: string) => isolationOf(homes.get(name) ?? [], all);
  const within = refused.filter(({ from, to }) => placeOf(from) === placeOf(to));
  const closed = closedBy(within, arrived);
  for (const name of failing) closed[name] ??= 'live migrations to this hypervisor keep failing';
  const others = within.filter(({ to }) => closed[to] === undefined);
  return { isolated, closed, stay: Object.fromEntries(others.map((one) => [one.server, one.refused!])) };
}

function whyIsolated(times: number): string {
  return `Nova refused all ${formatCount(times, 'migration')} into or out of this aggregate, so it appears to be isolated. If it is, add it to isolatedAggregates. Otherwise, Nightshift tries it again after coolDownHours`;
}

function shareAnEnd([first, ...others]: readonly TriedMove[]): boolean {
  return [first?.from, first?.to].some((end) => others.every(({ from, to }) => from === end || to === end));
}

function closedBy(refused: readonly TriedMove[], arrived: readonly TriedMove[]): Record<string, string> {
  const closed: Record<string, string> = {};
  for (const [name, all] of Map.groupBy(refused, ({ to }) => to)) {
    const since = all.filter(({ at }) => !arrived.some((one) => one.to === name && one.at >= at));
    if (since.length < MIN_REFUSALS) continue;
    closed[name] =
      `Nova refused the last ${since.length} migrations to this hypervisor. Nightshift tries it again after coolDownHours`;
  }
  return closed;
}

function smallestFirst(hypervisors: AggregateLayout['hypervisors']): [string, ReadonlySet<string>][] {
  const members = new Map<string, Set<string>>();
  for (const { name, aggregates } of hypervisors)
    for (const aggregate of aggregates)
      members.set(aggregate, (members.get(aggregate) ?? new Set()).add(name));
  return [...members].toSorted(([a, x], [b, y]) => x.size - y.size || byName(a, b));
}
