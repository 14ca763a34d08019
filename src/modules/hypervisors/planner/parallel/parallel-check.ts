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
export function checkParallelDrain(
  drain: AssignedDrain,
  state: ParallelState,
  rules: ParallelRules,
): string[] {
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
  const checks = [
    checkSourceIsEmptied,
    checkTargets,
    checkReach,
    checkCapacity,
    checkHeadroom,
    checkAffinity,
    checkSharedGroups,
    checkOutageLimits,
    checkBudgets,
    checkNetwork,
  ];
  return [...new Set(checks.flatMap((check) => [...check(situation)]))];
}

function* checkSourceIsEmptied({ drain, serversOn, moves, allMoves, source }: Situation): Generator<string> {
  for (const server of serversOn(drain.name)) {
    const isMovedOrStopped = drain.stops.includes(server.id) || moves.some((move) => move.server === server);
    if (RUNNING.has(server.status) && !isMovedOrStopped) yield `${server.name} has no target`;
  }
  if (allMoves.some(({ to }) => to === source)) yield `servers are being migrated to ${source.name}`;
}

function* checkTargets({ moves, underWay, limits, pending }: Situation): Generator<string> {
  for (const { server, to } of moves) {
    const isBeingDrained = underWay.some(({ name }) => name === to.name);
    if (!to.up || to.disabled !== undefined || isBeingDrained) yield `${to.name} is out of service`;
    if (limits.moveOnce && underWay.length > 0 && pending.has(to.name))
      yield `${server.name} would move twice`;
  }
}

function* checkReach({ moves, source, reach }: Situation): Generator<string> {
  const cells = labelsOf(source, reach.cellPrefixes);
  for (const { server, to } of moves) {
    // `server.zone` is null if the server may run in any zone, and undefined if that is unknown.
    const zone = reach.crossAzAttach && server.zone !== undefined ? server.zone : source.zone;
    if (typeof zone === 'string' && zone !== to.zone) yield `${server.name} must stay in zone ${zone}`;
    if (cells.length > 0 && !cells.some((cell) => to.aggregates.includes(cell)))
      yield `${to.name} is in another cell`;
    for (const isolated of reach.isolatedAggregates ?? [])
      if (source.aggregates.includes(isolated) !== to.aggregates.includes(isolated))
        yield `${server.name} would enter or leave the isolated aggregate ${isolated}`;
    for (const trait of server.requiredTraits ?? [])
      if (source.traits.includes(trait) && !to.traits.includes(trait)) yield `${to.name} lacks ${trait}`;
  }
}

function* checkCapacity({ moves, allMoves }: Situation): Generator<string> {
  for (const { server, to } of moves)
    for (const kind of KINDS)
      if (server.size[kind] && freeAfter(to, allMoves, kind) < 0) yield `${to.name} lacks ${RESOURCES[kind]}`;
}

/**
 * Checks that each pool could still take the guests of its fullest hypervisors if those failed. It compares only
 * totals, and leaves it to the planner whether each guest would find a gap.
 */
