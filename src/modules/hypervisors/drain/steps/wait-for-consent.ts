/**
 * Waits until every server that cannot be moved has ended, or its owner has agreed to a stop and restart.
 *
 * The wait consists of rounds. Each round sends the mails that are due, and then checks the answers until there is
 * something to send or to store. That ends the round, because a check that goes on waiting writes nothing.
 */

import { formatCount } from '../../../../common/format.ts';
import { compareText } from '../../../../common/text/compare-text.ts';
import { reasonsByName } from '../../../../common/text/reasons-by-name.ts';
import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Note } from '../../../../core/engine/job.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { responsibleOwners } from '../../../openstack/owners/steps/responsible-owners.ts';
import { OWNER_QUESTIONS } from '../../../openstack/owners/tables.ts';
import { consentCommand } from '../../names/consent-command.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, loadReason, type Reason, type StoredReason, storeReason } from '../../names/reason.ts';
import type { OwnerRules } from '../../options/owner-options.ts';
import { describeServerCause } from '../../state/describe-server-cause.ts';
import type { TrackedNotice } from '../../state/notice-delivery.ts';
import { type MaintenanceNotice, OWNER_MAILS, OWNER_REFUSALS } from '../../tables/owner-notices.ts';
import type { KnownWait } from '../../tables/waits.ts';
import {
  type Answer,
  type ConsentStatus,
  findDueMails,
  formatAnswer,
  judgeConsent,
  mayBeDue,
  remindAt,
  termsForAnswer,
} from '../consent.ts';
import { type Agreements, isCovered } from '../drain-policy.ts';
import { describeLateMail, describeMail, nextMailAt, standingRefusal } from '../owner-notices.ts';
import { formatNoticePeriod, waitTermsOf } from '../wait-report.ts';
import { type CheckWaitSettings, whyWaitIsPointless } from './check-wait.ts';
import { type Pinned, pollPinnedServers } from './pinned-servers.ts';
import { readConsent } from './read-consent.ts';
import { asCourtesy, type InTheWay, recordWait, type Term } from './record-wait.ts';
import { recordWaitProgress } from './record-wait-progress.ts';
import {
  type ConsentSettings,
  type ConsentTerms,
  readMailHistory,
  readOpenQuestions,
  requestConsent,
} from './request-consent.ts';

type ConsentContext = Context<ConsentSettings & CheckWaitSettings & { readonly waitDays: number }>;

type Agreed = Agreements[string] & { readonly id: string; readonly name: string; readonly why: string };

type Refused = { readonly id: string; readonly name: string; readonly why: string; readonly until?: string };

/** What ends one round of the wait. Journals store these values. */
type WaitResult =
  /** Every server that is left may be stopped. */
  | { readonly is: 'free'; readonly agreed: readonly Agreed[] }
  /** An owner has to be asked or reminded. */
  | { readonly is: 'untold' }
  /** A server has ended, or an owner has changed their answer. */
  | { readonly is: 'changed' }
  /** Owners have refused. */
  | { readonly is: 'refused'; readonly refused: readonly Refused[] }
  /** The wait is given up, for this reason. */
  | ({ readonly is: 'over' } & StoredReason);

/**
 * Asks the owners, reminds them once, and waits for their answers until the deadline. Servers are not stopped before
 * the notice period is over. If an owner does not agree, the option `otherwise` decides.
 */
export async function waitForConsent(
  ctx: ConsentContext,
  name: string,
  { need, rules, dueAt }: { readonly need: string; readonly rules: OwnerRules; readonly dueAt?: EpochMs },
): Promise<Waited> {
  const since = ctx.now();
  const afterDays = (days: number): Date => new Date(since.getTime() + days * DAY_MS);
  const terms = termsForAnswer(rules, { since: since.getTime(), dueAt });
  const deadline = afterDays(terms.deadlineDays);
  const maxWaitDays = waitTermsOf({ waitDays: ctx.options.waitDays, owners: rules }).days;
  const request: ConsentTerms = {
    hypervisor: name,
    need,
    deadline,
    remindAt: remindAt(deadline.getTime(), terms),
    rules,
  };
  let lastSeen: readonly InTheWay[] = [];
  const onSeen = (servers: readonly InTheWay[]): void => {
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
      ctx.waitUntil<WaitResult>(`answers of the owners on ${name}${suffix}`, wait, (scope) =>
        checkAnswers(ctx, name, {
          scope,
          request,
          mailNotBefore,
          onSeen,
          term: { since, until: afterDays(maxWaitDays) },
        }),
      ),
    );
    if (!waited.ok) return { kind: 'gave-up', obstacle: asReason('step-failed', waited.error.message) };
    if (waited.value.is === 'over') return { kind: 'gave-up', obstacle: loadReason(waited.value) };
    if (waited.value.is === 'free') return noteAgreed(ctx, waited.value.agreed);
    if (waited.value.is === 'refused')
      await rememberRefused(ctx, `remember who refused on ${name}${suffix}`, waited.value.refused);
    wasMailDue = waited.value.is === 'untold';
  }
}

