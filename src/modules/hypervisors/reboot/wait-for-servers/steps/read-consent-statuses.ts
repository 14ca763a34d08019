/** Reads, for each server that a wait is for, whether its owner was asked and what the answer is. */

import { compareText } from '../../../../../common/text/compare-text.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { OWNER_QUESTIONS } from '../../../../openstack/owners/tables.ts';
import { type Answer, type ConsentStatus, judgeConsent } from '../../../notices/consent/consent.ts';
import { findMailsToSend, mayNeedMail } from '../../../notices/consent/consent-mails.ts';
import { loadConsentLookup } from '../../../notices/consent/steps/read-consent.ts';
import type { TrackedNotice } from '../../../notices/notice-delivery.ts';
import { unexpiredRefusal } from '../../../notices/owner-notices.ts';
import { describeServerCause } from '../../../obstacles/servers/describe-server-cause.ts';
import { type Agreements, isCoveredByConsent } from '../../../obstacles/servers/drain-policy.ts';
import type { OwnerRules } from '../../../options/owner-options.ts';
import { OWNER_REFUSALS } from '../../../tables/owner-notices.ts';
import type { WaitingHypervisor } from '../../../tables/waiting-hypervisors.ts';
import type { CheckWaitSettings } from './check-wait.ts';
import { readMailHistory, readOpenQuestions } from './read-questions.ts';
import type { ConsentSettings } from './request-consent.ts';
import type { UnmovableServer } from './unmovable-servers.ts';

export type ConsentContext = Context<
  ConsentSettings & CheckWaitSettings & { readonly waitDays?: number | undefined }
>;

/** A server that prevents the reboot, and the status of its question. */
export interface AwaitedServer {
  readonly server: Server;
  /** Why it cannot be live-migrated. */
  readonly why: string;
  readonly askedIn?: Agreements[string]['askedIn'];
  readonly notice: TrackedNotice | undefined;
  readonly answer: Answer | undefined;
  readonly consent: ConsentStatus;
}

const CHANGED_SINCE_ASKED = 'its status or its lock has changed since its owner was asked';

const NEEDS_NO_CONSENT = new Set<UnmovableServer['decision']['does']>(['stays', 'live', 'cold']);

export function blocksReboot({ decision }: UnmovableServer): boolean {
  return !NEEDS_NO_CONSENT.has(decision.does);
}

export async function readConsentStatuses(
  ctx: ConsentContext,
  scope: StepScope,
  { unmovable, rules }: { readonly unmovable: readonly UnmovableServer[]; readonly rules: OwnerRules },
): Promise<AwaitedServer[]> {
  const { table, now } = scope;
  const findConsent = await loadConsentLookup(ctx, scope);
  const refusals = Object.fromEntries(await table(OWNER_REFUSALS).all());
  const questions = await table(OWNER_QUESTIONS).all();
  const awaitedServers = unmovable.map(async (unmovableServer): Promise<AwaitedServer> => {
    const { server, cause, needsConsent } = unmovableServer;
    const { notice, answer } = await findConsent(server, ctx.runId);
    const why = describeServerCause(cause).label;
    const question = questions.get(server.id);
    const askedIn = question?.askedIn;
    const hasChangedSinceAsked = question?.run === ctx.runId && !isCoveredByConsent(server, askedIn);
    if (!needsConsent || hasChangedSinceAsked) {
      const whyUnanswerable = hasChangedSinceAsked ? CHANGED_SINCE_ASKED : describeProblem(unmovableServer);
      return {
        server,
        why,
        notice,
        answer: undefined,
        consent: { kind: 'unanswerable', why: whyUnanswerable },
      };
    }
    const refusal = unexpiredRefusal(refusals, server.id, now().getTime());
    const consent = judgeConsent(
      { answer, notice, refusal },
      { now: now().getTime(), noticeHours: rules.noticeHours },
    );
    return { server, why, askedIn, notice, answer, consent };
  });
  return Promise.all(awaitedServers);
}

/** What keeps the server from leaving at this moment, which may be a passing operation. */
function describeProblem({ decision, cause }: UnmovableServer): string {
  return `it ${describeServerCause('cause' in decision ? decision.cause : cause).problem}`;
}

/** Whether its owner gets a question or a notice. */
export function isOwnerAsked({ consent }: AwaitedServer): boolean {
  return consent.kind === 'open' || consent.kind === 'agreed';
}

export function listConsents(
  awaitedServers: readonly AwaitedServer[],
  { noticeHours }: OwnerRules,
): NonNullable<WaitingHypervisor['agreed']> {
  const consents = awaitedServers
    .filter(({ answer }) => answer?.kind === 'yes')
    .map((awaited) => [awaited.server.id, { from: earliestRestartOf(awaited, noticeHours) }] as const);
  return Object.fromEntries(consents.toSorted(([a], [b]) => compareText(a, b)));
}

/** The time that the owner has chosen or the end of the notice period, whichever is later. */
export function earliestRestartOf(
  { answer, notice }: AwaitedServer,
  noticeHours: number,
): EpochMs | undefined {
  const noticeEnds =
    notice?.delivery.kind === 'delivered' ? notice.delivery.at + noticeHours * HOUR_MS : undefined;
  const chosenByOwner = answer?.kind === 'yes' ? answer.from : undefined;
  const times = [chosenByOwner, noticeEnds].filter((time) => time !== undefined);
  return times.length === 0 ? undefined : Math.max(...times);
}

/** Uses the same rules as the actual request. Queries Keystone only for servers whose mail may be due. */
export async function isSomebodyToBeAsked(
  ctx: ConsentContext,
  scope: StepScope,
  {
    awaitedServers,
    rules,
  }: { readonly awaitedServers: readonly AwaitedServer[]; readonly rules: OwnerRules },
): Promise<boolean> {
  const storedQuestions = await scope.table(OWNER_QUESTIONS).all();
  const askable = awaitedServers.filter(isOwnerAsked);
  const withQuestions = askable.map((awaited) => ({
    ...awaited,
    question: storedQuestions.get(awaited.server.id),
  }));
  const isQuestionMissing = withQuestions.some(({ question }) => question?.run !== ctx.runId);
  if (isQuestionMissing) return true;
  const pending = withQuestions.flatMap(({ server, question, notice, answer }) =>
    question !== undefined && mayNeedMail(question, { notice, answer, now: scope.now().getTime() })
      ? [{ server, question }]
      : [],
  );
  if (pending.length === 0) return false;
  const { digests, unowned } = findMailsToSend(
    await readOpenQuestions(ctx, scope, pending),
    await readMailHistory(rules, scope),
  );
  return digests.length + unowned.length > 0;
}
