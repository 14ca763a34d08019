/**
 * The checker of parallel drains: confirms a proposal against the current state of the cloud. It imports only types and
 * derives everything itself, so that a bug in the scheduler or its helpers cannot make both agree.
 */
import type { Hypervisor, Resources, Server } from '../../../openstack/fleet/cloud.ts';
import type { AssignedDrain, ParallelRules, ParallelState } from './parallel-state.ts';

interface CheckedMove {
  readonly server: Server;
  readonly to: Hypervisor;
}

interface Situation extends ParallelState, ParallelRules {
  readonly drain: AssignedDrain;
  readonly source: Hypervisor;
  readonly hostsNamed: (names: readonly string[]) => Hypervisor[];
  readonly serversOn: (name: string) => readonly Server[];
  readonly moves: readonly CheckedMove[];
  /** Moves of this drain and of those under way that have not happened yet. */
  readonly allMoves: readonly CheckedMove[];
}

const RESOURCES = { vcpus: 'vCPUs', pcpus: 'dedicated CPUs', ramMb: 'memory', diskGb: 'disk' } as const;
const KINDS = Object.keys(RESOURCES) as (keyof Resources)[];
const RUNNING = new Set(['ACTIVE', 'PAUSED']);

/** Every reason why the drain must not start now; empty if it may. */
export function checkDrain(drain: AssignedDrain, state: ParallelState, rules: ParallelRules): string[] {
  const hosts = new Map(state.fleet.hypervisors.map((host) => [host.name, host]));
  const byHost = Map.groupBy(state.fleet.servers, ({ hypervisor }) => hypervisor);
  const source = hosts.get(drain.name);
  if (source === undefined) return [`${drain.name} does not exist`];
  const serversOn = (name: string): readonly Server[] => byHost.get(name) ?? [];
  const movesOf = ({ name, moves }: AssignedDrain): CheckedMove[] =>
    serversOn(name).flatMap((server) => {
      const to = hosts.get(moves[server.id] ?? '');
      return to === undefined ? [] : [{ server, to }];
    });
  const situation: Situation = {
    ...state,
    ...rules,
    drain,
    source,
    serversOn,
    hostsNamed: (names) => [...new Set(names)].flatMap((name) => hosts.get(name) ?? []),
    moves: movesOf(drain),
    allMoves: [drain, ...state.underWay].flatMap(movesOf),
  };
  const checks = [emptiness, targets, capacity, spareCapacity, placement, members, outages, budgets, network];
  return [...new Set(checks.flatMap((check) => [...check(situation)]))];
}

function* emptiness({ drain, serversOn, moves, allMoves, source }: Situation): Generator<string> {
  for (const server of serversOn(drain.name)) {
    const leaves = drain.stops.includes(server.id) || moves.some((move) => move.server === server);
    if (RUNNING.has(server.status) && !leaves) yield `${server.name} has no target`;
  }
  if (allMoves.some(({ to }) => to === source)) yield `servers are being migrated to ${source.name}`;
}

function* targets({ moves, source, underWay, reach, limits, pending }: Situation): Generator<string> {
  const cells = labels(source, reach.cellPrefixes);
  for (const { server, to } of moves) {
    if (!to.up || to.disabled !== undefined || underWay.some(({ name }) => name === to.name))
      yield `${to.name} is out of service`;
    if (limits.moveOnce && underWay.length > 0 && pending.has(to.name))
      yield `${server.name} would move twice`;
    const zone = reach.crossAzAttach && server.zone !== undefined ? server.zone : source.zone;
    if (typeof zone === 'string' && zone !== to.zone) yield `${server.name} must stay in zone ${zone}`;
    if (cells.length > 0 && !cells.some((cell) => to.aggregates.includes(cell)))
      yield `${to.name} is in another cell`;
    for (const isolated of reach.isolatedAggregates ?? [])
      if ([source, to].filter(({ aggregates }) => aggregates.includes(isolated)).length === 1)
        yield `${server.name} would enter or leave the isolated aggregate ${isolated}`;
    for (const trait of server.requiredTraits ?? [])
      if (source.traits.includes(trait) && !to.traits.includes(trait)) yield `${to.name} lacks ${trait}`;
  }
}

function* capacity({ moves, allMoves }: Situation): Generator<string> {
  for (const { server, to } of moves)
    for (const kind of KINDS)
      if (server.size[kind] && freeAfter(to, allMoves, kind) < 0) yield `${to.name} lacks ${RESOURCES[kind]}`;
}

/** Compares totals only. Whether each guest of the failed hypervisors would find a gap is left to the planner. */
function* spareCapacity({
  fleet,
  source,
  underWay,
  headroom,
  allMoves,
  serversOn,
}: Situation): Generator<string> {
  if (headroom.hypervisors === 0) return;
  const poolsOf = ({ aggregates, zone }: Hypervisor): string[] => {
    const own = aggregates.filter((name) => headroom.pools.includes(name));
    return own.length > 0 ? own : [`zone ${zone}`];
  };
  const out = new Set([source, ...underWay].map(({ name }) => name));
  const serving = fleet.hypervisors.filter(
    (one) => one.up && one.disabled === undefined && !out.has(one.name),
  );
  for (const pool of poolsOf(source)) {
    const byLoad = serving
      .filter((host) => poolsOf(host).includes(pool))
      .map((host) => {
        const running = serversOn(host.name).filter(({ status }) => RUNNING.has(status));
        return { host, guests: [...running, ...arrivals(host, allMoves)] };
      })
      .toSorted(
        (a, b) => total(b.guests, 'ramMb') - total(a.guests, 'ramMb') || (a.host.name < b.host.name ? -1 : 1),
      );
    const displaced = byLoad.slice(0, headroom.hypervisors).flatMap(({ guests }) => guests);
    const others = byLoad.slice(headroom.hypervisors);
    for (const kind of KINDS) {
      const free = others.reduce((sum, { host }) => sum + Math.max(0, freeAfter(host, allMoves, kind)), 0);
      if (free < total(displaced, kind)) yield `${pool} would have no headroom in ${RESOURCES[kind]}`;
    }
  }
}