/** Continues the words "waiting for". */
function formatAwaited(name: string, servers: readonly InTheWay[]): string {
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

function noteAgreed(ctx: ConsentContext, agreed: readonly Agreed[]): Waited {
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
        at: now().toISOString(),
        until,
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
  readonly term: Term;
  readonly onSeen: (servers: readonly InTheWay[]) => void;
}

/** A server that prevents the reboot, and the status of its question. */
interface ServerConsent {
  readonly server: Server;
  readonly why: string;
  /** No answer of the owner would allow the restart. */
  readonly isUnanswerable: boolean;
  readonly askedIn?: Agreed['askedIn'];
  readonly notice: TrackedNotice | undefined;
  readonly answer: Answer | undefined;
  readonly consent: ConsentStatus;
}

/** Returns undefined while the wait goes on and there is nothing to store or to send. */
async function checkAnswers(
  ctx: ConsentContext,
  name: string,
  { scope, request, mailNotBefore, term, onSeen }: ConsentCheckContext,
): Promise<WaitResult | undefined> {
  const { rules } = request;
  const reasonToGiveUp = await whyWaitIsPointless(ctx, name, scope);
  if (reasonToGiveUp !== undefined) return { is: 'over', ...storeReason(reasonToGiveUp) };
  const pinned = await pollPinnedServers(ctx, name, scope);
  const isCellDown = pinned === undefined;
  if (isCellDown) return undefined;
  const blockers = await readConsentStatuses(ctx, scope, { pinned: pinned.filter(isInTheWay), rules });

  const remaining = blockers.map(({ server }) => server);
  const hasChanged = await recordWaitProgress(ctx, scope, {
    name,
    remaining,
    agreed: listConsents(blockers, rules),
  });
  const haveAllAgreed = blockers.every(({ consent }) => consent.is === 'agreed');
  if (haveAllAgreed) return { is: 'free', agreed: blockers.flatMap(asAgreed) };
  // New refusals are stored first. The next round then decides whether they end the wait.
  const refused = blockers.flatMap(asRefused);
  const newRefusals = refused.filter((refusal) => refusal.fresh);
  if (newRefusals.length > 0)
    return { is: 'refused', refused: newRefusals.map(({ fresh: _fresh, ...refusal }) => refusal) };
  if (refused.length > 0 && rules.otherwise !== 'wait')
    return {
      is: 'over',
      why: reasonsByName((names) => `${names} must not be stopped`, refused),
    };
  if (scope.now() >= term.until) {
    const why = reasonsByName(
      (names) => `the wait ended with ${names} still running and no consent to a restart`,
      withoutConsent(blockers),
    );
    return { is: 'over', why, code: 'waited-in-vain' };
  }
  if (scope.now() >= mailNotBefore && (await isSomebodyToBeAsked(ctx, scope, { blockers, rules })))
    return { is: 'untold' };
  if (hasChanged) return { is: 'changed' };
  await asCourtesy(scope, async () => {
    const delayedMails = await readDelayedMails(ctx, scope, blockers);
    const servers = blockers.map((blocker) =>
      asInTheWay(blocker, rules, delayedMails.get(blocker.server.id)?.why),
    );
    onSeen(servers);
    await recordWait(ctx, scope, { name, ...term, servers });
    noteServers(ctx, blockers, delayedMails);
  });
  return undefined;
}

const CHANGED_SINCE_ASKED = 'its status or its lock has changed since its owner was asked';

const NEEDS_NO_CONSENT = new Set<Pinned['decision']['does']>(['stays', 'live', 'cold']);

function isInTheWay({ decision }: Pinned): boolean {
  return !NEEDS_NO_CONSENT.has(decision.does);
}

async function readConsentStatuses(
  ctx: ConsentContext,
  scope: StepScope,
  { pinned, rules }: { readonly pinned: readonly Pinned[]; readonly rules: OwnerRules },
): Promise<ServerConsent[]> {
  const { table, now } = scope;
  const findConsent = await readConsent(ctx, scope);
  const refusals = Object.fromEntries(await table(OWNER_REFUSALS).all());
  const questions = await table(OWNER_QUESTIONS).all();
  const blockers = pinned.map(async ({ server, decision, cause, isAskable }): Promise<ServerConsent> => {
    const { notice, answer } = await findConsent(server, ctx.runId);
    const why = describeServerCause(cause).label;
    const question = questions.get(server.id);
    const askedIn = question?.askedIn;
    const hasChangedSinceAsked = question?.run === ctx.runId && !isCovered(server, askedIn);
    if (!isAskable || hasChangedSinceAsked) {
      const { problem } = describeServerCause('cause' in decision ? decision.cause : cause);
      const consent = {
        is: 'open',
        why: hasChangedSinceAsked ? CHANGED_SINCE_ASKED : `it ${problem}`,
      } as const;
      return { server, why, isUnanswerable: true, notice, answer: undefined, consent };
    }
    const refusal = standingRefusal(refusals, server.id, now().getTime());
    const consent = judgeConsent(
      { answer, notice, refusal },
      { now: now().getTime(), noticeHours: rules.noticeHours },
    );
    return { server, why, isUnanswerable: false, askedIn, notice, answer, consent };
  });
  return Promise.all(blockers);
}

function listConsents(
  blockers: readonly ServerConsent[],
  { noticeHours }: OwnerRules,
): NonNullable<KnownWait['agreed']> {
  const consents = blockers
    .filter(({ answer }) => answer?.is === 'yes')
    .map((blocker) => [blocker.server.id, { from: restartFrom(blocker, noticeHours) }] as const);
  return Object.fromEntries(consents.toSorted(([a], [b]) => compareText(a, b)));
}

/** The time that the owner has chosen or the end of the notice period, whichever is later. */
function restartFrom({ answer, notice }: ServerConsent, noticeHours: number): string | undefined {
  const noticeEnds =
    notice?.delivery.kind === 'delivered' ? toIso(notice.delivery.at + noticeHours * HOUR_MS) : undefined;
  return [answer?.is === 'yes' ? answer.from : undefined, noticeEnds]
    .filter((time) => time !== undefined)
    .toSorted(compareText)
    .at(-1);
}

function asAgreed({ server: { id, name }, consent, askedIn }: ServerConsent): Agreed[] {
  if (consent.is !== 'agreed') return [];
  return [{ id, name, by: consent.answer.by, why: consent.answer.why, askedIn }];
}

function asRefused({ server: { id, name }, consent, answer }: ServerConsent) {
  const until = answer?.is === 'no' ? answer.until : undefined;
  return consent.is === 'refused' ? [{ id, name, why: consent.why, fresh: consent.fresh, until }] : [];
}

function withoutConsent(blockers: readonly ServerConsent[]) {
  return blockers.flatMap(({ server, consent }) =>
    consent.is === 'agreed' ? [] : [{ name: server.name, why: consent.why }],
  );
}

/** Uses the same rules as the actual request. Queries Keystone only for servers whose mail may be due. */
async function isSomebodyToBeAsked(
  ctx: ConsentContext,
  scope: StepScope,
  { blockers, rules }: { readonly blockers: readonly ServerConsent[]; readonly rules: OwnerRules },
): Promise<boolean> {
  const storedQuestions = await scope.table(OWNER_QUESTIONS).all();
  const askable = blockers.filter(
    ({ isUnanswerable, consent }) => !isUnanswerable && consent.is !== 'refused',
  );
  const withQuestions = askable.map((blocker) => ({
    ...blocker,
    question: storedQuestions.get(blocker.server.id),
  }));
  const isQuestionMissing = withQuestions.some(({ question }) => question?.run !== ctx.runId);
  if (isQuestionMissing) return true;
  const pending = withQuestions.flatMap(({ server, question, notice, answer }) =>
    question !== undefined && mayBeDue(question, { notice, answer, now: scope.now().getTime() })
      ? [{ server, question }]
      : [],
  );
  if (pending.length === 0) return false;
  const { digests, unowned } = findDueMails(
    await readOpenQuestions(ctx, scope, pending),
    await readMailHistory(rules, scope),
  );
  return digests.length + unowned.length > 0;
}

/** Describes the server for the note about the wait. `whyLater` says why its owner cannot get another mail yet. */
function asInTheWay(
  blocker: ServerConsent,
  { noticeHours, gatherMinutes }: OwnerRules,
  whyLater: string | undefined,
): InTheWay {
  const { server, why, isUnanswerable, notice, answer, consent } = blocker;
  const asked =
    isUnanswerable && consent.is === 'open' ? consent.why : formatAnswer(consent, { answer, notice });
  const isGathering = awaitsNotice(blocker) && gatherMinutes > 0;
  const gathering = `Nightshift collects questions for ${formatCount(gatherMinutes, 'minute')} before it sends them`;
  // The time of the restart is unknown until the owner has been notified.
  const isNotified = notice?.delivery.kind === 'delivered' || notice?.delivery.kind === 'no-owner';
  const restartAt = isNotified ? (restartFrom(blocker, noticeHours) ?? notice.at) : undefined;
  return {
    server,
    why,
    notice,
    asked,
    isOpen: !isUnanswerable && consent.is === 'open' && answer === undefined,
    agreed: answer?.is === 'yes' ? { from: restartAt } : undefined,
    delay: whyLater ?? (isGathering ? gathering : undefined),
  };
}

function awaitsNotice({ isUnanswerable, notice, consent }: ServerConsent): boolean {
  return !isUnanswerable && !notice && consent.is === 'open';
}

/** Notes on the servers whose owners have to wait for their next mail, by server id. */
type DelayedMails = ReadonlyMap<string, ReturnType<typeof describeLateMail>>;

async function readDelayedMails(
  ctx: ConsentContext,
  scope: StepScope,
  blockers: readonly ServerConsent[],
): Promise<DelayedMails> {
  const untold = blockers.filter(awaitsNotice).map(({ server }) => server);
  if (untold.length === 0) return new Map();
  const owners = await responsibleOwners(ctx, scope, untold);
  const mails = await scope.table(OWNER_MAILS).all();
  return new Map(
    untold.flatMap(({ id }) => {
      const email = owners[id]?.email;
      if (email === undefined) return [];
      const next = nextMailAt(mails.get(mailKey(email)), scope.now().getTime());
      return next === undefined ? [] : [[id, describeLateMail(email, toIso(next))] as const];
    }),
  );
}

/** Notes for each server whether its owner was notified, will be later, or is unknown. */
function noteServers(
  ctx: ConsentContext,
  blockers: readonly ServerConsent[],
  delayedMails: DelayedMails,
): void {
  for (const { server, notice, isUnanswerable, consent } of blockers) {
    if (isUnanswerable || consent.is === 'refused') continue;
    const note =
      notice === undefined
        ? delayedMails.get(server.id)
        : formatAsked(notice, consentCommand(ctx.runId, server));
    if (note !== undefined) ctx.note({ subject: `server ${server.name}`, ...note });
  }
}

function formatAsked(notice: MaintenanceNotice, command: string): Omit<Note, 'subject'> {
  const note = { ...describeMail(notice.email), since: notice.at };
  const howToAgree = `. To agree to a restart on behalf of the owner: ${command}`;
  const asked = notice.hadAgreed
    ? ', who had already agreed to a restart'
    : ', and asked for consent to a restart';
  return { ...note, why: note.why + (notice.email === null ? howToAgree : asked) };
}

/** How a wait has ended. `agreed` has the remaining servers, which may all be stopped. */
export type Waited =
  | { readonly kind: 'over'; readonly agreed: Agreements }
  | { readonly kind: 'gave-up'; readonly obstacle: Reason<ObstacleCode> };
