/**
 * Sets restart guards on clustered services while all machines get new packages at once, so that no package restarts a
 * service. See `restart-guard.ts`.
 */

import { formatInstant } from '../../../common/format.ts';
import { reasonsByName } from '../../../common/text/reasons-by-name.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { whyOf } from '../../hypervisors/machine/probes/steps/ask-host.ts';
import { isForOneMachine } from '../../hypervisors/options/snapshot-options.ts';
import { LATE_MACHINES } from '../offers.ts';
import { END_GUARD_COMMAND, endGuardRequest, guardRequest } from '../restart-guard.ts';
import type { RollSettings } from '../roll-options.ts';
import { listClusterMembers } from '../rolling.ts';
import type { HeldMachine } from '../rolling-order.ts';

type Ctx = Context<RollSettings>;

/** Subject of the note, and name of the handback file. */
const SUBJECT = 'restarts of clustered services';
const REQUEST_MS = 60_000;
/** How long a late machine stays guarded, which leaves time for a repair after a weekend. Each run renews the guard. */
export const LATE_GUARD_DAYS = 7;

/** Whether the run can tell when the packages are installed. If it cannot, the guards stay until their time limit. */
export function knowsWhenInstalled({ update, updateProbe }: RollSettings): boolean {
  return update !== undefined || updateProbe !== undefined;
}

/**
 * Guards all machines, or extends their guards, just before a command offers them packages. Returns why the command must
 * not be run.
 */
export async function guardAllMachines(ctx: Ctx, scope: StepScope): Promise<string | undefined> {
  const machines = listClusterMembers(ctx.options.clusters);
  const until = new Date(scope.now().getTime() + guardMinutes(ctx.options) * 60_000);
  await ctx.handback.write(SUBJECT, [
    `# Until ${formatInstant(until, ctx.zone ?? 'UTC')}, clustered services cannot be stopped or restarted, because all machines are getting`,
    '# new packages at once. To allow restarts again, run these commands. If the unit is not found, restarts are already allowed.',
    ...machines.map((name) => `ssh ${name} ${END_GUARD_COMMAND}`),
  ]);
  const late = await scope.table(LATE_MACHINES).all();
  const unguarded = await collectFailures(machines, (name) => guard(ctx, name, scope, late.has(name)));
  if (unguarded.length === 0) return undefined;
  return `${reasonsByName((names) => `the command affects all machines at once, and service restarts could not be blocked on ${names}`, unguarded)}. To run the command for one machine at a time, use {{ machine }} in it`;
}

/** Records the guards in the notes of the run, because the run may end before the guards do. */
export function noteGuards(ctx: Ctx): void {
  const until = new Date(ctx.now().getTime() + guardMinutes(ctx.options) * 60_000).toISOString();
  const why = `all machines are getting new packages at once. To allow restarts on a machine, run \`${END_GUARD_COMMAND}\` there`;
  ctx.note({ subject: SUBJECT, verdict: 'refused', why, until });
}

/** Sets the guard again after a machine was updated, because a reboot or restart removes the guard. */
export async function guardAgain(ctx: Ctx, name: string, key: string): Promise<void> {
  const label = `Block service restarts on ${name} again`;
  await ctx.step(key, { effect: 'idempotent', label }, async (scope) => {
    const why = await guard(ctx, name, scope);
    if (why !== undefined)
      scope.log.warn(
        joinClauses(
          `the restart guard could not be set on ${name}, so package updates may restart its services`,
          why,
        ),
      );
  });
}

export async function allowRestarts(ctx: Ctx): Promise<void> {
  const label = 'Remove the restart guards';
  const stillGuarded = await ctx.step('allow restarts', { effect: 'idempotent', label }, (scope) =>
    endGuards(ctx, scope),
  );
  const areAllRemoved = stillGuarded === '';
  if (areAllRemoved)
    return ctx.note({
      subject: SUBJECT,
      verdict: 'allowed',
      why: 'on all machines that are not waiting for packages',
    });
  ctx.note({
    subject: SUBJECT,
    verdict: 'partly refused',
    why: `restarts are allowed again, except on ${stillGuarded}`,
  });
}

