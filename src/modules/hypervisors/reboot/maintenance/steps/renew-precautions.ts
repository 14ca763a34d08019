/** Keeps the roles, silences and `holdOff` commands of a maintenance in effect. One that fails does not hold up the others. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { messageOf } from '../../../../../common/errors.ts';
import { HOUR_MS, MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { isHeldByFreeze } from '../../../../../core/engine/job-activity.ts';
import { RolePrecautions } from '../../../machine/roles/steps/role-precautions.ts';
import { DRAIN_JOB } from '../../../names/jobs.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import type { FilledHoldOffCommand } from '../../../tables/hold-off-command.ts';
import {
  type HostUpdate,
  MAINTENANCES,
  type Maintenance,
  type MissingPrecaution,
  type Precautions,
  withHostUpdates,
} from '../../../tables/maintenances.ts';
import { applyCommand, isApplied, registerSharedUse } from '../../hold-off/steps/hold-off-commands.ts';
import { RENEWAL_MARGIN_MINUTES } from '../../hold-off/steps/pause-other-systems.ts';
import { silenceAlerts } from '../../hold-off/steps/silences.ts';
import { listOutgoing } from '../due.ts';
import { findRenewalTime } from '../renewals.ts';

const HOSTS_AT_ONCE = 32;
/** Nearer to the end, a renewal could overtake the return of the host, and set a flag that nobody clears. */
const LAST_ROLE_RENEWAL_MS = 15 * MINUTE_MS;

export async function renewPrecautions(ctx: Ctx, row: Maintenance, now: EpochMs): Promise<Maintenance> {
  const due = listOutgoing(row, now).filter((name) => findRenewalTime(row, name) <= now);
  if (due.length === 0) return row;
  const options = {
    effect: 'idempotent',
    label: 'Renew the precautions',
    timeoutMs: HOUR_MS,
    added: true,
  } as const;
  return ctx.step<Maintenance>('extend the precautions', options, async (scope) => {
    const updates = await mapWithLimit(due, HOSTS_AT_ONCE, async (name): Promise<HostUpdate> => {
      const precautions = { ...row.hosts[name]!.precautions!, until: row.until ?? undefined };
      return [name, { precautions: await renew(ctx, scope, name, precautions) }];
    });
    // The run of a host may have undone its precautions meanwhile.
    const store = (last: Maintenance): Maintenance =>
      withHostUpdates(
        last,
        updates.filter(([name]) => last.hosts[name]?.precautions !== undefined),
      );
    await scope.table(MAINTENANCES).update(row.run, (last) => last && store(last));
    return store(row);
  });
}

async function renew(ctx: Ctx, scope: StepScope, name: string, before: Precautions): Promise<Precautions> {
  const { silenced, until, pending = [] } = before;
  const at = scope.now().getTime();
  const missing: MissingPrecaution[] = [];
  const describeError = (error: unknown): string => {
    scope.signal.throwIfAborted();
    return messageOf(error);
  };
  const roles = RolePrecautions.restore(ctx, name, before, { isUnavoidable: true });
  for (const role of at < (until ?? Infinity) - LAST_ROLE_RENEWAL_MS ? before.roles : []) {
    const why = await roles.renew(scope, role, await whyHeld(scope)).catch(describeError);
    if (why !== undefined) missing.push({ role, why });
  }
  if (silenced)
    await silenceAlerts(ctx, name, {
      scope,
      maintenanceEnd: until,
      marginMinutes: RENEWAL_MARGIN_MINUTES,
    }).catch((error: unknown) => missing.push({ why: describeError(error) }));
  const untouched = new Set(pending);
  for (const command of [...before.commands, ...pending]) {
    const why = await renewCommand(ctx, scope, name, { command, until }).catch((error: unknown) => {
      // It may have taken effect, so it is undone at the end.
      untouched.delete(command);
      return describeError(error);
    });
    if (why === undefined) untouched.delete(command);
    else missing.push({ command: command.name, why });
  }
  const commands = [...before.commands, ...pending.filter((command) => !untouched.has(command))];
  return { ...before, commands, pending: [...untouched], renewal: { at, missing } };
}

/** A command that is in effect is not run again. Returns why it is not. */
async function renewCommand(
  ctx: Ctx,
  scope: StepScope,
  name: string,
  { command, until }: { readonly command: FilledHoldOffCommand; readonly until: EpochMs | undefined },
): Promise<string | undefined> {
  const use = { command, paused: { commands: [], until }, scope };
  if (!(await isApplied(scope, name, command))) {
    const why = (await whyHeld(scope)) ?? (await applyCommand(ctx, name, use));
    if (why !== undefined) return why;
  }
  if (command.shared) registerSharedUse(name, use);
  return undefined;
}

async function whyHeld(scope: StepScope): Promise<string | undefined> {
  return isHeldByFreeze(await scope.activityOf(DRAIN_JOB)) ? 'work is frozen' : scope.whyDisarmed;
}
