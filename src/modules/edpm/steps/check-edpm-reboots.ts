/** A step that asks EDPM nodes over SSH whether they need a reboot. An unreachable node is a result, not an error. */
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { messageOf, PermanentError } from '../../../common/errors.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { needProbe } from '../../hypervisors/machine/probes/reboot-need.ts';
import { ASK_BOOT_LOADER } from '../../hypervisors/options/need-options.ts';
import { selectNodeSets, whyUnknownNodeSet } from '../edpm.ts';
import { type NodeReboot, parseRebootNeed, type RebootAnswer } from '../reboots.ts';
import { REBOOTS_LEFT } from '../tables.ts';
import { readEdpmState } from './update-edpm.ts';

type Ctx = Context<{ readonly stageWithinHours: number; readonly nodeSets: readonly string[] }>;

const AT_ONCE = 32;
const NODE_TIMEOUT_MS = 60_000;
const STEP_TIMEOUT_MS = 60 * NODE_TIMEOUT_MS;

export function checkReboots(ctx: Ctx): Promise<readonly NodeReboot[]> {
  const label = 'Check which nodes need a reboot';
  return ctx.step('check reboots', { effect: 'read', timeoutMs: STEP_TIMEOUT_MS, label }, async (scope) => {
    const edpm = await readEdpmState(ctx, scope);
    const refusal = whyUnknownNodeSet(edpm, ctx.options.nodeSets);
    if (refusal !== undefined) throw new PermanentError(refusal);
    const nodes = selectNodeSets(edpm, ctx.options.nodeSets).flatMap(({ name, hosts, types }) =>
      hosts.map((node) => ({ node, nodeSet: name, isHypervisor: types.some(isCompute) })),
    );
    const checked = await mapWithLimit(nodes, AT_ONCE, async (target) => ({
      ...target,
      ...(await probeNode(ctx, target.node, scope.signal)),
    }));
    await recordRebootsLeft(ctx, scope, checked);
    return checked;
  });
}

/** Replaces what is known about the checked node sets, so that a node that was removed is forgotten too. */
async function recordRebootsLeft(
  { options: { nodeSets } }: Ctx,
  { table, now }: StepScope,
  checked: readonly NodeReboot[],
): Promise<void> {
  const rows = table(REBOOTS_LEFT);
  for (const [node, { nodeSet }] of await rows.all())
    if (nodeSets.length === 0 || nodeSets.includes(nodeSet)) rows.delete(node);
  const at = now().toISOString();
  for (const result of checked)
    if (result.need !== 'no' && !result.isHypervisor) rows.set(result.node, { ...result, at });
}

function isCompute(serviceType: string): boolean {
  return serviceType === 'nova' || serviceType === 'libvirt';
}

async function probeNode(ctx: Ctx, node: string, signal: AbortSignal): Promise<RebootAnswer> {
  try {
    return parseRebootNeed(
      await ctx.host(node).run(needProbe(ASK_BOOT_LOADER), { timeoutMs: NODE_TIMEOUT_MS, signal }),
    );
  } catch (error) {
    signal.throwIfAborted();
    return { need: 'unknown', why: messageOf(error) };
  }
}
