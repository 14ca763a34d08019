/**
 * Maintenance on demand: drains a hypervisor as a campaign does, runs commands on it, keeps it disabled, and enables it
 * once it has passed its checks. A drain that fails with all servers intact is undone.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import { NO_REASON } from '../../../../../common/text/no-reason.ts';
import { asTyped } from '../../../../../common/text/shell-quote.ts';
import { whyNotNow } from '../../../../../common/time/window.ts';
import { REFUSED, REFUSED_BY_WINDOW } from '../../../../../core/steps/refused.ts';
import { CLEANUP, isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import { checkStaleRecords } from '../../../drain/steps/check-stale-records.ts';
import { disableInNova } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { switchService } from '../../../machine/compute-service/steps/switch-service.ts';
import { RolePrecautions } from '../../../machine/roles/steps/role-precautions.ts';
import { whoHasStarted } from '../../../names/hypervisor-work.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';
import type { HypervisorResult } from '../../reboot-outcome.ts';
import { assertConfigured } from '../../steps/readiness/assert-configured.ts';
import { queueForDrain } from '../../steps/readiness/queue-for-drain.ts';
import { abandonDrain, enableWithoutReboot, skipHypervisor } from '../../steps/return-to-service.ts';
import { notifyOfPlan } from '../../steps/tell-owners/notify-of-plan.ts';
import { sendOutcomesOn } from '../../steps/tell-owners-outcomes.ts';
import { describePreview, describeRefusedDrain } from '../maintenance-report.ts';
import { awaitEndOfMaintenance } from './await-end.ts';
import {
  CHECK_EMPTY,
  type DrainedState,
  drainForMaintenance,
  type MaintenanceChanges,
} from './drain-for-maintenance.ts';
import { endMaintenance } from './end-maintenance.ts';
import { commandsFor, runCommands } from './maintenance-commands.ts';
import { whyBusy } from './maintenance-refusals.ts';
import { clearMaintenanceStatus, publishMaintenanceStatus } from './maintenance-status.ts';
import {
  isRefused,
  type MaintenancePlan,
  type PossibleMaintenance,
  planMaintenance,
  refuse,
} from './plan-maintenance.ts';

/** Plans the maintenance and reports its effect. */
export async function previewMaintenance(ctx: Ctx, maintenance: Maintenance): Promise<MaintenancePlan> {
  const { hypervisor: name } = maintenance;
  await assertConfigured(ctx, 'settings');
  const staleRecords = await checkStaleRecords(ctx, name);
  return ctx.step('plan', { effect: 'read', label: 'Plan the maintenance' }, async (scope) => {
    const plan = await planMaintenance(ctx, maintenance, scope);
    const reportRefusal = (why: string, code = REFUSED): MaintenancePlan => {
      ctx.report({ ...describeRefusedDrain(name, why, plan.effects), code });
      return refuse(plan, why);
    };
    if (isRefused(plan) && !ctx.acting && isWindowClosed(ctx, scope.now())) {
      // Whoever reads about the window would start outside it, so any other obstacle is named first.
      const outside = await planMaintenance(
        { ...ctx, options: { ...ctx.options, outsideWindow: true } },
        maintenance,
        scope,
      );
      const other = isRefused(outside) ? outside.held : staleRecords?.facts.finding;
      return other === undefined ? reportRefusal(plan.held, REFUSED_BY_WINDOW) : reportRefusal(other);
    }
    if (isRefused(plan)) return reportRefusal(plan.held);
    if (staleRecords !== undefined) return reportRefusal(staleRecords.facts.finding);
    const commands = commandsFor(ctx, name).map(({ on, run }) => `${asTyped(run)} (on ${on})`);
    ctx.report(describePreview(maintenance, { ...plan, commands }));
    return plan;
  });
}

function isWindowClosed({ window, options }: Ctx, now: Date): boolean {
  return window !== undefined && !options.outsideWindow && whyNotNow(window, now, 0) !== undefined;
}

export async function maintainHypervisor(ctx: Ctx, maintenance: Maintenance): Promise<HypervisorResult> {
  const { hypervisor: name } = maintenance;
  const busy = await whyBusy(ctx, name);
  if (busy !== null) return { name, verdict: Verdict.notStarted, why: busy };
  await ctx
    .lease(`hypervisor ${name}`, 'it is draining the hypervisor for maintenance')
    .catch(ignoreCancellation);
  const plan = await previewMaintenance(ctx, maintenance);
  if (isRefused(plan)) {
    await notifyOfPlan(ctx, { ...plan.campaign, order: [] }, { work: 'maintenance' });
    return { name, verdict: Verdict.notStarted, why: plan.held };
  }
  await ctx.step('begin the maintenance', { effect: 'idempotent' }, async (scope) =>
    publishMaintenanceStatus(ctx, maintenance, scope),
  );
  try {
    const result =
      (await disableForMaintenance(ctx, maintenance)) ?? (await drainAndMaintain(ctx, maintenance, plan));
    await sendOutcomesOn(ctx, name);
    return result;
  } finally {
    await clearMaintenanceStatus(ctx, name);
  }
}

