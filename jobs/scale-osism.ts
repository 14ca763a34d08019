/**
 * Adds a compute node to an OSISM cloud, or removes one. The services of a node are stopped only when the node is
 * empty.
 */

import type { z } from 'zod';
import { whyNotArmed } from '../src/common/dry-run.ts';
import { PermanentError } from '../src/common/errors.ts';
import { formatCount } from '../src/common/format.ts';
import { isSameHost, shortName } from '../src/common/names.ts';
import { joinClauses } from '../src/common/text/sentence.ts';
import { type Context, defineJob, type StepScope } from '../src/context.ts';
import { withFailureHeadline } from '../src/core/steps/failure-headline.ts';
import { handBackSubject } from '../src/modules/hypervisors/machine/compute-service/steps/disable-and-enable.ts';
import {
  drainForRemoval,
  whyNotRemovable,
  whyNotVacant,
} from '../src/modules/hypervisors/reboot/maintenance/steps/drain-for-removal.ts';
import type { Hypervisor } from '../src/modules/openstack/fleet/cloud.ts';
import { commandsToAdd, commandsToRemove, REFRESH, SYNC_INVENTORY } from '../src/modules/osism/nodes.ts';
import { describeUpgrade, type OsismCommand, type OsismPlan } from '../src/modules/osism/osism.ts';
import { checkOsismPlan, runPlan } from '../src/modules/osism/steps/osism-plan.ts';
import { awaitTurn } from '../src/modules/osism/steps/run-osism-command.ts';
import { ManagerQuery, requireOsism } from '../src/modules/osism/steps/survey-osism.ts';
import declaration from './declarations/scale-osism.ts';

type Ctx = Context<z.output<typeof declaration.options>>;

const REGISTERS_WITHIN_MS = 30 * 60_000;

export default defineJob({
  ...declaration,

  async run(ctx) {
    const { add, remove } = ctx.options;
    if (remove !== undefined) return removeNode(ctx, remove);
    const notArmed = whyNotArmed(ctx.armed, []);
    if (ctx.acting && notArmed !== undefined)
      throw new PermanentError(
        `the job is ${notArmed}. This run would change every host, so it needs \`armed: true\``,
      );
    return add === undefined ? rollOutInventory(ctx) : addNode(ctx, add);
  },
});

async function addNode(ctx: Ctx, node: string): Promise<void> {
  const { firstUser, roles, pollSeconds } = ctx.options;
  const plan = await ctx.step('plan', { effect: 'read', label: 'Plan the commands' }, async (scope) => {
    if ((await hypervisorsNamed(ctx, node)).length > 0)
      throw new PermanentError(`${node} is already a hypervisor`);
    const whyMissing = await whyNotCompute(ctx, node, scope);
    const notes =
      whyMissing === undefined
        ? []
        : [
            `Before you start: ${whyMissing}. Add the host, then commit and push the change. The run will fetch it.`,
          ];
    return planOf(ctx, commandsToAdd(node, firstUser, roles), notes, scope);
  });
  ctx.report(describeUpgrade(plan));
  if (!ctx.acting) return;
  // Ansible would also accept the name of a group.
  await runPlan(ctx, plan, {
    guard: async ({ role }, scope) => (role === 'operator' ? whyNotCompute(ctx, node, scope) : undefined),
  });
  const wait = {
    why: `Nova to report ${node} as up`,
    withinMs: REGISTERS_WITHIN_MS,
    everyMs: pollSeconds * 1000,
    label: 'Wait for Nova to report the node as up',
  };
  const findRunningNode = async () => {
    const names = await ctx.cloud.hypervisorNames(shortName(node));
    for (const name of names.filter((candidate) => isSameHost(candidate, node)))
      if ((await ctx.cloud.service(name)).up) return name;
    return undefined;
  };
  await withFailureHeadline(ctx, `${node} was deployed, but Nova has not reported it as up.`, () =>
    ctx.waitUntil('registered', wait, findRunningNode),
  );
  ctx.report({ headline: `${node} was added, and Nova reports it as up.` });
}

