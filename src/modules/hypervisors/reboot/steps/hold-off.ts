/**
 * Holds off other systems while a hypervisor is rebooted: with silences in Alertmanager, which expire even if
 * Nightshift dies, and with site commands, for which the hand-back file has instructions to undo them.
 */

import { messageOf, PermanentError, wasNotSent } from '../../../../common/errors.ts';
import { formatInstant, formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { defineTable } from '../../../../core/engine/table-name.ts';
import { CLEANUP, tryStep } from '../../../../core/steps/try-step.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { fillMatchers, namesAddress } from '../../names/placeholders.ts';
import { precautionDetails } from '../../names/precaution.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import { longestBootTimeout } from '../../options/boot-timeout.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import { runSiteCommand } from '../../probe/steps/run-site-command.ts';
import type { RoleHolds } from '../../roles/steps/hold-roles.ts';
import { type FilledCommand, recoveryOf } from '../../tables/hand-back.ts';
import { commandFor, silenceLines, silenceMark, undoLines, whySiteCommandFailed } from '../hold-off.ts';

/** What a run is holding off. Starts out empty and is filled by `holdOff`. */
export interface HeldOff {
  readonly roles: RoleHolds;
  silenced: boolean;
  commands: FilledCommand[];
  /** The end of a maintenance, ISO 8601. Time limits count from then. */
  readonly until?: string | undefined;
}

/**
 * The commands that are in effect, under `rowKey`. A command is shared if it is the same for every hypervisor, such as
 * `ceph osd set noout`. It then has one more row, under `sharedRowKey`.
 */
const HELD_OFF = defineTable<HoldOffRow>('held-off');
/** `words` identifies the command. It is empty in the extra row of a shared command. */
type HoldOffRow = { readonly words: string; readonly since: string; readonly until?: string };
/** No reboot takes this long: older rows were left behind by a killed run. */
const ABANDONED_AFTER_MS = 12 * 60 * MINUTE_MS;
/** How much longer a silence lasts than the longest reboot: enough for the steps in between, but not for hours. */
const MARGIN_MINUTES = 30;
const LEAST_MARGIN_MINUTES = 10;
const COMMAND_TIMEOUT_MS = 2 * MINUTE_MS;
const MAX_UNDO_ROUNDS = 5;
const CONNECT_ATTEMPTS = 3;
const CONNECT_PAUSE_MS = 2000;

/**
 * Prepares the host's roles, silences its alerts and runs the site's `holdOff` commands. Returns an obstacle unless all
 * of that succeeds. Everything is added to `held` before it is started, so that `releaseHolds` can undo it even if this
 * throws.
 */
export async function holdOff(
  ctx: Context<RebootSettings>,
  name: string,
  held: HeldOff,
): Promise<Reason<ObstacleCode> | undefined> {
  const refusal = await held.roles.prepare();
  if (refusal !== undefined) return asReason('not-ready', refusal);
  if (ctx.options.silences.length > 0) {
    held.silenced = true;
    const label = `Silence the alerts of ${name}`;
    const details = precautionDetails('take', 'silence');
    const options = { effect: 'idempotent', disruptive: true, label, details } as const;
    const silenced = await tryStep(() =>
      ctx.step(`silence ${name}`, options, async (scope) =>
        silence(ctx, name, { held, scope, marginMinutes: MARGIN_MINUTES }),
      ),
    );
    if (!silenced.ok)
      return asReason(
        'hold-off-failed',
        joinClauses('its alerts cannot be silenced', messageOf(silenced.error)),
      );
  }
  for (const command of ctx.options.holdOff.map((template) => commandFor(template, name))) {
    const begun = await tryStep(() => beginCommand(ctx, name, { command, held }));
    const why = begun.ok ? begun.value : messageOf(begun.error);
    if (why !== undefined)
      return asReason('hold-off-failed', joinClauses(`the holdOff command "${command.name}" failed`, why));
  }
  return undefined;
}

/**
 * For the step that reboots: extends the silences and repeats commands that were undone since, as in a resumed run.
 * Returns why that failed, or undefined when everything is held off.
 */
export async function renewHoldOff(
  ctx: Context<RebootSettings>,
  name: string,
  { held, scope }: { held: HeldOff; scope: StepScope },
): Promise<string | undefined> {
  try {
    if (held.silenced) await silence(ctx, name, { held, scope, marginMinutes: LEAST_MARGIN_MINUTES });
    for (const command of held.commands) {
      if ((await scope.table(HELD_OFF).get(rowKey(name, command))) !== undefined) continue;
      const why = await runBefore(ctx, name, { command, held, scope });
      if (why !== undefined) return joinClauses(`the holdOff command "${command.name}" failed`, why);
    }
    return undefined;
  } catch (error) {
    scope.signal.throwIfAborted();
    return joinClauses('the alert silences or holdOff commands could not be renewed', messageOf(error));
  }
}

/** Keeps everything held off until a new `held.until`. For use inside a step; returns why that failed, if it did. */
export async function extendHoldOff(
  ctx: Context<RebootSettings>,
  name: string,
  { held, scope }: { held: HeldOff; scope: StepScope },
): Promise<string | undefined> {
  for (const command of held.commands) if (command.shared) registerSharedUse(name, { command, held, scope });
  return renewHoldOff(ctx, name, { held, scope });
}

function registerSharedUse(
  name: string,
  { command, held, scope }: { command: FilledCommand; held: HeldOff; scope: StepScope },
): void {
  const row = createRow(held, command, scope);
  scope.table(HELD_OFF).set(rowKey(name, command), row);
  scope.table(HELD_OFF).set(sharedRowKey(command), { ...row, words: '' });
}

/** Undoes everything in reverse order, even if some of it fails. Returns the first failure, which a person must fix. */
export async function releaseHolds(
  ctx: Context<RebootSettings>,
  name: string,
  held: HeldOff,
): Promise<Error | undefined> {
  const failures: Error[] = [];
  const { commands, silenced } = held;
  // A second call has nothing left to do.
  Object.assign(held, { commands: [], silenced: false });
  for (const command of commands.toReversed()) {
    const undone = await tryStep(() => undoSiteCommand(ctx, name, command));
    if (!undone.ok) failures.push(undone.error);
  }
  if (silenced) {
    const ended = await tryStep(() => endSilences(ctx, name));
    // Silences expire by themselves, so this does not count as a failure.
    if (!ended.ok)
      ctx.note({
        subject: `silences of ${name}`,
        verdict: 'left',
        why: joinClauses(
          'the silences could not be ended, but will expire on their own',
          ended.error.message,
        ),
      });
  }
  failures.push(...(await held.roles.release()));
  return failures[0];
}

async function silence(
  ctx: Context<RebootSettings>,
  name: string,
  { held, scope, marginMinutes }: { held: HeldOff; scope: StepScope; marginMinutes: number },
): Promise<void> {
  const manager = needAlertmanager(ctx);
  const mark = silenceMark(ctx.runId, name);
  const fromMs = Math.max(scope.now().getTime(), new Date(held.until ?? 0).getTime());
  const until = new Date(fromMs + (longestBootTimeout(ctx.options) + marginMinutes) * MINUTE_MS);
  const commands = await manager.expireCommands(mark);
  const recovery = recoveryOf(name, { kind: 'silences' });
  await ctx.handback.write(silencesSubject(name), silenceLines(name, until, commands), recovery);
  let latestEnd = until;
  for (const { matchers } of ctx.options.silences) {
    const address = Object.values(matchers).some(namesAddress) ? await needAddress(ctx, name) : undefined;
    const end = await manager.silence({ mark, matchers: fillMatchers(matchers, name, address), until });
    if (end > latestEnd) latestEnd = end;
  }
  await ctx.handback.write(silencesSubject(name), silenceLines(name, latestEnd, commands), recovery);
  scope.log.info('alerts silenced', { until: formatInstant(latestEnd, ctx.zone ?? 'UTC') });
}

async function needAddress({ cloud }: Context<unknown>, name: string): Promise<string> {
  const address = await cloud.address(name);
  if (address === undefined)
    throw new PermanentError(`{{ address }} cannot be filled in, because Nova has no IP address for ${name}`);
  return address;
}

export async function endSilences(
  ctx: Context<RebootSettings>,
  name: string,
  run = ctx.runId,
): Promise<void> {
  const label = `End the silence of ${name}`;
  const details = precautionDetails('undo', 'silence');
  await ctx.step(`unsilence ${name}`, { effect: 'idempotent', label, details }, async () => {
    await needAlertmanager(ctx).expire(silenceMark(run, name));
    await ctx.handback.clear(silencesSubject(name));
  });
}

/** Runs one command unless somebody else has done it already. Returns why that failed, or undefined. */
async function beginCommand(
  ctx: Context<RebootSettings>,
  name: string,
  { command, held }: { command: FilledCommand; held: HeldOff },
): Promise<string | undefined> {
  if (command.unless !== undefined && (await isDoneAlready(ctx, name, { command, unless: command.unless }))) {
    ctx.note({
      subject: `${command.name} for ${name}`,
      verdict: 'left',
      why: 'already done by somebody else',
    });
    return undefined;
  }
  held.commands.push(command);
  const key = `hold off ${command.name} for ${name}`;
  const label = `Start the hold-off ${command.name}`;
  const details = precautionDetails('take', 'hold-off', command.name);
  const options = {
    effect: 'idempotent',
    disruptive: true,
    timeoutMs: COMMAND_TIMEOUT_MS * 4,
    label,
    details,
  } as const;
  // The hypervisor is registered first, so that no other run undoes a shared command that this one needs.
  if (command.shared)
    await ctx.step(
      `count ${name} in for ${command.name}`,
      { effect: 'idempotent', disruptive: true, label: `Register ${name} for the hold-off ${command.name}` },
      async (scope) => registerSharedUse(name, { command, held, scope }),
    );
  const refused = await ctx.step(key, options, async (scope) => {
    const why = await runBefore(ctx, name, { command, held, scope });
    if (why === undefined) return null;
    scope.skipped(why);
    // If this is not the first attempt, an earlier one may have taken effect.
    const hasNothingToUndo = scope.attempt === 1;
    if (hasNothingToUndo) scope.table(HELD_OFF).delete(rowKey(name, command));
    return { why, undone: hasNothingToUndo };
  });
  if (refused === null) return undefined;
  if (refused.undone) held.commands.pop();
  return refused.why;
}

/** Asks the command's `unless` test whether somebody other than Nightshift has put it into effect. */
async function isDoneAlready(
  ctx: Context<RebootSettings>,
  name: string,
  { command, unless }: { command: FilledCommand; unless: readonly string[] },
): Promise<boolean> {
  const key = `look whether ${command.name} is done before ${name}`;
  const label = `Check whether the hold-off ${command.name} is already in place`;
  return ctx.step(key, { effect: 'read', label }, async ({ signal, table, now }) => {
    const rows = await table(HELD_OFF).all();
    const sharedRow = command.shared ? rows.get(sharedRowKey(command)) : undefined;
    const isInUse = listOtherUsers(rows, { name, command, now: now() }).length > 0;
    const isAppliedByNightshift = sharedRow !== undefined && (isInUse || !isAbandoned(sharedRow, now()));
    if (isAppliedByNightshift) return false;
    const { exit } = await runSiteCommand(
      ctx,
      { on: command.on, run: unless },
      { timeoutMs: COMMAND_TIMEOUT_MS, signal },
    );
    return exit === 0;
  });
}

/** Writes the instructions for undoing it, then runs `before`. Returns why it did nothing, or undefined on success. */
async function runBefore(
  ctx: Context<RebootSettings>,
  name: string,
  { command, held, scope }: { command: FilledCommand; held: HeldOff; scope: StepScope },
): Promise<string | undefined> {
  const recovery = recoveryOf(name, { kind: 'site command', command });
  await ctx.handback.write(commandSubject(name, command), undoLines(command, name), recovery);
  const why = await sendCommand(ctx, command, scope);
  if (why === undefined) scope.table(HELD_OFF).set(rowKey(name, command), createRow(held, command, scope));
  else if (scope.attempt === 1) await ctx.handback.clear(commandSubject(name, command));
  return why;
}

/** Returns why `before` did nothing, or undefined on success. Throws if the outcome is unknown. */
async function sendCommand(
  ctx: Context<RebootSettings>,
  { on, before }: FilledCommand,
  scope: StepScope,
): Promise<string | undefined> {
  for (let tries = 1; ; tries += 1) {
    try {
      const result = await runSiteCommand(
        ctx,
        { on, run: before },
        { timeoutMs: COMMAND_TIMEOUT_MS, signal: scope.signal },
      );
      return whySiteCommandFailed(on, before, result);
    } catch (error) {
      scope.signal.throwIfAborted();
      if (!wasNotSent(error)) throw error;
      if (tries === CONNECT_ATTEMPTS) return messageOf(error);
      await scope.timers.pause(CONNECT_PAUSE_MS, scope.signal);
    }
  }
}

/** A shared command is undone by the last hypervisor that needed it. */
export async function undoSiteCommand(
  ctx: Context<RebootSettings>,
  name: string,
  command: FilledCommand,
): Promise<void> {
  const ownRowKey = rowKey(name, command);
  if (command.shared) {
    const label = `Unregister ${name} from the hold-off ${command.name}`;
    await ctx.step(
      `count ${name} out for ${command.name}`,
      { effect: 'idempotent', label },
      async ({ table }) => table(HELD_OFF).delete(ownRowKey),
    );
  }
  const label = `End the hold-off ${command.name}`;
  const details = precautionDetails('undo', 'hold-off', command.name);
  const options = { ...CLEANUP, timeoutMs: MAX_UNDO_ROUNDS * COMMAND_TIMEOUT_MS, label, details };
  await ctx.step(`let go ${command.name} for ${name}`, options, async (scope) => {
    const readOtherUsers = async () => {
      const rows = await scope.table(HELD_OFF).all();
      return listOtherUsers(rows, { name, command, now: scope.now() });
    };
    let isInEffect = true;
    let otherUsers = await readOtherUsers();
    // Other hypervisors may register or leave meanwhile, so repeat until the command is in effect only if one needs it.
    for (let round = 1; round <= MAX_UNDO_ROUNDS; round += 1) {
      const isNeeded = otherUsers.length > 0;
      if (isInEffect === isNeeded) break;
      await applyOrUndo(ctx, { command, shouldApply: isNeeded }, scope.signal);
      isInEffect = isNeeded;
      otherUsers = await readOtherUsers();
    }
    if (isInEffect) scope.skipped(`not undone yet, because it is still needed for ${formatList(otherUsers)}`);
    else for (const key of [ownRowKey, sharedRowKey(command)]) scope.table(HELD_OFF).delete(key);
    await ctx.handback.clear(commandSubject(name, command));
  });
}

async function applyOrUndo(
  ctx: Context<RebootSettings>,
  { command, shouldApply }: { command: FilledCommand; shouldApply: boolean },
  signal: AbortSignal,
): Promise<void> {
  const argv = shouldApply ? command.before : command.after;
  const result = await runSiteCommand(
    ctx,
    { on: command.on, run: argv },
    { timeoutMs: COMMAND_TIMEOUT_MS, signal },
  );
  const why = whySiteCommandFailed(command.on, argv, result);
  if (why === undefined) return;
  const action = shouldApply ? 'applied again' : 'undone';
  throw new PermanentError(joinClauses(`the holdOff command "${command.name}" could not be ${action}`, why));
}

/** Other hypervisors that need exactly the same command now. */
function listOtherUsers(
  rows: ReadonlyMap<string, HoldOffRow>,
  { name, command, now }: { name: string; command: FilledCommand; now: Date },
): string[] {
  return [...rows]
    .filter(([key]) => key !== rowKey(name, command))
    .filter(([, row]) => row.words === identify(command) && !isAbandoned(row, now))
    .map(([key]) => key.split(' ', 1)[0]!);
}

function isAbandoned({ since, until = since }: HoldOffRow, now: Date): boolean {
  return now.getTime() - Date.parse(until) > ABANDONED_AFTER_MS;
}

function createRow({ until }: HeldOff, command: FilledCommand, { now }: StepScope): HoldOffRow {
  return { words: identify(command), since: now().toISOString(), until };
}

/** Marks a shared command as run by Nightshift, whichever run did it first. */
function sharedRowKey(command: FilledCommand): string {
  return `all ${identify(command)}`;
}

/** Identity of a command: two with the same words are the same. */
function identify({ on, before, after }: FilledCommand): string {
  return JSON.stringify([on, before, after]);
}

function needAlertmanager({ alertmanager }: Context<unknown>) {
  if (alertmanager === undefined) throw new PermanentError('`alertmanager` is no longer configured');
  return alertmanager;
}

function rowKey(name: string, command: FilledCommand): string {
  return `${name} ${command.name}`;
}

function commandSubject(name: string, command: FilledCommand): string {
  return `${command.name} for ${name}`;
}

function silencesSubject(name: string): string {
  return `silences for ${name}`;
}