function* checkHeadroom({
  fleet,
  source,
  underWay,
  headroom,
  allMoves,
  serversOn,
}: Situation): Generator<string> {
  if (headroom.hypervisors === 0) return;
  const poolsOf = ({ aggregates, zone }: Hypervisor): string[] => {
    const pools = aggregates.filter((name) => headroom.pools.includes(name));
    return pools.length > 0 ? pools : [`zone ${zone}`];
  };
  const outOfService = new Set([source, ...underWay].map(({ name }) => name));
  const serving = fleet.hypervisors.filter(
    (hypervisor) => hypervisor.up && hypervisor.disabled === undefined && !outOfService.has(hypervisor.name),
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

function* checkAffinity({ fleet, moves, allMoves, serversOn }: Situation): Generator<string> {
  for (const { server, to } of moves) {
    for (const group of fleet.groups.filter((serverGroup) => serverGroup.members.includes(server.id))) {
      const countMembers = (servers: readonly Server[]): number =>
        servers.filter(({ id }) => group.members.includes(id)).length;
      const membersOnTarget = countMembers(serversOn(to.name));
      const isCrowded = membersOnTarget + countMembers(arrivals(to, allMoves)) > group.maxPerHost;
      if (
        (group.policy === 'anti-affinity' && isCrowded) ||
        (group.policy === 'affinity' && membersOnTarget === 0)
      )
        yield `server group ${group.name} does not allow ${server.name} on ${to.name}`;
    }
  }
}

/** Only one drain at a time may move or stop members of a server group or cluster. */
function* checkSharedGroups({ fleet, drain, underWay, serversOn, clusterOf }: Situation): Generator<string> {
  const affectedBy = ({ name, moves, stops }: AssignedDrain): Server[] =>
    serversOn(name).filter(({ id }) => id in moves || stops.includes(id));
  const [ownServers, otherServers] = [affectedBy(drain), underWay.flatMap(affectedBy)];
  for (const group of fleet.groups) {
    const isMember = ({ id }: Server): boolean => group.members.includes(id);
    if (ownServers.some(isMember) && otherServers.some(isMember))
      yield `two drains would affect server group ${group.name}`;
  }
  for (const cluster of new Set(ownServers.map(clusterOf)))
    if (cluster !== undefined && otherServers.some((server) => clusterOf(server) === cluster))
      yield `two drains would affect ${cluster}`;
}

function* checkOutageLimits({
  source,
  underWay,
  failed,
  limits,
  rackPrefixes,
  hostsNamed,
}: Situation): Generator<string> {
  const outOfService = hostsNamed([source.name, ...underWay.map(({ name }) => name), ...failed]);
  const zones = outOfService.flatMap(({ zone }) => zone ?? []);
  if (outOfService.length > limits.hypervisors)
    yield `${outOfService.length} hypervisors would be out of service`;
  if (new Set(zones).size > (limits.zones ?? Infinity)) yield 'too many zones would be affected';
  if (zones.filter((zone) => zone === source.zone).length > limits.perZone)
    yield `too many hypervisors of zone ${source.zone} would be out of service`;
  for (const rack of labelsOf(source, rackPrefixes))
    if (outOfService.filter((host) => labelsOf(host, rackPrefixes).includes(rack)).length > limits.perRack)
      yield `too many hypervisors of ${rack} would be out of service`;
}

function* checkBudgets(situation: Situation): Generator<string> {
  const { source, underWay, attempted, rackPrefixes, hostsNamed } = situation;
  const counted = hostsNamed([...attempted, ...underWay.map(({ name }) => name)]);
  const scopes = {
    window: () => ['the window'],
    zone: ({ zone }: Hypervisor) => (zone === undefined ? [] : [zone]),
    aggregate: ({ aggregates }: Hypervisor) => aggregates,
    rack: (host: Hypervisor) => labelsOf(host, rackPrefixes),
  };
  for (const { per, atMost } of situation.budgets)
    for (const scope of scopes[per](source))
      if (counted.filter((host) => scopes[per](host).includes(scope)).length >= atMost)
        yield `the budget of ${scope} is used up`;
}

function* checkNetwork({ drain, source, moves, allMoves, underWay, limits }: Situation): Generator<string> {
  if (drain.atOnce > limits.servers)
    yield `${drain.atOnce} servers would be migrated at once, which exceeds parallel.servers`;
  if (moves.length > 0 && drain.atOnce < 1) yield 'no network capacity is reserved for its migrations';
  const moving = [drain, ...underWay].filter(({ name }) =>
    allMoves.some(({ server }) => server.hypervisor === name),
  );
  for (const { to } of moves) {
    for (const [link, limit] of listLinks(source, to, limits)) {
      if (limit === undefined) continue;
      if (!drain.links.includes(link)) yield `${link} is not reserved`;
      const load = moving.reduce((sum, { links, atOnce }) => sum + (links.includes(link) ? atOnce : 0), 0);
      if (load > limit) yield `${link} would carry ${load} migrations`;
    }
  }
}

type LimitedLink = readonly [link: string, limit: number | undefined];

/** The links that a migration between the two hypervisors uses. */
function listLinks(source: Hypervisor, to: Hypervisor, limits: ParallelRules['limits']): LimitedLink[] {
  const uplinks = limits.links.flatMap(({ prefix, migrations }) => {
    const [sourceLabels, targetLabels] = [labelsOf(source, [prefix]), labelsOf(to, [prefix])];
    return [...sourceLabels, ...targetLabels]
      .filter((label) => sourceLabels.includes(label) !== targetLabels.includes(label))
      .map((label): LimitedLink => [`the uplink of ${label}`, migrations]);
  });
  return [['the network', limits.migrations], [`the link of ${to.name}`, limits.perTarget], ...uplinks];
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

/** Returns the hypervisor's aggregates and traits that begin with one of the prefixes. */
function labelsOf({ aggregates, traits }: Hypervisor, prefixes: readonly string[]): string[] {
  return [...aggregates, ...traits].filter((label) => prefixes.some((prefix) => label.startsWith(prefix)));
}