async function removeNode(ctx: Ctx, node: string): Promise<void> {
  const { name, ...plan } = await ctx.step('plan', { effect: 'read', label: 'Plan the commands' }, (scope) =>
    planRemoval(ctx, node, scope),
  );
  ctx.report(describeUpgrade(plan));
  if (!ctx.acting) return;
  await awaitTurn(ctx, 'the drain', plan.manager);
  await withFailureHeadline(ctx, `${node} was not removed, because its drain did not finish.`, () =>
    drainForRemoval(ctx, name),
  );
  await runPlan(ctx, plan, {
    guard: async ({ role }) => (role === undefined ? undefined : whyNotVacant(ctx, name)),
  });
  const confirmRemoval = async () => {
    if ((await hypervisorsNamed(ctx, node)).length > 0)
      throw new PermanentError(
        `Nova still lists ${name} after its removal. Run \`openstack compute service list\`, and check whether nova-compute is still running on the node`,
      );
    await ctx.handback.clear(handBackSubject(name));
  };
  await withFailureHeadline(ctx, `The removal of ${node} could not be confirmed.`, () =>
    ctx.step(
      'confirm removal',
      { effect: 'idempotent', label: 'Check that Nova no longer lists the node' },
      confirmRemoval,
    ),
  );
  ctx.report({
    headline: `${node} was removed from Nova, and its compute and network services were stopped.`,
    sections: [
      {
        key: 'inventory',
        state: 'needs you',
        items: [
          {
            subject: node,
            text: 'Remove the node from the inventory, or the next upgrade will deploy it again.',
            actions: [
              { label: 'After you have pushed the change, run', command: 'nightshift run scale-osism --go' },
            ],
          },
        ],
      },
    ],
  });
}

async function planRemoval(
  ctx: Ctx,
  node: string,
  scope: StepScope,
): Promise<OsismPlan & { readonly name: string }> {
  const [hypervisor, namesake] = await hypervisorsNamed(ctx, node);
  if (hypervisor === undefined || namesake !== undefined)
    throw new PermanentError(
      `Nova has ${namesake ? 'more than one' : 'no'} hypervisor named ${node}. Check the name with \`openstack hypervisor list\``,
    );
  const { name } = hypervisor;
  const why = (await queryOf(ctx, scope).hosts('control,network')).includes(node)
    ? 'it is also a control or network node'
    : ((await whyNotCompute(ctx, node, scope)) ?? (await whyNotRemovable(ctx, name, scope)));
  if (why !== undefined) throw new PermanentError(joinClauses(`${node} cannot be removed`, why));
  const { cloud } = ctx;
  const [service, agents, { servers }] = await Promise.all([
    cloud.service(name),
    cloud.agents(name),
    cloud.occupancy(name),
  ]);
  const commands = commandsToRemove(
    node,
    service.id,
    agents.map(({ binary }) => binary),
  );
  const drainNote = `The run first disables ${name} and live-migrates ${formatCount(servers.length, 'server')}. Nightshift has not checked whether the other hypervisors have enough capacity.`;
  return { name, ...(await planOf(ctx, commands, servers.length > 0 ? [drainNote] : [], scope)) };
}

async function rollOutInventory(ctx: Ctx): Promise<void> {
  const plan = await ctx.step('plan', { effect: 'read', label: 'Plan the commands' }, (scope) =>
    planOf(ctx, [...SYNC_INVENTORY, ...REFRESH], [], scope),
  );
  ctx.report(describeUpgrade(plan));
  if (!ctx.acting) return;
  await runPlan(ctx, plan);
  ctx.report({ headline: 'The inventory was applied to all hosts.' });
}

async function planOf(
  ctx: Ctx,
  commands: readonly OsismCommand[],
  notes: readonly string[],
  scope: StepScope,
): Promise<OsismPlan> {
  return checkOsismPlan(
    { manager: requireOsism(ctx).manager, commands, notes },
    await queryOf(ctx, scope).survey(commands),
  );
}

async function whyNotCompute(ctx: Ctx, node: string, scope: StepScope): Promise<string | undefined> {
  const hosts = await queryOf(ctx, scope).hosts('compute');
  return hosts.includes(node)
    ? undefined
    : `the manager's inventory has no host ${node} in the group compute`;
}

async function hypervisorsNamed({ cloud }: Ctx, node: string): Promise<readonly Hypervisor[]> {
  return (await cloud.hypervisors()).filter(({ name }) => isSameHost(name, node));
}

function queryOf(ctx: Ctx, { signal }: StepScope): ManagerQuery {
  return new ManagerQuery(ctx, requireOsism(ctx).manager, signal);
}