/** A cancelled run must replay up to its cleanup. The next disruptive step reports the cancellation. */
function ignoreCancellation(error: unknown): void {
  if (!isCancelled(error)) throw error;
}

/** Returns undefined once the hypervisor is disabled, and otherwise the result with which the run ends. */
async function disableForMaintenance(
  ctx: Ctx,
  maintenance: Maintenance,
): Promise<HypervisorResult | undefined> {
  const { hypervisor: name } = maintenance;
  // Drains queue for their turn, which leaves no step in the journal. A replay that is already past the drain must not
  // queue again.
  const isDrained = ctx.hasBegun(CHECK_EMPTY);
  const options = { ...ctx.options, ...whoHasStarted(ctx.trigger) };
  const unhealthy = isDrained ? undefined : await queueForDrain({ ctx: { ...ctx, options }, name });
  if (unhealthy !== undefined) return skipHypervisor({ ctx, name }, unhealthy);
  const disabled = await tryStep(() =>
    disableInNova(ctx, name, async (scope) => {
      const plan = await planMaintenance(ctx, maintenance, scope);
      return isRefused(plan) ? plan.held : undefined;
    }),
  );
  if (!disabled.ok) {
    await restoreReason(ctx, name);
    return enableWithoutReboot(ctx, name, { why: disabled.error.message, moved: [] });
  }
  const obstacle = disabled.value;
  return obstacle === undefined ? undefined : skipHypervisor({ ctx, name }, obstacle);
}

/**
 * With `--take-over`, this run has replaced an operator's disable reason with its own. The hypervisor may be faulty, so
 * a run that gives up puts that reason back, and then nothing enables it.
 */
async function restoreReason(ctx: Ctx, name: string): Promise<void> {
  const { takenOver, disableReason, cloud } = ctx;
  if (takenOver === undefined) return;
  await ctx.step(`restore the disable reason of ${name}`, CLEANUP, async (scope) => {
    // Nova does not accept an empty reason.
    if ((await cloud.service(name)).disabled === disableReason)
      await switchService(ctx, scope, name, { from: disableReason, to: takenOver || NO_REASON });
  });
}

async function drainAndMaintain(
  ctx: Ctx,
  maintenance: Maintenance,
  { bootId, campaign, roles }: PossibleMaintenance,
): Promise<HypervisorResult> {
  const { hypervisor: name } = maintenance;
  const { touched, paused }: MaintenanceChanges = {
    touched: new Map(),
    paused: {
      roles: new RolePrecautions(ctx, name, { roles, inMaintenance: true }),
      silenced: false,
      commands: [],
      until: maintenance.until ?? undefined,
    },
  };
  const abandon = async (why: string) => {
    await restoreReason(ctx, name);
    return abandonDrain(ctx, name, { why, moved: [...touched.values()], paused, bootId });
  };
  let expected: DrainedState;
  try {
    await notifyOfPlan(ctx, campaign, { work: 'maintenance' }).catch(ignoreCancellation);
    const emptied = await tryStep(() => drainForMaintenance(ctx, maintenance, { touched, paused }));
    if (!emptied.ok) return await abandon(emptied.error.message);
    if (emptied.value.kind === 'obstructed') return await abandon(emptied.value.why);
    expected = emptied.value.expected;
  } catch (error) {
    if (!isCancelled(error)) throw error;
    return { ...(await abandon(error.message)), error };
  }
  // From here on its reason in Nova keeps other runs away. They would wait for the lease instead of skipping it.
  await ctx.release(`hypervisor ${name}`);
  const drained = { ...maintenance, staying: expected.staying };
  const failure = await runCommands(ctx, drained);
  const end = await awaitEndOfMaintenance(ctx, drained, {
    expected,
    paused,
    problem: failure?.message ?? null,
  });

  const result = await endMaintenance(ctx, name, end, { touched, paused });
  // This is a new error, because resuming the run at the failed step would repeat a command on an enabled hypervisor.
  const commandError = failure && new PermanentError(failure.message);
  return { ...result, error: result.error ?? commandError };
}
