/** Asks owners by mail whether their servers may be stopped: one mail per owner for all waiting hypervisors, and one reminder. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { nameDevice } from '../../../../openstack/fleet/pinned.ts';
import { expectedEndOf, formatExpectedEnd } from '../../../../openstack/fleet/server-lifetimes.ts';
import type { ConsentRequest } from '../../../../openstack/owners/linked-mail.ts';
import { OWNER_QUESTIONS } from '../../../../openstack/owners/tables.ts';
import type { TargetSettings } from '../../../drain/migrate-settings.ts';
import type { ServerCause } from '../../../names/server-cause.ts';
import {
  findEarliestStop,
  findMailsToSend,
  type OwnerDigest,
} from '../../../notices/consent/consent-mails.ts';
import { loadConsentLookup } from '../../../notices/consent/steps/read-consent.ts';
import { type EntryToMail, listServer } from '../../../notices/mails/steps/entry-to-mail.ts';
import { tryMailingOwners, writeToOwners } from '../../../notices/mails/steps/write-to-owners.ts';
import { unexpiredRefusal } from '../../../notices/owner-notices.ts';
import { describeServerCause } from '../../../obstacles/servers/describe-server-cause.ts';
import type { DrainPolicy } from '../../../obstacles/servers/drain-policy.ts';
import type { OwnerRules, OwnerSettings } from '../../../options/owner-options.ts';
import { OWNER_NOTICES, OWNER_REFUSALS } from '../../../tables/owner-notices.ts';
import { SERVER_LIFETIMES } from '../../../tables/servers.ts';
import {
  readMailHistory,
  readOpenQuestions,
  readOtherQuestions,
  type ServerQuestion,
} from './read-questions.ts';
import { readUnmovableServers } from './unmovable-servers.ts';

export type ConsentSettings = Omit<TargetSettings, 'owners'> &
  OwnerSettings & { readonly waitPollSeconds: number };

export interface ConsentTerms {
  readonly hypervisor: string;
  /** Why the hypervisor needs a reboot. */
  readonly need: string;
  readonly deadline: EpochMs;
  readonly remindAt: EpochMs | null;
  readonly rules: OwnerRules;
}

export type RequestResult = 'asked' | 'nothing' | 'failed';

/**
 * Stores the questions about a hypervisor, and sends its owners all mail that is due, including questions about other
 * hypervisors: see `findMailsToSend`. A failure is noted and stops nothing, because nothing is done to a server without
 * notice.
 */
export async function requestConsent(
  ctx: Context<ConsentSettings>,
  key: string,
  terms: ConsentTerms,
): Promise<RequestResult> {
  if (!ctx.acting) return 'nothing';
  const label = `Notify or remind the owners of servers on ${terms.hypervisor}`;
  const asked = await tryMailingOwners(ctx, () =>
    ctx.step<RequestResult>(key, { effect: 'idempotent', label }, (scope) =>
      storeAndSendQuestions(ctx, scope, terms),
    ),
  );
  if (asked.ok) return asked.value;
  ctx.note({ subject: `owners of ${terms.hypervisor}`, verdict: 'not told', why: asked.error.message });
  return 'failed';
}

async function storeAndSendQuestions(
  ctx: Context<ConsentSettings>,
  scope: StepScope,
  terms: ConsentTerms,
): Promise<RequestResult> {
  const storedQuestions = await scope.table(OWNER_QUESTIONS).all();
  const ownQuestions = await storeOwnQuestions(ctx, scope, { terms, storedQuestions });
  const own = await readOpenQuestions(ctx, scope, ownQuestions);
  const others = await readOtherQuestions(ctx, scope, own);

  const at = scope.now().getTime();
  const { digests, unowned } = findMailsToSend(
    [...own, ...others],
    await readMailHistory(terms.rules, scope),
  );
  await writeToOwners(
    ctx,
    scope,
    digests.flatMap((digest) => toEntries(digest, scope.now().getTime())),
  );
  for (const { server, question } of unowned)
    scope.table(OWNER_NOTICES).set(server.id, { email: null, by: null, at, run: question.run });
  const isAnyNew = ownQuestions.some(({ server }) => storedQuestions.get(server.id)?.run !== ctx.runId);
  return isAnyNew || digests.length + unowned.length > 0 ? 'asked' : 'nothing';
}

