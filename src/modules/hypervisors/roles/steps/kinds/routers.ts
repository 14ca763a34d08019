/** Neutron's routers: a host that carries the only working copy of one must stay up, unless the router is moved. */
import { formatCount, formatList } from '../../../../../common/format.ts';
import { plainName } from '../../../../../common/names.ts';
import type { Router, RoutingAgent } from '../../../../openstack/fleet/host-services.ts';
import { networksCutOff, remainingAgents, substitutesFor } from '../../router-rules.ts';
import { type HostRole, labelHosts, type RoleCall, type RoleRefusal } from '../host-role.ts';

/** `from` and `to` are ids of L3 agents. */
type RouterMove = { readonly router: string; readonly from: string; readonly to: string };

const NAMED = 5;

export const routers: HostRole<readonly RouterMove[]> = {
  title: 'Neutron',

  async detect({ cloud }, hosts) {
    const kinds = new Map((await cloud.routingAgents()).map(({ host, kind }) => [host, kind]));
    return labelHosts(hosts, ({ name }) => {
      if (!kinds.has(name)) return undefined;
      return kinds.get(name) === 'gateway' ? 'an OVN gateway' : 'a Neutron L3 agent';
    });
  },

  async whyNot(call, moves) {
    const { own, remaining } = await readAgents(call);
    for (const agent of own) {
      const refusal = await (agent.kind === 'gateway'
        ? whyGatewayStays(call, agent, remaining)
        : whyAgentStays(call, agent, { remaining, isPrepared: moves !== undefined }));
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  },

  preparation: {
    async observe(call) {
      if (!call.settings.routers.move) return [];
      const { own, remaining } = await readAgents(call);
      const moves: RouterMove[] = [];
      for (const agent of own.filter(({ kind }) => kind !== 'gateway')) {
        const targets = substitutesFor(agent, remaining);
        for (const [index, router] of (await routersOnlyOn(call, agent, remaining)).entries()) {
          const target = targets[index % targets.length];
          if (target !== undefined) moves.push({ router: router.id, from: agent.id, to: target.id });
        }
      }
      return moves;
    },
    handback: ({ name }, moves) =>
      moves.length === 0
        ? []
        : [
            `# Routers are being moved off ${name}. They can stay on their new hosts.`,
            '# If `openstack network agent list --router ID` shows no agent for a router, add the router to its old agent again:',
            ...moves.map(({ router, from }) => `openstack network agent add router --l3 ${from} ${router}`),
          ],
    async apply(call, moves) {
      for (const move of moves) await moveRouter(call, move);
    },
    // Moving routers back would interrupt their traffic once more, so only an unfinished move is undone.
    async undo({ ctx: { cloud } }, moves) {
      for (const { router, from } of moves)
        if ((await cloud.agentsOfRouter(router))?.length === 0) await cloud.addRouter(router, from);
    },
  },
};

async function readAgents({ ctx, name, away }: RoleCall) {
  const agents = await ctx.cloud.routingAgents();
  const remaining = remainingAgents(agents, [name, ...away.map((host) => host.name)]);
  return { own: agents.filter(({ host }) => host === name), remaining };
}

async function whyGatewayStays(
  { ctx }: RoleCall,
  gateway: RoutingAgent,
  remaining: readonly RoutingAgent[],
): Promise<RoleRefusal | undefined> {
  const networks = networksCutOff(gateway, remaining);
  const external = networks.length === 0 ? [] : await ctx.cloud.externalRouters();
  if (external.length === 0) return undefined;
  const why = `the host is the last working OVN gateway to ${formatList(networks)}, and ${formatRouters(external)} may depend on it`;
  return { why, isUnhandled: true };
}

async function whyAgentStays(
  call: RoleCall,
  agent: RoutingAgent,
  { remaining, isPrepared }: { remaining: readonly RoutingAgent[]; isPrepared: boolean },
): Promise<RoleRefusal | undefined> {
  const stranded = await routersOnlyOn(call, agent, remaining);
  if (stranded.length === 0) return undefined;
  const why = `the host runs the only working instance of ${formatRouters(stranded)}`;
  if (isPrepared) return { why };
  if (!call.settings.routers.move)
    return { why: `${why}; set hostRoles.routers.move to let Nightshift move routers`, isUnhandled: true };
  const canMove = substitutesFor(agent, remaining).length > 0;
  return canMove
    ? undefined
    : { why: `${why}, and no other L3 agent with the same mode and availability zone is working` };
}

async function routersOnlyOn(
  { ctx: { cloud } }: RoleCall,
  agent: RoutingAgent,
  remaining: readonly RoutingAgent[],
): Promise<Router[]> {
  const stranded: Router[] = [];
  for (const router of await cloud.routersOn(agent.id)) {
    const hosting = await cloud.agentsOfRouter(router.id);
    if (hosting !== undefined && !remaining.some(({ id }) => hosting.includes(id))) stranded.push(router);
  }
  return stranded;
}

/** Neutron gives a router that is not highly available a new agent only after it has left the old one. */
async function moveRouter(
  { ctx: { cloud }, scope }: RoleCall,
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

function formatRouters(all: readonly Router[]): string {
  const names = all.map(({ name }) => plainName(name));
  return `${formatCount(all.length, 'router')} (${formatList(names, NAMED)})`;
}
