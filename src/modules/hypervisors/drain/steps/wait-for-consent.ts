/**
 * Waits until every server that cannot be moved has ended, or its owner has agreed to a stop and restart.
 *
 * The wait consists of rounds. Each round sends the mails that are due, and then checks the answers until there is
 * something to send or to store. That ends the round, because a check that goes on waiting writes nothing.
 */

import { reasonsByName } from '../../../../common/text/reasons-by-name.ts';
import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { OWNER_QUESTIONS } from '../../../openstack/owners/tables.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, loadReason, type Reason, type StoredReason, storeReason } from '../../names/reason.ts';
import type { OwnerRules } from '../../options/owner-options.ts';
import { OWNER_REFUSALS } from '../../tables/owner-notices.ts';
import { remindAt, termsForAnswer } from '../consent.ts';
import type { Agreements } from '../drain-policy.ts';
import { formatNoticePeriod, waitTermsOf } from '../wait-report.ts';
import { whyWaitIsPointless } from './check-wait.ts';
import { pollPinnedServers } from './pinned-servers.ts';
import {
  type AwaitedServer,
  blocksReboot,
  type ConsentContext,
  isSomebodyToBeAsked,
  listConsents,
  readConsentStatuses,
} from './read-consent-statuses.ts';
import { ignoringFailure, type WaitNoteEntry, type WaitPeriod } from './record-wait.ts';
import { recordWaitProgress } from './record-wait-progress.ts';
import { reportConsents } from './report-consents.ts';
import { type ConsentTerms, requestConsent } from './request-consent.ts';

type Agreed = Agreements[string] & { readonly id: string; readonly name: string; readonly why: string };

type Refused = { readonly id: string; readonly name: string; readonly why: string; readonly until?: string };

/** What ends one round of the wait. Journals store the values, so only the names may change. */
const RoundEnd = {
  allAgreed: 'free',
  mailIsDue: 'untold',
  serversOrAnswersChanged: 'changed',
  ownersRefused: 'refused',
  givenUp: 'over',
} as const;

type RoundResult =
  | { readonly is: typeof RoundEnd.allAgreed; readonly agreed: readonly Agreed[] }
  | { readonly is: typeof RoundEnd.mailIsDue | typeof RoundEnd.serversOrAnswersChanged }
  | { readonly is: typeof RoundEnd.ownersRefused; readonly refused: readonly Refused[] }
  | ({ readonly is: typeof RoundEnd.givenUp } & StoredReason);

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
  for (let round = 1; ; round += 1) {
    const suffix = round === 1 ? '' : `, round ${round}`;
    const requestResult = await requestConsent(ctx, `tell the owners on ${name}${suffix}`, request);
    const hasSkippedDueMail: boolean = wasMailDue && requestResult === 'nothing';
    const mailPauseMs: number = requestResult === 'failed' || hasSkippedDueMail ? HOUR_MS : 0;
    const mailNotBefore: Date = new Date(ctx.now().getTime() + mailPauseMs);
    const waited = await tryStep(() =>
      ctx.waitUntil<RoundResult>(`answers of the owners on ${name}${suffix}`, wait, (scope) =>
        checkAnswers(ctx, name, {
          scope,
          request,
          mailNotBefore,
          onStatus,
          period: { since, until: afterDays(maxWaitDays) },
        }),
      ),
    );
    if (!waited.ok) return { kind: 'gave-up', obstacle: asReason('step-failed', waited.error.message) };
    const ended = waited.value;
    if (ended.is === RoundEnd.givenUp) return { kind: 'gave-up', obstacle: loadReason(ended) };
    if (ended.is === RoundEnd.allAgreed) return noteAgreed(ctx, ended.agreed);
    if (ended.is === RoundEnd.ownersRefused)
      await rememberRefused(ctx, `remember who refused on ${name}${suffix}`, ended.refused);
    wasMailDue = ended.is === RoundEnd.mailIsDue;
  }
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
    kind: 'over',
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

