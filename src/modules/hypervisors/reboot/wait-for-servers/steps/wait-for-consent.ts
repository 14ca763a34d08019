/**
 * Waits until every server that cannot be moved has ended, or its owner has agreed to a restart. Two steps alternate.
 * One sends the mails that are due, and the other checks the answers until there is something to send or to store.
 */

import { DAY_MS, HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { OWNER_QUESTIONS } from '../../../../openstack/owners/tables.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, loadReason, type Reason } from '../../../names/reason.ts';
import { remindAt, termsForAnswer } from '../../../notices/consent/consent-mails.ts';
import type { Agreements } from '../../../obstacles/servers/drain-policy.ts';
import type { OwnerRules } from '../../../options/owner-options.ts';
import { OWNER_REFUSALS } from '../../../tables/owner-notices.ts';
import { formatNoticePeriod } from '../wait-report.ts';
import { waitTermsOf } from '../wait-terms.ts';
import { type Agreed, CheckEnd, type CheckResult, checkAnswers, type Refused } from './check-answers.ts';
import { unlessLockedOut } from './check-wait.ts';
import type { WaitNoteEntry } from './note-awaited-servers.ts';
import type { ConsentContext } from './read-consent-statuses.ts';
import { type ConsentTerms, type RequestResult, requestConsent } from './request-consent.ts';

/**
 * Asks the owners, reminds them once, and waits for their answers until the deadline. Servers are not stopped before
 * the notice period is over. If an owner does not agree, the option `otherwise` decides.
 */
export async function waitForConsent(
  ctx: ConsentContext,
  name: string,
  { need, rules, dueAt }: { readonly need: string; readonly rules: OwnerRules; readonly dueAt?: EpochMs },
): Promise<WaitResult> {
  const since = ctx.now();
  const afterDays = (days: number): Date => new Date(since.getTime() + days * DAY_MS);
  const terms = termsForAnswer(rules, { since: since.getTime(), dueAt });
  const deadline = afterDays(terms.deadlineDays).getTime();
  const maxWaitDays = waitTermsOf({ waitDays: ctx.options.waitDays, owners: rules }).days;
  const request: ConsentTerms = {
    hypervisor: name,
    need,
    deadline,
    remindAt: remindAt(deadline, terms),
    rules,
  };
  let lastSeen: readonly WaitNoteEntry[] = [];
  const onStatus = (servers: readonly WaitNoteEntry[]): void => {
    lastSeen = servers;
  };
  const wait = {
    label: `Wait for the owners of servers on ${name}`,
    why: () => formatAwaited(name, lastSeen),
    // The timeout is a day later than the deadline, because `checkAnswers` itself reports that it has passed.
    withinMs: (maxWaitDays + 1) * DAY_MS,
    everyMs: ctx.options.waitPollSeconds * 1000,
  };
  let wasMailDue = false;
  for (let pass = 1; ; pass += 1) {
    const suffix = pass === 1 ? '' : `, round ${pass}`;
    const requestResult = await requestConsent(ctx, `tell the owners on ${name}${suffix}`, request);
    const mailNotBefore: EpochMs = ctx.now().getTime() + pauseBeforeNextMail(requestResult, { wasMailDue });
    const waited = await tryStep(() =>
      ctx.waitUntil<CheckResult>(`answers of the owners on ${name}${suffix}`, wait, (scope) =>
        unlessLockedOut(
          scope,
          checkAnswers(ctx, name, {
            scope,
            request,
            mailNotBefore,
            onStatus,
            period: { since, until: afterDays(maxWaitDays) },
          }),
        ),
      ),
    );
    if (!waited.ok) return { kind: 'gave-up', obstacle: asReason('step-failed', waited.error.message) };
    const ended = waited.value;
    if (ended.is === CheckEnd.givenUp) return { kind: 'gave-up', obstacle: loadReason(ended) };
    if (ended.is === CheckEnd.allAgreed) return noteAgreed(ctx, ended.agreed);
    if (ended.is === CheckEnd.ownersRefused)
      await rememberRefused(ctx, `remember who refused on ${name}${suffix}`, ended.refused);
    wasMailDue = ended.is === CheckEnd.mailIsDue;
  }
}

/** Without this pause, a mail that is due but does not go out would make the two steps alternate without end. */
function pauseBeforeNextMail(
  result: RequestResult,
  { wasMailDue }: { readonly wasMailDue: boolean },
): number {
  const hasSkippedDueMail = wasMailDue && result === 'nothing';
  return result === 'failed' || hasSkippedDueMail ? HOUR_MS : 0;
}

/** Continues the words "waiting for". */
function formatAwaited(name: string, servers: readonly WaitNoteEntry[]): string {
  const period = formatNoticePeriod(servers);
  return period === undefined
    ? `the servers that block ${name} to be deleted or shut down, or for their owners to agree to a restart`
    : `the reboot of ${name}. The owners have agreed, and ${period}`;
}

/** Deletes all open questions of this run. Safe to repeat. */
export async function dropQuestions(ctx: Context<unknown>, { table }: StepScope): Promise<void> {
  for (const [id, { run }] of await table(OWNER_QUESTIONS).all())
    if (run === ctx.runId) table(OWNER_QUESTIONS).delete(id);
}

function noteAgreed(ctx: ConsentContext, agreed: readonly Agreed[]): WaitResult {
  for (const { name, why } of agreed) ctx.note({ subject: `server ${name}`, verdict: 'agreed', why });
  return {
    kind: 'may-drain',
    agreed: Object.fromEntries(agreed.map(({ id, by, askedIn }) => [id, { by, askedIn }])),
  };
}

/** Stores refusals, so that no other run asks again. */
async function rememberRefused(ctx: ConsentContext, key: string, refused: readonly Refused[]): Promise<void> {
  const label = 'Record which owners refused';
  await ctx.step(key, { effect: 'idempotent', label }, async ({ table, now }) => {
    for (const { id, why, until } of refused) {
      table(OWNER_REFUSALS).set(id, {
        why,
        at: now().getTime(),
        until: until === undefined ? undefined : Date.parse(until),
      });
      table(OWNER_QUESTIONS).delete(id);
    }
  });
  for (const { name, why, until } of refused)
    ctx.note({ subject: `server ${name}`, verdict: 'refused', why, until });
}

/** How a wait has ended. `agreed` has the remaining servers, which may all be stopped. */
export type WaitResult =
  | { readonly kind: 'may-drain'; readonly agreed: Agreements }
  | { readonly kind: 'gave-up'; readonly obstacle: Reason<ObstacleCode> };
