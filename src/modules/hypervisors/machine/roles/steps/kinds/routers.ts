/** Neutron's routers: a host that carries the only working copy of one must stay up, unless the router is moved. */

import { formatCount, formatList } from '../../../../../../common/format.ts';
import { plainName, shortName } from '../../../../../../common/names.ts';
import { joinClauses } from '../../../../../../common/text/sentence.ts';
import { pollUntil } from '../../../../../../core/steps/pause.ts';
import { agentsOn, type Router, type RoutingAgent } from '../../../../../openstack/fleet/host-services.ts';
import { noneWithoutCloud } from '../../../../../openstack/fleet/no-cloud.ts';
import {
  isFullyCovered,
  networksCutOff,
  remainingAgents,
  routersCutOff,
  substitutesFor,
  whyNotSetUp,
} from '../../router-rules.ts';
import { type HostRole, labelHosts, type RoleContext, type RoleRefusal } from '../host-role.ts';

/** `from` and `to` are ids of L3 agents. */
type RouterMove = { readonly router: string; readonly from: string; readonly to: string };

const MAX_NAMED = 5;
/** An L3 agent reports every 30 seconds by default. */
const SETUP_POLLING = { everyMs: 10_000, withinMs: 5 * 60_000 };

export const routers: HostRole<readonly RouterMove[]> = {
  title: 'Neutron',

  async detect({ cloud }, hosts) {
    const agents = await cloud.routingAgents().catch(noneWithoutCloud);
    const byShortName = Map.groupBy(agents, ({ host }) => shortName(host).toLowerCase());
    return labelHosts(hosts, ({ name }) => {
      const agent = agentsOn(byShortName.get(shortName(name).toLowerCase()) ?? [], name).at(-1);
      if (agent === undefined) return undefined;
      return agent.kind === 'gateway' ? 'an OVN gateway' : 'a Neutron L3 agent';
    });
  },

  async whyNot(call, moves) {
    const { own, remaining } = await readAgents(call);
    for (const agent of own) {
      const refusal = await (agent.kind === 'gateway'
        ? whyGatewayIsNeeded(call, agent, remaining)
        : whyAgentIsNeeded(call, agent, { remaining, isPrepared: moves !== undefined }));
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  },

  async whyNotRecovered(call) {
    const own = await call.ctx.cloud.routingAgents(call.name);
    // The checks after the reboot have required every agent that was alive before.
    const working = own.filter(({ kind, isWorking }) => kind !== 'gateway' && isWorking);
    const [firstReason] = (await findUnready(call, working)).values();
    return firstReason;
  },

  preparation: {
    async observe(call) {
      if (!call.settings.routers.move) return [];
      const { own, remaining } = await readAgents(call);
      const moves: RouterMove[] = [];
      for (const agent of own.filter(({ kind }) => kind !== 'gateway')) {
        const { stranded } = await readStandIns(call, agent, remaining);
        const targets = stranded.length === 0 ? [] : await findTargets(call, agent, remaining);
        for (const [index, router] of stranded.entries()) {
          const target = targets[index % targets.length];
          if (target !== undefined) moves.push({ router: router.id, from: agent.id, to: target.id });
        }
      }
      return moves;
    },
    describeUndo: ({ name }, moves) =>
      moves.length === 0
        ? []
        : [
            `# Routers are being moved off ${name}. They can stay on their new hosts.`,
            '# If `openstack network agent list --router ID` shows no agent for a router, add the router to its old agent again:',
            ...moves.map(({ router, from }) => `openstack network agent add router --l3 ${from} ${router}`),
          ],
    async apply(call, moves) {
      for (const move of moves) await moveRouter(call, move);
      if (moves.length > 0) await waitForTargets(call, moves);
    },
    // Moving routers back would interrupt their traffic once more, so only an unfinished move is undone.
    async undo({ ctx: { cloud } }, moves) {
      for (const { router, from } of moves)
        if ((await cloud.agentsOfRouter(router))?.length === 0) await cloud.addRouter(router, from);
    },
  },
};

async function readAgents({ ctx, name, othersDown }: RoleContext) {
  const agents = await ctx.cloud.routingAgents();
  const remaining = remainingAgents(agents, [name, ...othersDown.map((host) => host.name)]);
  return { own: agentsOn(agents, name), remaining };
}

async function whyGatewayIsNeeded(
  { ctx }: RoleContext,
  gateway: RoutingAgent,
  remaining: readonly RoutingAgent[],
): Promise<RoleRefusal | undefined> {
  if (isFullyCovered(gateway, remaining)) return undefined;
  const cutOff = routersCutOff(gateway, remaining, await ctx.cloud.externalRouters());
  if (cutOff.length === 0) return undefined;
  const networks = networksCutOff(gateway, remaining);
  const where = networks.length > 0 ? `to ${formatList(networks)}` : 'for its availability zone';
  const why = `the host is the last working OVN gateway ${where}, and ${formatRouters(cutOff)} may depend on it`;
  return { why };
}

async function whyAgentIsNeeded(
  call: RoleContext,
  agent: RoutingAgent,
  { remaining, isPrepared }: { remaining: readonly RoutingAgent[]; isPrepared: boolean },
): Promise<RoleRefusal | undefined> {
  const { stranded, standInsByRouter } = await readStandIns(call, agent, remaining);
  const unready = await findUnready(call, [...new Set(standInsByRouter.flat())]);
  const unreadyStandIns = standInsByRouter.find((agents) => agents.every((standIn) => unready.has(standIn)));
  if (unreadyStandIns !== undefined)
    return {
      why: joinClauses('no other host is ready to take over the routers', unready.get(unreadyStandIns[0]!)),
    };

  if (stranded.length === 0) return undefined;
  const why = `the host runs the only working instance of ${formatRouters(stranded)}`;
  if (isPrepared) return { why };
  if (!call.settings.routers.move)
    return { why: `${why}; set hostRoles.routers.move to let Nightshift move routers`, isUnconfigured: true };
  const canMove = (await findTargets(call, agent, remaining)).length > 0;
  return canMove
    ? undefined
    : { why: `${why}, and no other L3 agent with the same mode and availability zone is ready` };
}

/**
 * A stand-in is a remaining agent that also hosts a router of this agent. Routers without one are `stranded`.
 * `standInsByRouter` has one list for each of the other routers.
 */
async function readStandIns(
  { ctx: { cloud } }: RoleContext,
  agent: RoutingAgent,
  remaining: readonly RoutingAgent[],
): Promise<{ stranded: Router[]; standInsByRouter: RoutingAgent[][] }> {
  const stranded: Router[] = [];
  const standInsByRouter: RoutingAgent[][] = [];
  for (const router of await cloud.routersOn(agent.id)) {
    const hosting = await cloud.agentsOfRouter(router.id);
    if (hosting === undefined) continue;
    const others = remaining.filter(({ id }) => hosting.includes(id));
    if (others.length === 0) stranded.push(router);
    else standInsByRouter.push(others);
  }
  return { stranded, standInsByRouter };
}

/** Those of the agents that have not set up all their routers, each with the reason. */
async function findUnready(
  { ctx: { cloud } }: RoleContext,
  agents: readonly RoutingAgent[],
): Promise<Map<RoutingAgent, string>> {
  const unready = new Map<RoutingAgent, string>();
  for (const agent of agents) {
    const why = whyNotSetUp(agent, (await cloud.routersOn(agent.id)).length);
    if (why !== undefined) unready.set(agent, why);
  }
  return unready;
}

/** The agents to which the routers of an agent can move now. */
async function findTargets(
  call: RoleContext,
  agent: RoutingAgent,
  remaining: readonly RoutingAgent[],
): Promise<RoutingAgent[]> {
  const substitutes = substitutesFor(agent, remaining);
  const unready = await findUnready(call, substitutes);
  return substitutes.filter((substitute) => !unready.has(substitute));
}

/** Until they report the moved routers, the targets would not count as stand-ins for the routers that stay. */
async function waitForTargets(call: RoleContext, moves: readonly RouterMove[]): Promise<void> {
  const { cloud } = call.ctx;
  const isTarget = ({ id }: RoutingAgent) => moves.some(({ to }) => to === id);
  const hosts = new Set((await cloud.routingAgents()).filter(isTarget).map(({ host }) => host));
  const areReady = async () => {
    for (const host of hosts) {
      const unready = await findUnready(call, (await cloud.routingAgents(host)).filter(isTarget));
      if (unready.size > 0) return false;
      hosts.delete(host);
    }
    return true;
  };
  await pollUntil(areReady, { ...call.scope, ...SETUP_POLLING });
}

/** Neutron gives a router that is not highly available a new agent only after it has left the old one. */
async function moveRouter(
  { ctx: { cloud }, scope }: RoleContext,
  { router, from, to }: RouterMove,
): Promise<void> {
  scope.revoked.throwIfAborted();
  const hosting = await cloud.agentsOfRouter(router);
  if (hosting === undefined || hosting.includes(to)) return;
  await cloud.removeRouter(router, from);
  try {
    await cloud.addRouter(router, to);
  } catch (error) {
    if ((await cloud.agentsOfRouter(router))?.length === 0) await cloud.addRouter(router, from);
    throw error;
  }
}

function formatRouters(affected: readonly Router[]): string {
  const names = affected.map(({ name }) => plainName(name));
  return `${formatCount(affected.length, 'router')} (${formatList(names, MAX_NAMED)})`;
}