/** The questions and reminders of waiting runs that can go out with these news, instead of in a mail of their own. */
export async function findQuestionsToSend(
  ctx: Context<Omit<DrainPolicy, 'owners'>>,
  scope: StepScope,
  news: readonly EntryToMail[],
): Promise<EntryToMail[]> {
  const now = scope.now().getTime();
  const open = await readOtherQuestions(
    ctx,
    scope,
    news.filter(({ isUnsent }) => !isUnsent),
  );
  return findMailsToSend(open, { now, mails: {}, gatherMs: 0 }).digests.flatMap((digest) =>
    toEntries(digest, now),
  );
}

/** Creates missing questions. Owners who have refused and not changed their mind since are not asked. */
async function storeOwnQuestions(
  ctx: Context<ConsentSettings>,
  scope: StepScope,
  {
    terms,
    storedQuestions,
  }: { readonly terms: ConsentTerms; readonly storedQuestions: ReadonlyMap<string, ConsentRequest> },
): Promise<ServerQuestion[]> {
  const unmovable = (await readUnmovableServers(ctx, terms.hypervisor, scope)) ?? [];
  const refusals = Object.fromEntries(await scope.table(OWNER_REFUSALS).all());
  const lifetimes = Object.fromEntries(await scope.table(SERVER_LIFETIMES).all());
  const findConsent = await loadConsentLookup(ctx, scope);
  const ownQuestions: ServerQuestion[] = [];
  for (const { server, cause } of unmovable.filter(({ needsConsent }) => needsConsent)) {
    const { answer } = await findConsent(server, ctx.runId);
    const refusal = unexpiredRefusal(refusals, server.id, scope.now().getTime());
    if (refusal !== undefined && answer?.kind !== 'yes') continue;
    const stored = storedQuestions.get(server.id);
    const outlook = formatExpectedEnd(expectedEndOf(lifetimes, server, scope.now().getTime())) ?? null;
    const isStored = stored?.run === ctx.runId;
    const question = isStored
      ? stored
      : { ...createQuestion(ctx, scope, { ...terms, outlook }), ...describeServerProblem(server, cause) };
    if (!isStored) scope.table(OWNER_QUESTIONS).set(server.id, question);
    ownQuestions.push({ server, question });
  }
  return ownQuestions;
}

/** The part of a question that says what is wrong with the server. */
function describeServerProblem({ id, name, status, locked }: Server, cause: ServerCause) {
  const { label, nextStep, command } = describeServerCause(cause);
  const instead = OWNER_CAN_FIX.has(cause.code) ? { text: nextStep, command: `${command} ${id}` } : undefined;
  return { name, why: label, cause: cause.code, askedIn: { status, locked }, instead };
}

const OWNER_CAN_FIX: ReadonlySet<ServerCause['code']> = new Set([
  'locked',
  'in-error',
  'in-rescue',
  'unconfirmed-resize',
  'moved-while-paused',
  'policy-ask',
]);

function createQuestion(
  { runId }: Context<ConsentSettings>,
  { now }: StepScope,
  { hypervisor, need, deadline, remindAt, rules, outlook }: ConsentTerms & Pick<ConsentRequest, 'outlook'>,
): Omit<ConsentRequest, 'name' | 'why' | 'cause'> {
  return {
    run: runId,
    hypervisor,
    need,
    outlook,
    at: now().getTime(),
    deadline,
    remindAt,
    noticeHours: rules.noticeHours,
  };
}

/** An owner who has already agreed is only notified. */
function toEntries(digest: OwnerDigest, now: EpochMs): EntryToMail[] {
  const from = findEarliestStop(digest, now);
  return [...digest.asked, ...digest.reminded].map((open): EntryToMail => {
    const { run, hypervisor, deadline, need, why, outlook, askedIn, instead } = open.question;
    const isReminder = digest.reminded.includes(open);
    const planned = { server: listServer(open.server), from, status: askedIn?.status ?? 'ACTIVE' };
    const question = {
      deadline,
      hypervisor,
      need,
      why: nameDevice(why),
      outlook: outlook ?? undefined,
      instead,
      isReminder,
    };
    return {
      entry:
        open.answer?.kind === 'yes'
          ? { kind: 'stop', ...planned }
          : { kind: 'question', ...planned, ...question },
      owner: digest.owner,
      work: { kind: 'wait', hypervisor },
      run,
      follows: isReminder ? open.notice : undefined,
    };
  });
}
