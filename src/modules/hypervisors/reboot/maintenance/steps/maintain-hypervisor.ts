/**
 * Begins a maintenance without a date: drains a hypervisor as a campaign does, runs commands on it, and stores what its
 * return needs. A drain that fails with all servers intact is undone.
 */

import { NO_REASON } from '../../../../../common/text/no-reason.ts';
import { asTyped } from '../../../../../common/text/shell-quote.ts';
import { whyNotNow } from '../../../../../common/time/window.ts';
import { REFUSED, REFUSED_BY_WINDOW } from '../../../../../core/steps/refused.ts';
import { CLEANUP, isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import { checkStaleRecords } from '../../../drain/steps/check-stale-records.ts';
import { disableInNova } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { disableAsCleanup } from '../../../machine/compute-service/steps/disable-as-cleanup.ts';
import { RolePrecautions } from '../../../machine/roles/steps/role-precautions.ts';
import { whoHasStarted } from '../../../names/hypervisor-work.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  findReminderTime,
  type HostMaintenance,
  MAINTENANCES,
  type MaintainedHost,
  type Maintenance,
  type ServerUpdate,
  toHostMaintenance,
  withHostUpdates,
  withServerUpdates,
} from '../../../tables/maintenances.ts';
import { needsOpenRun } from '../../../tables/read-holds.ts';
import type { HypervisorResult } from '../../reboot-outcome.ts';
import { assertConfigured } from '../../steps/readiness/assert-configured.ts';
import { queueForDrain } from '../../steps/readiness/queue-for-drain.ts';
import { abandonDrain, enableWithoutReboot, skipHypervisor } from '../../steps/return-to-service.ts';
import { notifyOfPlan } from '../../steps/tell-owners/notify-of-plan.ts';
import { sendOutcomesOn } from '../../steps/tell-owners-outcomes.ts';
import { describePreview, describeRefusedDrain } from '../maintenance-report.ts';
import { ignoreCancellation } from './advance-maintenance.ts';
import {
  CHECK_EMPTY,
  type DrainedState,
  drainForMaintenance,
  type MaintenanceChanges,
} from './drain-for-maintenance.ts';
import { commandsFor, runCommands, STORE_KEY } from './maintenance-commands.ts';
import { whyBusy } from './maintenance-refusals.ts';
import {
  drainMandate,
  isRefused,
  type MaintenancePlan,
  type PossibleMaintenance,
  planMaintenance,
  refuse,
} from './plan-maintenance.ts';
import { toPrecautions } from './precautions.ts';
import { changeRow, finishRow, inNameOf, storeRow } from './stored-row.ts';
import { noteHost } from './tell-operators.ts';

type DrainEnd =
  | { readonly kind: 'undone'; readonly result: HypervisorResult }
  | { readonly kind: 'drained'; readonly commandFailure: string | undefined };

/** Plans the maintenance and reports its effect. */
export async function previewMaintenance(ctx: Ctx, maintenance: HostMaintenance): Promise<MaintenancePlan> {
  const { hypervisor: name } = maintenance;
  await assertConfigured(ctx, 'settings');
  const staleRecords = await checkStaleRecords(ctx, name);
  // A real run has asked this before it took the hypervisor's lease.
  const busy = ctx.acting ? null : await whyBusy(ctx, maintenance);
  return ctx.step('plan', { effect: 'read', label: 'Plan the maintenance' }, async (scope) => {
    const plan = await planMaintenance(ctx, maintenance, scope);
    const reportRefusal = (why: string, code = REFUSED): MaintenancePlan => {
      ctx.report({ ...describeRefusedDrain(name, why, plan.effects), code });
      return refuse(plan, why);
    };
    if (busy !== null) return reportRefusal(busy);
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
    const commands = commandsFor(ctx.options.commands, name).map(
      ({ on, run }) => `${asTyped(run)} (on ${on})`,
    );
    ctx.report(describePreview(maintenance, { ...plan, commands }));
    return plan;
  });
}

function isWindowClosed({ window, options }: Ctx, now: Date): boolean {
  return window !== undefined && !options.outsideWindow && whyNotNow(window, now, 0) !== undefined;
}

export async function drainNow(ownCtx: Ctx, row: Maintenance): Promise<DrainEnd> {
  const { name } = row;
  const ctx = inNameOf(ownCtx, row);
  const maintenance = toHostMaintenance(row, name);
  const refused = (why: string): DrainEnd => ({
    kind: 'undone',
    result: { name, verdict: Verdict.notStarted, why },
  });
  const busy = await whyBusy(ctx, maintenance);
  if (busy !== null) return refused(busy);
  await ctx
    .lease(`hypervisor ${name}`, 'it is draining the hypervisor for maintenance')
    .catch(ignoreCancellation);
  const plan = await previewMaintenance(ctx, maintenance);
  if (isRefused(plan)) {
    await notifyOfPlan(ctx, { ...plan.campaign, order: [] }, { work: 'maintenance', until: row.until });
    return refused(plan.held);
  }
  await ctx.step('begin the maintenance', { effect: 'idempotent' }, async (scope) => {
    const { table } = scope;
    // This run has the lease, so the run of such a row was killed.
    for (const [run, other] of await table(MAINTENANCES).all())
      if (other.name === name && needsOpenRun(other)) await finishRow(scope, run, 'its run was killed');
    await storeRow(table, row);
    noteHost(ctx, row);
  });
  const result = await disableForMaintenance(ctx, maintenance);
  const ended: DrainEnd = result
    ? { kind: 'undone', result }
    : await drainAndMaintain(ctx, maintenance, plan);
  if (ended.kind === 'drained') return ended;
  await sendOutcomesOn(ctx, name);
  await ctx.step('end the maintenance', { effect: 'idempotent' }, (scope) =>
    finishRow(scope, row.run, ended.result.why),
  );
  return ended;
}

