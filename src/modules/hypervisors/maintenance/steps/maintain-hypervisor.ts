/**
 * Maintenance on demand: drains a hypervisor as a campaign does, runs commands on it, keeps it disabled, and enables it
 * once it has passed its checks. A drain that fails with all servers intact is undone.
 */

import { PermanentError } from '../../../../common/errors.ts';
import { formatInstant, formatList } from '../../../../common/format.ts';
import { serverName } from '../../../../common/names.ts';
import { NO_REASON } from '../../../../common/text/no-reason.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { asTyped } from '../../../../common/text/shell-quote.ts';
import { whyTooLate } from '../../../../core/steps/maintenance-window.ts';
import { CLEANUP, isCancelled, tryStep } from '../../../../core/steps/try-step.ts';
import { disableInNova, type Moved, putInService } from '../../compute-service/steps/cordon.ts';
import { sendOutcomesOn } from '../../drain/owners/steps/send-outcomes.ts';
import { checkStaleRecords } from '../../drain/steps/check-stale-records.ts';
import { Drain } from '../../drain/steps/drain.ts';
import { formatStopped, startAllAgain } from '../../drain/steps/start-again.ts';
import { Verdict } from '../../names/verdict.ts';
import type { MaintenanceContext as Ctx } from '../../options/maintenance-options.ts';
import { noteState } from '../../probe/steps/ask-state.ts';
import { type ExpectedHost, handBackExpected } from '../../reboot/boot-checks/steps/verify-host.ts';
import { assertConfigured } from '../../reboot/steps/assert-configured.ts';
import { type HeldOff, holdOff, releaseHolds } from '../../reboot/steps/hold-off.ts';
import { notifyOfPlan } from '../../reboot/steps/notify-of-plan.ts';
import { whyNotEmpty } from '../../reboot/steps/reboot.ts';
import {
  abandonDrain,
  abortAndEnable,
  failed,
  type HypervisorResult,
  restartServers,
  returnToService,
  skipHypervisor,
} from '../../reboot/steps/return-to-service.ts';
import { takeTurn } from '../../reboot/steps/take-turn.ts';
import { RoleHolds } from '../../roles/steps/hold-roles.ts';
import type { Maintenance } from '../../tables/maintenances.ts';
import { describePreview, describeRefusedDrain } from '../maintenance-report.ts';
import type { MaintenanceEnd } from './hold-maintenance.ts';
import { holdMaintenance } from './hold-maintenance.ts';
import { commandsFor, runCommands } from './maintenance-commands.ts';
import { publish, unpublish } from './maintenance-status.ts';
import { moveStopped } from './move-stopped.ts';
import { type MaintenancePlan, planMaintenance, whyBusy } from './plan-maintenance.ts';

/** What has to be undone at the end. */
interface Changes {
  readonly touched: Map<string, Moved>;
  /** The roles, silences and `holdOff` commands that are in effect. */
  readonly held: HeldOff;
}

type DrainedState = ExpectedHost & Pick<Maintenance, 'staying'>;

type DrainResult =
  /** `expected` is the state that the hypervisor must be in again at the end. */
  | { readonly kind: 'drained'; readonly expected: DrainedState }
  | { readonly kind: 'obstructed'; readonly why: string };

const CHECK_EMPTY = 'check that it is empty';

/** Plans the maintenance and reports its effect. */
export async function previewMaintenance(ctx: Ctx, maintenance: Maintenance): Promise<MaintenancePlan> {
  const { hypervisor: name } = maintenance;
  await assertConfigured(ctx, 'settings');
  const staleRecords = await checkStaleRecords(ctx, name);
  return ctx.step('plan', { effect: 'read', label: 'Plan the maintenance' }, async (scope) => {
    const plan = await planMaintenance(ctx, maintenance, scope);
    const refuse = (why: string): MaintenancePlan => {
      ctx.report(describeRefusedDrain(name, why, plan.effects));
      return { ...plan, held: why };
    };
    if ('held' in plan) return refuse(plan.held);
    if (staleRecords !== undefined) return refuse(staleRecords.facts.finding);
    const commands = commandsFor(ctx, name).map(({ on, run }) => `${asTyped(run)} (on ${on})`);
    ctx.report(describePreview(maintenance, { ...plan, commands }));
    return plan;
  });
}