interface ConsentCheckContext {
  readonly scope: StepScope;
  readonly request: ConsentTerms;
  readonly mailNotBefore: Date;
  readonly period: WaitPeriod;
  readonly onStatus: (servers: readonly WaitNoteEntry[]) => void;
}

/** Returns undefined while the wait goes on and there is nothing to store or to send. */
async function checkAnswers(
  ctx: ConsentContext,
  name: string,
  { scope, request, mailNotBefore, period, onStatus }: ConsentCheckContext,
): Promise<RoundResult | undefined> {
  const { rules } = request;
  const reasonToGiveUp = await whyWaitIsPointless(ctx, name, scope);
  if (reasonToGiveUp !== undefined) return { is: RoundEnd.givenUp, ...storeReason(reasonToGiveUp) };
  const pinned = await pollPinnedServers(ctx, name, scope);
  const isCellDown = pinned === undefined;
  if (isCellDown) return undefined;
  const awaitedServers = await readConsentStatuses(ctx, scope, {
    pinned: pinned.filter(blocksReboot),
    rules,
  });

  const remaining = awaitedServers.map(({ server }) => server);
  const hasChanged = await recordWaitProgress(ctx, scope, {
    name,
    remaining,
    agreed: listConsents(awaitedServers, rules),
  });
  const haveAllAgreed = awaitedServers.every(({ consent }) => consent.kind === 'agreed');
  if (haveAllAgreed) return { is: RoundEnd.allAgreed, agreed: awaitedServers.flatMap(asAgreed) };
  // New refusals are stored first. The next round then decides whether they end the wait.
  const refused = awaitedServers.flatMap(asRefused);
  const newRefusals = refused.filter((refusal) => !refusal.isStored);
  if (newRefusals.length > 0)
    return {
      is: RoundEnd.ownersRefused,
      refused: newRefusals.map(({ isStored: _isStored, ...refusal }) => refusal),
    };
  if (refused.length > 0 && rules.otherwise !== 'wait')
    return {
      is: RoundEnd.givenUp,
      why: reasonsByName((names) => `${names} must not be stopped`, refused),
    };
  if (scope.now() >= period.until) {
    const why = reasonsByName(
      (names) => `the wait ended with ${names} still running and no consent to a restart`,
      withoutConsent(awaitedServers),
    );
    return { is: RoundEnd.givenUp, why, code: 'waited-in-vain' };
  }
  if (scope.now() >= mailNotBefore && (await isSomebodyToBeAsked(ctx, scope, { awaitedServers, rules })))
    return { is: RoundEnd.mailIsDue };
  if (hasChanged) return { is: RoundEnd.serversOrAnswersChanged };
  await ignoringFailure(scope, () =>
    reportConsents(ctx, scope, { name, period, rules, awaitedServers, onStatus }),
  );
  return undefined;
}

function asAgreed({ server: { id, name }, consent, askedIn }: AwaitedServer): Agreed[] {
  if (consent.kind !== 'agreed') return [];
  return [{ id, name, by: consent.answer.by, why: consent.answer.why, askedIn }];
}

function asRefused({ server: { id, name }, consent, answer }: AwaitedServer) {
  const until = answer?.kind === 'no' ? toIso(answer.until) : undefined;
  return consent.kind === 'refused'
    ? [{ id, name, why: consent.why, isStored: consent.isStored, until }]
    : [];
}

function withoutConsent(awaitedServers: readonly AwaitedServer[]) {
  return awaitedServers.flatMap(({ server, consent }) =>
    consent.kind === 'agreed' ? [] : [{ name: server.name, why: consent.why }],
  );
}

/** How a wait has ended. `agreed` has the remaining servers, which may all be stopped. */
export type WaitResult =
  | { readonly kind: 'over'; readonly agreed: Agreements }
  | { readonly kind: 'gave-up'; readonly obstacle: Reason<ObstacleCode> };
