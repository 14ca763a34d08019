/** Asks owners by mail whether their servers may be stopped: one mail per owner for all waiting hypervisors, and one reminder. */

import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { nameDevice } from '../../../../openstack/fleet/pinned.ts';
import { expectedEndOf, formatExpectedEnd } from '../../../../openstack/fleet/server-lifetimes.ts';
import { OWNER_QUESTIONS } from '../../../../openstack/owners/tables.ts';
import type { ServerCause } from '../../../names/server-cause.ts';
import {
  findEarliestStop,
  findMailsToSend,
  type OwnerDigest,
  remindAt,
  termsForAnswer,
} from '../../../notices/consent/consent-mails.ts';
import { loadConsentLookup } from '../../../notices/consent/steps/read-consent.ts';
import { type EntryToMail, listServer } from '../../../notices/mails/steps/entry-to-mail.ts';
import { tryMailingOwners, writeToOwners } from '../../../notices/mails/steps/write-to-owners.ts';
import { unexpiredRefusal } from '../../../notices/owner-notices.ts';
import { describeServerCause } from '../../../obstacles/servers/describe-server-cause.ts';
import type { DrainPolicy } from '../../../obstacles/servers/drain-policy.ts';
import type { OwnerRules } from '../../../options/owner-options.ts';
import { OWNER_NOTICES, OWNER_REFUSALS } from '../../../tables/owner-notices.ts';
import { SERVER_LIFETIMES } from '../../../tables/servers.ts';
import type { Wait } from '../wait-terms.ts';
import {
  readMailHistory,
  readOpenQuestions,
  readOtherQuestions,
  type ServerQuestion,
} from './read-questions.ts';
import { readUnmovableServers } from './unmovable-servers.ts';

/**
 * Stores the questions about a hypervisor, and sends its owners all mail that is due, including questions about other
 * hypervisors: see `findMailsToSend`. A failure is noted and stops nothing, because nothing is done to a server without
 * notice.
 */
export async function requestConsent(ctx: Context<unknown>, wait: Wait): Promise<void> {
  const { name, asking } = wait;
  if (asking === undefined) return;
  const options = {
    effect: 'idempotent',
    label: `Notify or remind the owners of servers on ${name}`,
  } as const;
  const asked = await tryMailingOwners(ctx, () =>
    ctx.step(`tell the owners on ${name}`, options, (scope) =>
      storeAndSendQuestions(ctx, scope, wait, asking),
    ),
  );
  if (!asked.ok) ctx.note({ subject: `owners of ${name}`, verdict: 'not told', why: asked.error.message });
}

async function storeAndSendQuestions(
  ctx: Context<unknown>,
  scope: StepScope,
  wait: Wait,
  rules: OwnerRules,
): Promise<void> {
  const own = await readOpenQuestions(ctx, scope, await storeOwnQuestions(wait, scope, rules));
  const others = await readOtherQuestions(wait.site, scope, own, wait.name);

  const at = scope.now().getTime();
  const { digests, unowned } = findMailsToSend([...own, ...others], await readMailHistory(rules, scope));
  await writeToOwners(
    ctx,
    scope,
    digests.flatMap((digest) => toEntries(digest, scope.now().getTime())),
  );
  for (const { server, question } of unowned)
    scope.table(OWNER_NOTICES).set(server.id, { email: null, by: null, at, run: question.run });
}

/** The questions and reminders of waiting hypervisors that can go out with these news, instead of in a mail of their own. */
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
async function storeOwnQuestions(wait: Wait, scope: StepScope, rules: OwnerRules): Promise<ServerQuestion[]> {
  const { site: ctx, row } = wait;
  const unmovable = (await readUnmovableServers(wait, scope)) ?? [];
  const refusals = Object.fromEntries(await scope.table(OWNER_REFUSALS).all());
  const lifetimes = Object.fromEntries(await scope.table(SERVER_LIFETIMES).all());
  const findConsent = await loadConsentLookup(ctx, scope);
  const ownQuestions: ServerQuestion[] = [];
  for (const { server, cause } of unmovable.filter(({ needsConsent }) => needsConsent)) {
    const { answer } = await findConsent(server, row.run);
    const refusal = unexpiredRefusal(refusals, server.id, scope.now().getTime());
    if (refusal !== undefined && answer?.kind !== 'yes') continue;
    const stored = await scope.table(OWNER_QUESTIONS).get(server.id);
    const outlook = formatExpectedEnd(expectedEndOf(lifetimes, server, scope.now().getTime())) ?? null;
    const isStored = stored?.run === row.run;
    const question = isStored
      ? stored
      : {
          ...createQuestion(wait, rules, scope.now().getTime()),
          outlook,
          ...describeServerProblem(server, cause),
        };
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

function createQuestion({ name: hypervisor, row }: Wait, rules: OwnerRules, at: EpochMs) {
  const terms = termsForAnswer(rules, row);
  const deadline = Math.floor(row.since + terms.deadlineDays * DAY_MS);
  const { run, need } = row;
  return {
    run,
    hypervisor,
    need,
    at,
    deadline,
    remindAt: remindAt(deadline, terms),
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