/** Returns undefined once the hypervisor is disabled, and otherwise the result with which the run ends. */
async function disableForMaintenance(
  ctx: Ctx,
  maintenance: HostMaintenance,
): Promise<HypervisorResult | undefined> {
  const { hypervisor: name } = maintenance;
  // Drains queue for their turn, which leaves no step in the journal. A replay that is already past the drain must not
  // queue again.
  const isDrained = ctx.hasBegun(CHECK_EMPTY);
  const options = { ...ctx.options, ...whoHasStarted(ctx.trigger) };
  const unhealthy = isDrained ? undefined : await queueForDrain({ ctx: { ...ctx, options }, name });
  if (unhealthy !== undefined) return skipHypervisor({ ctx, name }, unhealthy);
  const disabled = await tryStep(() =>
    disableInNova(ctx, name, {
      mandate: drainMandate(ctx),
      async whyNot(scope) {
        const plan = await planMaintenance(ctx, maintenance, scope);
        return isRefused(plan) ? plan.held : undefined;
      },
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
      await disableAsCleanup(ctx, scope, name, { from: disableReason, to: takenOver || NO_REASON });
  });
}

async function drainAndMaintain(
  ctx: Ctx,
  maintenance: HostMaintenance,
  { bootId, campaign, roles }: PossibleMaintenance,
): Promise<DrainEnd> {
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
  const abandon = async (why: string, error?: Error): Promise<DrainEnd> => {
    await restoreReason(ctx, name);
    const result = await abandonDrain(ctx, name, { why, moved: [...touched.values()], paused, bootId });
    return { kind: 'undone', result: { ...result, ...(error && { error }) } };
  };
  let expected: DrainedState;
  try {
    await notifyOfPlan(ctx, campaign, { work: 'maintenance', until: maintenance.until }).catch(
      ignoreCancellation,
    );
    const emptied = await tryStep(() => drainForMaintenance(ctx, maintenance, { touched, paused }));
    if (!emptied.ok) return await abandon(emptied.error.message);
    if (emptied.value.kind === 'obstructed') return await abandon(emptied.value.why);
    expected = emptied.value.expected;
  } catch (error) {
    if (!isCancelled(error)) throw error;
    return abandon(error.message, error);
  }
  // From here on its reason in Nova keeps other runs away. They would wait for the lease instead of skipping it.
  await ctx.release(`hypervisor ${name}`);
  const { staying, dataLeft, ...state } = expected;
  if (ctx.options.commands.length > 0)
    await changeRow(ctx, 'begin the commands', (row) =>
      withHostUpdates(row, [[name, { stage: 'running-commands', staying, dataLeft }]]),
    );
  const commandFailure = (await runCommands(ctx, name, { expected: state, paused }))?.message;
  const host: MaintainedHost = {
    ...(commandFailure === undefined
      ? { stage: 'ready' }
      : { stage: 'not-ready', problem: commandFailure, waitsForOperator: true }),
    staying,
    dataLeft,
    expected: state,
    precautions: toPrecautions(paused),
  };
  await changeRow(ctx, STORE_KEY, async (row, { now }) => {
    const at = now().getTime();
    const remindAt = findReminderTime(row.until, at, row.remindMinutes);
    const stored = { ...row, remindAt, changedAt: at, advancedAt: at };
    return withServerUpdates(
      withHostUpdates(stored, [[name, host]]),
      await listStopped(ctx, name, touched, at),
    );
  });
  return { kind: 'drained', commandFailure };
}

async function listStopped(
  { cloud }: Ctx,
  host: string,
  touched: MaintenanceChanges['touched'],
  at: number,
): Promise<ServerUpdate[]> {
  const stopped: ServerUpdate[] = [];
  for (const { id, name, by, action, wasInError } of touched.values()) {
    if (by !== 'stop') continue;
    // The servers must be stored even if Nova has gone away since their stop.
    const ramMb = (await cloud.server(id).catch(() => undefined))?.size.ramMb ?? 0;
    const fate = { kind: 'goes-off', cause: { code: 'not-live' } } as const;
    stopped.push([id, { name, host, ramMb, fate, off: { kind: 'stopped', at, action, wasInError } }]);
  }
  return stopped;
}
