/** One check of the owners' answers, while a run waits for their consent to a restart. For use inside a step. */
import { reasonsByName } from '../../../../../common/text/reasons-by-name.ts';
import { type EpochMs, toIso } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { type StoredReason, storeReason } from '../../../names/reason.ts';
import type { Agreements } from '../../../obstacles/servers/drain-policy.ts';
import type { OwnerRules } from '../../../options/owner-options.ts';
import { whyWaitIsPointless } from './check-wait.ts';
import { ignoringFailure, type WaitNoteEntry, type WaitPeriod } from './note-awaited-servers.ts';
import {
  type AwaitedServer,
  blocksReboot,
  type ConsentContext,
  isSomebodyToBeAsked,
  listConsents,
  readConsentStatuses,
} from './read-consent-statuses.ts';
import { recordWaitProgress } from './record-wait-progress.ts';
import { reportConsents } from './report-consents.ts';
import type { ConsentTerms } from './request-consent.ts';
import { pollUnmovableServers } from './unmovable-servers.ts';

export type Agreed = Agreements[string] & {
  readonly id: string;
  readonly name: string;
  readonly why: string;
};

export type Refused = {
  readonly id: string;
  readonly name: string;
  readonly why: string;
  readonly until?: string;
};

/** What ends a step that checks the answers. Journals store the values, so only the names may change. */
export const CheckEnd = {
  allAgreed: 'free',
  mailIsDue: 'untold',
  serversOrAnswersChanged: 'changed',
  ownersRefused: 'refused',
  givenUp: 'over',
} as const;

export type CheckResult =
  | { readonly is: typeof CheckEnd.allAgreed; readonly agreed: readonly Agreed[] }
  | { readonly is: typeof CheckEnd.mailIsDue | typeof CheckEnd.serversOrAnswersChanged }
  | { readonly is: typeof CheckEnd.ownersRefused; readonly refused: readonly Refused[] }
  | ({ readonly is: typeof CheckEnd.givenUp } & StoredReason);

interface ConsentCheckContext {
  readonly scope: StepScope;
  readonly request: ConsentTerms;
  readonly mailNotBefore: EpochMs;
  readonly period: WaitPeriod;
  readonly onStatus: (servers: readonly WaitNoteEntry[]) => void;
}

/** Returns undefined while the wait goes on and there is nothing to store or to send. */
export async function checkAnswers(
  ctx: ConsentContext,
  name: string,
  { scope, request, mailNotBefore, period, onStatus }: ConsentCheckContext,
): Promise<CheckResult | undefined> {
  const { rules } = request;
  const reasonToGiveUp = await whyWaitIsPointless(ctx, name, scope);
  if (reasonToGiveUp !== undefined) return { is: CheckEnd.givenUp, ...storeReason(reasonToGiveUp) };
  const unmovable = await pollUnmovableServers(ctx, name, scope);
  const isCellDown = unmovable === undefined;
  if (isCellDown) return undefined;
  const awaitedServers = await readConsentStatuses(ctx, scope, {
    unmovable: unmovable.filter(blocksReboot),
    rules,
  });

  const remaining = awaitedServers.map(({ server }) => server);
  const hasChanged = await recordWaitProgress(ctx, scope, {
    name,
    remaining,
    agreed: listConsents(awaitedServers, rules),
  });
  const haveAllAgreed = awaitedServers.every(({ consent }) => consent.kind === 'agreed');
  const report = () =>
    ignoringFailure(scope, () =>
      reportConsents(ctx, scope, { name, period, rules, awaitedServers, onStatus }),
    );
  // The note outlasts the wait, until the reboot.
  if (haveAllAgreed && awaitedServers.length > 0) await report();
  if (haveAllAgreed) return { is: CheckEnd.allAgreed, agreed: awaitedServers.flatMap(asAgreed) };
  const ended =
    judgeRefusals(awaitedServers, rules) ??
    (scope.now() >= period.until ? giveUp(awaitedServers) : undefined);
  if (ended !== undefined) return ended;
  if (
    scope.now().getTime() >= mailNotBefore &&
    (await isSomebodyToBeAsked(ctx, scope, { awaitedServers, rules }))
  )
    return { is: CheckEnd.mailIsDue };
  if (hasChanged) return { is: CheckEnd.serversOrAnswersChanged };
  await report();
  return undefined;
}

/** New refusals are stored first. The next step then decides whether they end the wait. */
function judgeRefusals(
  awaitedServers: readonly AwaitedServer[],
  { otherwise }: OwnerRules,
): CheckResult | undefined {
  const refused = awaitedServers.flatMap(asRefused);
  const newRefusals = refused
    .filter(({ isStored }) => !isStored)
    .map(({ isStored: _isStored, ...refusal }) => refusal);
  if (newRefusals.length > 0) return { is: CheckEnd.ownersRefused, refused: newRefusals };
  if (refused.length === 0 || otherwise === 'wait') return undefined;
  return { is: CheckEnd.givenUp, why: reasonsByName((names) => `${names} must not be stopped`, refused) };
}

function giveUp(awaitedServers: readonly AwaitedServer[]): CheckResult {
  const why = reasonsByName(
    (names) => `the wait ended with ${names} still running and no consent to a restart`,
    withoutConsent(awaitedServers),
  );
  return { is: CheckEnd.givenUp, why, code: 'waited-in-vain' };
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
