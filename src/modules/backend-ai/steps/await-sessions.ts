/** Waits for the compute sessions of a Backend.AI cluster to end before it is stopped. */

import { PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { StepScope } from '../../../core/context.ts';
import { asRoot } from '../../../core/hosts/as-root.ts';
import { waitForWindow, whyOutside, whyTooLate } from '../../../core/steps/maintenance-window.ts';
import { type ComputeSession, formatSessions, LIST_SESSIONS, readSessions } from '../backend-ai.ts';
import { downMs } from '../messages.ts';
import type { Hop } from '../upgrade-path.ts';
import { asManager, type Ctx, managerOf, onEach, outputOf, partsIn, SUBJECT } from './ask-backend-ai.ts';

export interface SessionDrain {
  readonly hop: Hop;
  /** Key of the question to which a person may answer yes at any time, to stop waiting for running sessions. */
  readonly skipWaitKey: string;
  /** The manager already refused new sessions before the run started, so it keeps refusing them afterwards. */
  readonly wasFrozen: boolean;
}

const HANDBACK = 'sessions of Backend.AI';
/** etcd key: if its value is `frozen`, the manager refuses new sessions (since 26.4 only in its old API). */
const STATUS = 'manager/status';
const LOOK_EVERY_MS = 60_000;
const WITHIN_MS = 60 * DAY_MS;

/**
 * Parks the run until the window is open and no session is running. Once the window opens, the manager refuses new
 * sessions; if the running ones take too long for the window, it accepts new ones again until the next window. `prefix`
 * begins the keys of its steps.
 */
export async function awaitSessions(ctx: Ctx, prefix: string, drain: SessionDrain): Promise<void> {
  const needMs = downMs(drain.hop, ctx.options);
  for (let window = 1; ; window += 1) {
    const key = `${prefix}${window === 1 ? '' : `, window ${window}`}`;
    if ((await whyOutside(ctx, `${key}: see whether it is time`, needMs)) !== null) {
      await acceptSessions(ctx, `${key}: take new sessions until then`, drain);
      await waitForWindow(ctx, `${key}: window`, needMs);
    }
    const options = {
      effect: 'idempotent',
      disruptive: true,
      label: 'Stop accepting compute sessions',
    } as const;
    await ctx.step(`${key}: take no new sessions`, options, (scope) => freeze(ctx, scope));
    if (await awaitEndWithinWindow(ctx, `${key}: sessions`, drain)) return;
  }
}

/** False if the rest of the window has become too short. */
function awaitEndWithinWindow(ctx: Ctx, key: string, { hop, skipWaitKey }: SessionDrain): Promise<boolean> {
  const label = 'Wait for compute sessions to end';
  const wait = { why: 'compute sessions to end', withinMs: WITHIN_MS, everyMs: LOOK_EVERY_MS, label };
  return ctx.waitUntil(key, wait, async (scope) => {
    if (whyTooLate(ctx, scope.now(), downMs(hop, ctx.options)) !== undefined) return false;
    const sessions = await listBlockingSessions(ctx, scope, skipWaitKey);
    if (sessions.length === 0) return true;
    const approve = `nightshift approve ${ctx.runId} '${skipWaitKey}' --answer yes --reason '…'`;
    ctx.note({
      subject: SUBJECT,
      verdict: 'waits',
      why: `the upgrade needs ${formatSessions(sessions)} to end. To upgrade without waiting, which may kill the running sessions, run: ${approve}`,
      since: scope.since.toISOString(),
    });
    return undefined;
  });
}

/**
 * Last check in the step that stops everything, which may run hours after the wait if Nightshift was frozen. Permanent
 * error if the rest of the window has become too short, or a session has started and an earlier attempt may have stopped
 * something.
 */
export async function hasNewSessions(
  ctx: Ctx,
  scope: StepScope,
  { hop, skipWaitKey }: SessionDrain,
): Promise<boolean> {
  const late = whyTooLate(ctx, scope.now(), downMs(hop, ctx.options));
  if (late !== undefined)
    throw new PermanentError(
      joinClauses(
        'Backend.AI was not stopped, because the upgrade would not finish within the maintenance window',
        late,
      ),
    );
  const sessions = await listBlockingSessions(ctx, scope, skipWaitKey);
  if (sessions.length === 0) return false;
  if (scope.attempt === 1) return true;
  throw new PermanentError(
    `Backend.AI was not stopped, because new sessions have started: ${formatSessions(sessions)}`,
  );
}

async function listBlockingSessions(
  ctx: Ctx,
  scope: StepScope,
  skipWaitKey: string,
): Promise<readonly ComputeSession[]> {
  const answered = await scope.answer(skipWaitKey);
  return answered?.answer === 'yes' ? [] : listSessions(ctx, scope);
}

export async function listSessions(ctx: Ctx, scope: StepScope): Promise<readonly ComputeSession[]> {
  const agents = partsIn(ctx).filter(({ component }) => component === 'agent');
  const found = await onEach(agents, async ({ host }) =>
    readSessions(host, await outputOf(ctx, { host, argv: asRoot(LIST_SESSIONS), scope })),
  );
  return found.flat();
}

/** Whether the manager refuses new sessions. */
export async function isFrozen(ctx: Ctx, scope: StepScope): Promise<boolean> {
  const etcdOutput = await outputOf(ctx, {
    host: managerOf(ctx).host,
    argv: etcd(ctx, ['get', STATUS]),
    scope,
  });
  return etcdOutput.split('\n').at(-1) === 'frozen';
}

async function freeze(ctx: Ctx, scope: StepScope): Promise<void> {
  if (await isFrozen(ctx, scope)) return scope.skipped('the manager is already refusing new sessions');
  await ctx.handback.write(HANDBACK, [
    '# The Backend.AI manager is refusing new compute sessions. To make it accept them again, run:',
    `ssh ${managerOf(ctx).host} ${etcd(ctx, ['put', STATUS, 'running']).join(' ')}`,
  ]);
  await setStatus(ctx, 'frozen', scope);
}

/** Lets the manager accept new sessions again. */
export async function acceptSessions(
  ctx: Ctx,
  key: string,
  { wasFrozen }: Pick<SessionDrain, 'wasFrozen'>,
): Promise<void> {
  if (wasFrozen) return;
  await ctx.step(key, { effect: 'idempotent', label: 'Accept compute sessions again' }, async (scope) => {
    if (await isFrozen(ctx, scope)) await setStatus(ctx, 'running', scope);
    await ctx.handback.clear(HANDBACK);
  });
}

async function setStatus(ctx: Ctx, status: 'frozen' | 'running', scope: StepScope): Promise<void> {
  const { host } = managerOf(ctx);
  await outputOf(ctx, { host, argv: etcd(ctx, ['put', STATUS, status]), scope });
  // The command exits with 0 even if it could not set the value.
  if ((await isFrozen(ctx, scope)) === (status === 'frozen')) return;
  throw new PermanentError(`${host}: ${STATUS} could not be set to ${status} in etcd`);
}

function etcd(ctx: Ctx, words: readonly string[]): readonly string[] {
  return asManager(ctx, 'backend.ai', ['mgr', 'etcd', ...words]);
}