export async function maintainHypervisor(ctx: Ctx, maintenance: Maintenance): Promise<HypervisorResult> {
  const { hypervisor: name } = maintenance;
  const busy = ctx.predates('check that no campaign waits for it', 'plan') ? null : await whyBusy(ctx, name);
  if (busy !== null) return { name, verdict: Verdict.notStarted, why: busy };
  await ctx
    .lease(`hypervisor ${name}`, 'it is draining the hypervisor for maintenance')
    .catch(ignoreCancellation);
  const plan = await previewMaintenance(ctx, maintenance);
  if ('held' in plan) {
    await notifyOfPlan(ctx, { ...plan.campaign, order: [] }, { work: 'maintenance' });
    return { name, verdict: Verdict.notStarted, why: plan.held };
  }
  await ctx.step('begin the maintenance', { effect: 'idempotent' }, async (scope) =>
    publish(ctx, maintenance, scope),
  );
  try {
    const result = (await disable(ctx, maintenance)) ?? (await drainAndHold(ctx, maintenance, plan));
    await sendOutcomesOn(ctx, name);
    return result;
  } finally {
    await unpublish(ctx, name);
  }
}

/** A cancelled run must replay up to its cleanup. The next disruptive step reports the cancellation. */
function ignoreCancellation(error: unknown): void {
  if (!isCancelled(error)) throw error;
}