/**
 * Removes the guards from all machines that are not late. Returns the machines on which that failed and the reasons,
 * or an empty string. Those machines keep their guards until the time limit.
 */
export async function endGuards(ctx: Ctx, scope: StepScope): Promise<string> {
  const late = await scope.table(LATE_MACHINES).all();
  const machines = listClusterMembers(ctx.options.clusters).filter((name) => !late.has(name));
  const stillGuarded = await collectFailures(machines, (name) => endGuard(ctx, name, scope));
  if (stillGuarded.length === 0) await ctx.handback.clear(SUBJECT, { writtenBy: 'any run' });
  else
    scope.log.warn(
      reasonsByName(
        (names) => `service restarts stay blocked on ${names} until the restart guard expires`,
        stillGuarded,
      ),
    );
  return stillGuarded.length === 0 ? '' : reasonsByName((names) => names, stillGuarded);
}

/** Returns the reason if the request fails. */
export function endGuard(ctx: Ctx, name: string, scope: StepScope): Promise<string | undefined> {
  return sendRequest(ctx, name, endGuardRequest(), scope);
}

/** Returns the reason if the request fails. */
export async function guardLateMachine(
  ctx: Ctx,
  name: string,
  scope: StepScope,
): Promise<string | undefined> {
  await ctx.handback.write(lateHandback(name), [
    `# ${name} has not installed its new packages yet. To keep them from causing downtime later, its clustered`,
    `# services cannot be stopped or restarted for ${LATE_GUARD_DAYS} days. To allow restarts again, run:`,
    `ssh ${name} ${END_GUARD_COMMAND}`,
  ]);
  return guard(ctx, name, scope, true);
}

/** Name of the handback file of a late machine. */
export function lateHandback(name: string): string {
  return `restarts on ${name}`;
}

/** Returns the reason if the request fails. */
function guard(ctx: Ctx, name: string, scope: StepScope, isLate = false): Promise<string | undefined> {
  const services = Object.values(ctx.options.clusters).filter(({ members }) => members.includes(name));
  const units = [...new Set(services.flatMap(({ units }) => units))];
  const minutes = isLate ? LATE_GUARD_DAYS * 24 * 60 : guardMinutes(ctx.options);
  return sendRequest(ctx, name, guardRequest(units, minutes), scope);
}

/** How long a guard lasts unless it is removed: the time limits of the commands and of the installation together. */
function guardMinutes({ before, clusters, updateProbe, updateWithinMinutes }: RollSettings): number {
  const commandsForAll = before.filter((offer) => !isForOneMachine(offer));
  // With a probe, the run waits for each machine in turn, and removes the guards itself as soon as all are done.
  const waitCount = updateProbe === undefined ? 1 : listClusterMembers(clusters).length;
  return commandsForAll.reduce(
    (sum, { withinMinutes }) => sum + withinMinutes,
    waitCount * updateWithinMinutes,
  );
}

/** Why the request failed; undefined if it succeeded. */
async function sendRequest(
  ctx: Ctx,
  name: string,
  request: readonly string[],
  { signal }: StepScope,
): Promise<string | undefined> {
  try {
    const { exit, stderr } = await ctx.host(name).run(request, { timeoutMs: REQUEST_MS, signal });
    return exit === 0 ? undefined : stderr.trim().replaceAll('\n', ' / ') || `exit code ${exit}`;
  } catch (error) {
    signal.throwIfAborted();
    return whyOf(error);
  }
}

async function collectFailures(
  names: readonly string[],
  request: (name: string) => Promise<string | undefined>,
): Promise<readonly HeldMachine[]> {
  const results = await Promise.all(names.map(async (name) => ({ name, why: await request(name) })));
  return results.flatMap(({ name, why }) => (why === undefined ? [] : [{ name, why }]));
}
