/** Reads, for each server that a wait is for, whether its owner was asked and what the answer is. */

import { compareText } from '../../../../../common/text/compare-text.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { OWNER_QUESTIONS } from '../../../../openstack/owners/tables.ts';
import type { ServerCause } from '../../../names/server-cause.ts';
import { type Answer, type ConsentStatus, judgeConsent } from '../../../notices/consent/consent.ts';
import { findMailsToSend, mayNeedMail } from '../../../notices/consent/consent-mails.ts';
import { loadConsentLookup } from '../../../notices/consent/steps/read-consent.ts';
import type { TrackedNotice } from '../../../notices/notice-delivery.ts';
import { unexpiredRefusal } from '../../../notices/owner-notices.ts';
import { describeServerCause } from '../../../obstacles/servers/describe-server-cause.ts';
import { isCoveredByConsent } from '../../../obstacles/servers/drain-policy.ts';
import { OWNER_REFUSALS } from '../../../tables/owner-notices.ts';
import type { WaitingHypervisor } from '../../../tables/waiting-hypervisors.ts';
import type { Wait, WaitScope } from '../wait-terms.ts';
import { readMailHistory, readOpenQuestions } from './read-questions.ts';
import type { UnmovableServer } from './unmovable-servers.ts';

/** A server that prevents the reboot, and the status of its question. */
export interface AwaitedServer {
  readonly server: Server;
  /** Why it cannot be live-migrated. */
  readonly cause: ServerCause;
  /** It is worth waiting for even if its owner is not asked. */
  readonly mayEnd: boolean;
  readonly notice: TrackedNotice | undefined;
  readonly answer: Answer | undefined;
  readonly consent: ConsentStatus;
}

const CHANGED_SINCE_ASKED = 'its status or its lock has changed since its owner was asked';

const NEEDS_NO_CONSENT = new Set<UnmovableServer['decision']['does']>(['stays', 'live', 'cold']);

/** If owners are not asked, only the servers that block the drain count, and none has a consent. */
export async function readConsentStatuses(
  { site, row: { run }, asking }: Wait,
  scope: WaitScope,
  unmovable: readonly UnmovableServer[],
): Promise<AwaitedServer[]> {
  const { table, now } = scope;
  const findConsent = await loadConsentLookup(site, scope);
  const refusals = Object.fromEntries(await table(OWNER_REFUSALS).all());
  const questions = await table(OWNER_QUESTIONS).all();
  const inTheWay = unmovable.filter(({ decision: { does } }) =>
    does === 'stop' ? asking : !NEEDS_NO_CONSENT.has(does),
  );
  const awaitedServers = inTheWay.map(async (unmovableServer): Promise<AwaitedServer> => {
    const { server, cause, decision, needsConsent } = unmovableServer;
    const { notice, answer } = await findConsent(server, run);
    const known = { server, cause, notice, mayEnd: needsConsent || decision.does === 'waits' };
    const question = questions.get(server.id);
    const hasChangedSinceAsked = question?.run === run && !isCoveredByConsent(server, question.askedIn);
    if (asking === undefined || !needsConsent || hasChangedSinceAsked) {
      const why = hasChangedSinceAsked ? CHANGED_SINCE_ASKED : describeProblem(unmovableServer);
      return { ...known, answer: undefined, consent: { kind: 'unanswerable', why } };
    }
    const refusal = unexpiredRefusal(refusals, server.id, now().getTime());
    const terms = { now: now().getTime(), noticeHours: asking.noticeHours };
    return { ...known, answer, consent: judgeConsent({ answer, notice, refusal }, terms) };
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
  noticeHours: number,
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
  { site, row, asking }: Wait,
  scope: WaitScope,
  awaitedServers: readonly AwaitedServer[],
): Promise<boolean> {
  if (asking === undefined) return false;
  const storedQuestions = await scope.table(OWNER_QUESTIONS).all();
  const askable = awaitedServers.filter(isOwnerAsked);
  const withQuestions = askable.map((awaited) => ({
    ...awaited,
    question: storedQuestions.get(awaited.server.id),
  }));
  const isQuestionMissing = withQuestions.some(({ question }) => question?.run !== row.run);
  if (isQuestionMissing) return true;
  const pending = withQuestions.flatMap(({ server, question, notice, answer }) =>
    question !== undefined && mayNeedMail(question, { notice, answer, now: scope.now().getTime() })
      ? [{ server, question }]
      : [],
  );
  if (pending.length === 0) return false;
  const { digests, unowned } = findMailsToSend(
    await readOpenQuestions(site, scope, pending),
    await readMailHistory(asking, scope),
  );
  return digests.length + unowned.length > 0;
}