/** Returns undefined once the hypervisor is disabled, and otherwise the result with which the run ends. */
async function disable(ctx: Ctx, maintenance: Maintenance): Promise<HypervisorResult | undefined> {
  const { hypervisor: name } = maintenance;
  // Drains queue for their turn, which leaves no step in the journal. A replay that is already past the drain must not
  // queue again.
  const unhealthy = ctx.predates('turn', CHECK_EMPTY) ? undefined : await takeTurn({ ctx, name });
  if (unhealthy !== undefined) return skipHypervisor({ ctx, name }, unhealthy);
  const disabled = await tryStep(() =>
    disableInNova(ctx, name, async (scope) => {
      const plan = await planMaintenance(ctx, maintenance, scope);
      return 'held' in plan ? plan.held : undefined;
    }),
  );
  if (!disabled.ok) {
    await restoreReason(ctx, name);
    return abortAndEnable(ctx, name, { why: disabled.error.message, moved: [] });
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
  await ctx.step(`restore the disable reason of ${name}`, CLEANUP, async () => {
    // Nova does not accept an empty reason.
    if ((await cloud.service(name)).disabled === disableReason)
      await cloud.cordon(name, takenOver || NO_REASON);
  });
}

async function drainAndHold(
  ctx: Ctx,
  maintenance: Maintenance,
  { bootId, campaign, roles }: Exclude<MaintenancePlan, { held: string }>,
): Promise<HypervisorResult> {
  const { hypervisor: name } = maintenance;
  const { touched, held }: Changes = {
    touched: new Map(),
    held: {
      roles: new RoleHolds(ctx, name, { roles, inMaintenance: true }),
      silenced: false,
      commands: [],
      until: maintenance.until ?? undefined,
    },
  };
  const abandon = async (why: string) => {
    await restoreReason(ctx, name);
    return abandonDrain(ctx, name, { why, moved: [...touched.values()], held, bootId });
  };
  let expected: DrainedState;
  try {
    await notifyOfPlan(ctx, campaign, { work: 'maintenance' }).catch(ignoreCancellation);
    const emptied = await tryStep(() => drainForMaintenance(ctx, maintenance, { touched, held }));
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
  const end = await holdMaintenance(ctx, drained, { expected, held, problem: failure?.message ?? null });

  const result = await endMaintenance(ctx, name, end, { touched, held });
  // This is a new error, because resuming the run at the failed step would repeat a command on an enabled hypervisor.
  const commandError = failure && new PermanentError(failure.message);
  return { ...result, error: result.error ?? commandError };
}

/** Resumes what was paused, and enables the hypervisor if it has passed its checks. */
async function endMaintenance(
  ctx: Ctx,
  name: string,
  end: MaintenanceEnd,
  { touched, held }: Changes,
): Promise<HypervisorResult> {
  const moved = [...touched.values()];
  const releaseError = await releaseHolds(ctx, name, held);
  if (end.kind === 'failed')
    return failed(name, end.error, joinClauses(formatStopped(touched), releaseError?.message));
  if (end.kind === 'taken-over') {
    const why = joinClauses('the checks were skipped', end.why);
    const ended = await leaveToOthers(ctx, name, { why, touched });
    return releaseError === undefined ? ended : failed(name, releaseError, ended.why);
  }
  if (releaseError !== undefined) return restartServers(ctx, failed(name, releaseError, end.why), moved);
  return returnToService(ctx, name, { why: end.why, moved });
}

/**
 * Ends a maintenance that somebody has taken over in Nova. There is no canary, which could disable the hypervisor
 * again, and no server starts while they keep it disabled: they may be about to switch it off.
 */
async function leaveToOthers(
  ctx: Ctx,
  name: string,
  { why, touched }: Pick<Changes, 'touched'> & { readonly why: string },
): Promise<HypervisorResult> {
  const stopped = formatStopped(touched);
  const ended = await tryStep(async () => {
    if (stopped !== undefined)
      await ctx.step('check that servers may start', { effect: 'read' }, async () => {
        if ((await ctx.cloud.service(name)).disabled === undefined) return;
        throw new PermanentError(
          joinClauses(stopped, `Once ${name} is enabled, run: nightshift resume ${name}`),
        );
      });
    const error = await startAllAgain(ctx, name, [...touched.values()]);
    if (error !== undefined) throw error;
    await putInService(ctx, name);
  });
  return ended.ok ? { name, verdict: Verdict.maintained, why } : failed(name, ended.error, why);
}

function obstructed(why: string): DrainResult {
  return { kind: 'obstructed', why };
}

async function drainForMaintenance(
  ctx: Ctx,
  { hypervisor: name, until }: Maintenance,
  { touched, held }: Changes,
): Promise<DrainResult> {
  const { options } = ctx;
  const allow = { ...options.allow, stop: options.allow.stop && options.stopServers };
  const whyOver = (now: Date): string | undefined =>
    until !== null && now >= new Date(until)
      ? `the maintenance was scheduled to end on ${formatInstant(new Date(until), ctx.zone)}`
      : undefined;
  const whyLate = (now: Date, takesMs = 0) => whyOver(now) ?? whyTooLate(ctx, now, takesMs);
  const drain = new Drain(ctx, name, {
    settings: { ...options, allow },
    touched,
    whyLate,
    onProgress: (done, total) => ctx.progress(done, total, 'servers moved'),
  });
  const migrationObstacle = await drain.migrateServers();
  if (migrationObstacle !== undefined) return obstructed(migrationObstacle.facts.finding);
  // No server is shut down for a maintenance that a role of the host refuses.
  const mustStop = drain.toStop.length > 0;
  if (mustStop) {
    const stopObstacle = (await holdOff(ctx, name, held)) ?? (await drain.stopRemainingServers());
    if (stopObstacle !== undefined) return obstructed(stopObstacle.facts.finding);
  }
  const whyServerStayed = options.moveStopped
    ? await moveStopped(ctx, name, { touched, whyLate })
    : undefined;
  if (whyServerStayed !== undefined) return obstructed(whyServerStayed);
  const state = await noteState(ctx, name);
  // If servers had to be stopped, the other systems were already paused above.
  const holdOffObstacle = mustStop ? undefined : await holdOff(ctx, name, held);
  if (holdOffObstacle !== undefined) return obstructed(holdOffObstacle.facts.finding);
  const servicesOrRefusal = await ctx.step(CHECK_EMPTY, { effect: 'read' }, async (scope) => {
    const refusal = await held.roles.whyNotNow(scope);
    if (refusal !== undefined) return refusal;
    const agents = (await ctx.cloud.agents(name)).flatMap(({ alive, binary }) => (alive ? [binary] : []));
    const { id: serviceId } = await ctx.cloud.service(name);
    const staying = (await ctx.cloud.occupancy(name)).servers.map(serverName);
    if (options.moveStopped && staying.length > 0)
      return `${formatList(staying, 3)} could not be moved off the hypervisor`;
    const found = { serviceId, agents, staying: staying.length > 0 ? staying : undefined };
    const obstacle = whyOver(scope.now()) ?? (await whyNotEmpty(ctx, name, scope))?.facts.finding;
    if (obstacle !== undefined) return obstacle;
    await handBackExpected(ctx, name, { ...state, serviceId, agents });
    return found;
  });
  if (typeof servicesOrRefusal === 'string') return obstructed(servicesOrRefusal);
  return { kind: 'drained', expected: { ...state, ...servicesOrRefusal } };
}