function* placement({ fleet, moves, allMoves, serversOn }: Situation): Generator<string> {
  for (const { server, to } of moves) {
    for (const group of fleet.groups.filter((one) => one.members.includes(server.id))) {
      const count = (servers: readonly Server[]): number =>
        servers.filter(({ id }) => group.members.includes(id)).length;
      const there = count(serversOn(to.name));
      const isCrowded = there + count(arrivals(to, allMoves)) > group.maxPerHost;
      if ((group.policy === 'anti-affinity' && isCrowded) || (group.policy === 'affinity' && there === 0))
        yield `server group ${group.name} does not allow ${server.name} on ${to.name}`;
    }
  }
}

/** Only one drain at a time may move or stop members of a server group or cluster. */
function* members({ fleet, drain, underWay, serversOn, clusterOf }: Situation): Generator<string> {
  const affectedBy = ({ name, moves, stops }: AssignedDrain): Server[] =>
    serversOn(name).filter(({ id }) => id in moves || stops.includes(id));
  const [own, others] = [affectedBy(drain), underWay.flatMap(affectedBy)];
  for (const group of fleet.groups) {
    const isMember = ({ id }: Server): boolean => group.members.includes(id);
    if (own.some(isMember) && others.some(isMember))
      yield `two drains would affect server group ${group.name}`;
  }
  for (const cluster of new Set(own.map(clusterOf)))
    if (cluster !== undefined && others.some((server) => clusterOf(server) === cluster))
      yield `two drains would affect ${cluster}`;
}

function* outages({
  source,
  underWay,
  failed,
  limits,
  rackPrefixes,
  hostsNamed,
}: Situation): Generator<string> {
  const out = hostsNamed([source.name, ...underWay.map(({ name }) => name), ...failed]);
  const zones = out.flatMap(({ zone }) => zone ?? []);
  if (out.length > limits.hypervisors) yield `${out.length} hypervisors would be out of service`;
  if (new Set(zones).size > (limits.zones ?? Infinity)) yield 'too many zones would be affected';
  if (zones.filter((zone) => zone === source.zone).length > limits.perZone)
    yield `too many hypervisors of zone ${source.zone} would be out of service`;
  for (const rack of labels(source, rackPrefixes))
    if (out.filter((host) => labels(host, rackPrefixes).includes(rack)).length > limits.perRack)
      yield `too many hypervisors of ${rack} would be out of service`;
}

function* budgets(situation: Situation): Generator<string> {
  const { source, underWay, attempted, rackPrefixes, hostsNamed } = situation;
  const before = hostsNamed([...attempted, ...underWay.map(({ name }) => name)]);
  const scopes = {
    window: () => ['the window'],
    zone: ({ zone }: Hypervisor) => (zone === undefined ? [] : [zone]),
    aggregate: ({ aggregates }: Hypervisor) => aggregates,
    rack: (host: Hypervisor) => labels(host, rackPrefixes),
  };
  for (const { per, atMost } of situation.budgets)
    for (const scope of scopes[per](source))
      if (before.filter((host) => scopes[per](host).includes(scope)).length >= atMost)
        yield `the budget of ${scope} is used up`;
}

function* network({ drain, source, moves, allMoves, underWay, limits }: Situation): Generator<string> {
  if (drain.atOnce > limits.servers)
    yield `${drain.atOnce} servers would be migrated at once, which exceeds parallel.servers`;
  if (moves.length > 0 && drain.atOnce < 1) yield 'no network capacity is reserved for its migrations';
  const moving = [drain, ...underWay].filter(({ name }) =>
    allMoves.some(({ server }) => server.hypervisor === name),
  );
  for (const { to } of moves) {
    const used: [link: string, most: number | undefined][] = [
      ['the network', limits.migrations],
      [`the link of ${to.name}`, limits.perTarget],
    ];
    for (const { prefix, migrations } of limits.links) {
      const [here, there] = [labels(source, [prefix]), labels(to, [prefix])];
      for (const label of [...here, ...there])
        if (here.includes(label) !== there.includes(label)) used.push([`the uplink of ${label}`, migrations]);
    }
    for (const [link, most] of used) {
      if (most === undefined) continue;
      if (!drain.links.includes(link)) yield `${link} is not reserved`;
      const load = moving.reduce((sum, { links, atOnce }) => sum + (links.includes(link) ? atOnce : 0), 0);
      if (load > most) yield `${link} would carry ${load} migrations`;
    }
  }
}

function freeAfter(host: Hypervisor, moves: readonly CheckedMove[], kind: keyof Resources): number {
  return (host.capacity[kind] ?? 0) - (host.used[kind] ?? 0) - total(arrivals(host, moves), kind);
}

function arrivals(host: Hypervisor, moves: readonly CheckedMove[]): Server[] {
  return moves.filter(({ to }) => to === host).map(({ server }) => server);
}

function total(servers: readonly Server[], kind: keyof Resources): number {
  return servers.reduce((sum, { size }) => sum + (size[kind] ?? 0), 0);
}

function labels({ aggregates, traits }: Hypervisor, prefixes: readonly string[]): string[] {
  return [...aggregates, ...traits].filter((label) => prefixes.some((prefix) => label.startsWith(prefix)));
}
