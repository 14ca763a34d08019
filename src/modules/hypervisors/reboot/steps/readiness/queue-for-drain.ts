/** Queues the runs that drain or reboot a hypervisor, and runs the health check when a run reaches the front. */

import { messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context } from '../../../../../core/context.ts';
import { isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import type { AssignedSettings } from '../../../drain/steps/parallel-settings.ts';
import { takeBaseline, whyUnhealthy } from '../../../harm/cloud-health/steps/await-health.ts';
import type { AskedBy, HypervisorWork } from '../../../names/hypervisor-work.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, type Reason } from '../../../names/reason.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';

type QueueSettings = RebootSettings & AssignedSettings & AskedBy & { readonly isCheckedByCampaign?: boolean };

interface QueuedHost {
  readonly isEmpty?: boolean;
  readonly doubtedKind?: string | undefined;
  /** The plan of its outage has checked it against the other drains. */
  readonly isInLane?: boolean;
}

/**
 * Waits until no other run is draining or rebooting a hypervisor. The obstacle is a health check of the cloud that has
 * begun to fail since this run joined the queue. `suffix` sets the steps of a further try apart.
 */
export async function queueForDrain(
  { ctx, name }: HypervisorWork<QueueSettings>,
  host: QueuedHost = {},
  suffix = '',
): Promise<Reason<ObstacleCode> | undefined> {
  if (ctx.options.isCheckedByCampaign) {
    await takeSlot(ctx, host);
    return undefined;
  }
  // A person who starts a run may be repairing the damage of an earlier reboot.
  const baseline = await tryStep(() =>
    takeBaseline(ctx, `baseline for ${name}${suffix}`, {
      acceptsAllFaults: ctx.options.askedBy === 'person',
    }),
  );
  if (!baseline.ok)
    return asReason('step-failed', joinClauses('nothing was started', messageOf(baseline.error)));
  await takeSlot(ctx, host);
  const { why } = await whyUnhealthy(ctx, name, baseline.value, `gate before ${name}${suffix}`);
  return why === null ? undefined : asReason('unhealthy', why);
}

/** A hypervisor goes alone, unless it is empty or its campaign has checked it against the other drains. */
async function takeSlot(
  ctx: Context<QueueSettings>,
  { isEmpty, doubtedKind, isInLane }: QueuedHost,
): Promise<void> {
  const { atOnce } = ctx.options.parallelEmpty;
  const { hypervisors } = ctx.options.parallel;
  const isParallelDrain = ctx.options.assigned !== undefined || isInLane;
  try {
    if (doubtedKind !== undefined)
      await ctx.slot(`trial on ${doubtedKind}`, 1, 'one hypervisor of a kind at a time tries the kernel');
    if (isParallelDrain)
      await ctx.slot('drain and reboot', hypervisors, `${hypervisors} hypervisors at a time`);
    else if (isEmpty && atOnce > 1)
      await ctx.slot('reboot empty', atOnce, `${atOnce} empty hypervisors at a time`);
    else await ctx.slot('drain and reboot', 1, 'one hypervisor at a time');
  } catch (error) {
    // A cancelled run has to replay its finished steps to reach its cleanup. The next new step reports the
    // cancellation.
    if (!isCancelled(error)) throw error;
  }
}
