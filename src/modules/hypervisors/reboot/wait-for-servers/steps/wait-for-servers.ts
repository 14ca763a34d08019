/**
 * Waits, with the hypervisor out of service, until the servers on it that cannot be moved have ended. A step's writes
 * to tables are stored only when it ends, so a new step takes over the wait whenever there is progress to record.
 */

import { formatCount } from '../../../../../common/format.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { asReason, loadReason, type StoredReason, storeReason } from '../../../names/reason.ts';
import { describeServerCause } from '../../../obstacles/servers/describe-server-cause.ts';
import { describeBlockingServers } from '../../../obstacles/servers/describe-servers.ts';
import { ownerRulesOf } from '../../../options/owner-options.ts';
import { DEFAULT_WAIT_DAYS } from '../../../options/reboot-options.ts';
import { readUrgencies } from '../../../outlook/deadlines/steps/read-urgencies.ts';
import { WAITING_HYPERVISORS } from '../../../tables/waiting-hypervisors.ts';
import { waitTermsOf } from '../wait-terms.ts';
import { type CheckWaitSettings, unlessLockedOut, whyWaitIsPointless } from './check-wait.ts';
import { ignoringFailure, noteAwaitedServers, type WaitPeriod } from './note-awaited-servers.ts';
import { recordWaitProgress } from './record-wait-progress.ts';
import type { ConsentSettings } from './request-consent.ts';
import { pollUnmovableServers } from './unmovable-servers.ts';
import { dropQuestions, type WaitResult, waitForConsent } from './wait-for-consent.ts';

type WaitSettings = ConsentSettings & CheckWaitSettings & { readonly waitDays?: number | undefined };

/** What ends one step of the wait. Journals store these values. */
const NO_SERVER_LEFT = true;
const FEWER_SERVERS_LEFT = 'changed';
type StepEnd = typeof NO_SERVER_LEFT | typeof FEWER_SERVERS_LEFT | StoredReason;

/**
 * Parks the run until all remaining servers can leave the hypervisor. Checks every `waitPollSeconds` and occupies no worker
 * meanwhile. Other runs see the wait in the table `waits`. If owners are asked, it also ends once all of them have
 * agreed. It is given up if an operator enables or reboots the hypervisor.
 */
export async function waitForServers(
  ctx: Context<WaitSettings>,
  name: string,
  { why, need }: { readonly why: string; readonly need: string },
): Promise<WaitResult> {
  const owners = ownerRulesOf(ctx.options);
  const options = { effect: 'idempotent', label: `Record that ${name} is blocked` } as const;
  const dueAt = await ctx.step(`begin to wait for ${name}`, options, async (scope) => {
    storeWait(ctx, scope, name);
    // Noted inside the step, so that a replay does not overwrite the more detailed notes written since.
    ctx.note({ subject: `hypervisor ${name}`, verdict: 'waits', why });
    return (await readUrgencies(ctx, scope))[name]?.dueAt ?? null;
  });
  try {
    if (owners?.ask)
      return await waitForConsent(ctx, name, { need, rules: owners, dueAt: dueAt ?? undefined });
    return await waitUntilServersEnd(ctx, name, why);
  } finally {
    const label = `Stop waiting for ${name}`;
    await ctx.step(`stop waiting for ${name}`, { effect: 'idempotent', label }, async (scope) => {
      scope.table(WAITING_HYPERVISORS).delete(name);
      await dropQuestions(ctx, scope);
    });
  }
}

/** Lets other runs and all views see that this run is waiting from now on. */
export function storeWait(ctx: Context<WaitSettings>, { table, since }: StepScope, name: string): void {
  const until = since.getTime() + waitTermsOf(ctx.options).days * DAY_MS;
  table(WAITING_HYPERVISORS).set(name, { run: ctx.runId, since: since.getTime(), until });
}

async function waitUntilServersEnd(
  ctx: Context<WaitSettings>,
  name: string,
  why: string,
): Promise<WaitResult> {
  const { waitDays = DEFAULT_WAIT_DAYS, waitPollSeconds } = ctx.options;
  const since = ctx.now();
  const period = { since, until: new Date(since.getTime() + waitDays * DAY_MS) };
  for (let pass = 1; ; pass += 1) {
    const key = `end of the servers pinned to ${name}${pass === 1 ? '' : `, round ${pass}`}`;
    const wait = {
      label: `Wait for the servers that cannot leave ${name}`,
      why: joinClauses('servers to be deleted or shut down', why),
      withinMs: period.until.getTime() - ctx.now().getTime(),
      everyMs: waitPollSeconds * 1000,
    };
    const waited = await tryStep(() =>
      ctx.waitUntil(key, wait, (scope) =>
        unlessLockedOut(scope, checkRemainingServers(ctx, name, { scope, period })),
      ),
    );
    if (!waited.ok) {
      const hasTimedOut = ctx.now() >= period.until;
      return {
        kind: 'gave-up',
        obstacle: asReason(hasTimedOut ? 'waited-in-vain' : 'step-failed', waited.error.message),
      };
    }
    if (waited.value === NO_SERVER_LEFT) return { kind: 'may-drain', agreed: {} };
    if (waited.value !== FEWER_SERVERS_LEFT) return { kind: 'gave-up', obstacle: loadReason(waited.value) };
  }
}

/** Returns undefined to go on waiting. */
async function checkRemainingServers(
  ctx: Context<WaitSettings>,
  name: string,
  { scope, period }: { readonly scope: StepScope; readonly period: WaitPeriod },
): Promise<StepEnd | undefined> {
  const reasonToGiveUp = await whyWaitIsPointless(ctx, name, scope);
  if (reasonToGiveUp !== undefined) return storeReason(reasonToGiveUp);
  const unmovable = await pollUnmovableServers(ctx, name, scope);
  const isCellDown = unmovable === undefined;
  if (isCellDown) return undefined;
  const servers = unmovable.flatMap(({ server, decision, cause }) =>
    decision.does === 'blocks' && decision.isAwaited
      ? [{ server, cause, why: describeServerCause(cause).label }]
      : [],
  );
  const hasChanged = await recordWaitProgress(ctx, scope, {
    name,
    remaining: servers.map(({ server }) => server),
  });
  if (servers.length === 0) return NO_SERVER_LEFT;
  if (scope.now() >= period.until) {
    const why = joinClauses(
      `the wait ended with ${formatCount(servers.length, 'server')} still running`,
      describeBlockingServers(servers.map(({ server, cause }) => ({ name: server.name, cause }))),
    );
    return { why, code: 'waited-in-vain' };
  }
  if (hasChanged) return FEWER_SERVERS_LEFT;
  await ignoringFailure(scope, () => noteAwaitedServers(ctx, scope, { name, ...period, servers }));
  return undefined;
}
