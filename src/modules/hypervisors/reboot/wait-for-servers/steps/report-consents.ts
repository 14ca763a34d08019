/** Shows operators the state of a wait for owners, in the notes of its run. */

import { formatCount } from '../../../../../common/format.ts';
import { toIso } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { Note } from '../../../../../core/engine/job.ts';
import { mailKey } from '../../../../openstack/fleet/owners.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { formatAnswer } from '../../../notices/consent/consent.ts';
import { consentCommand } from '../../../notices/consent/consent-command.ts';
import { describeLateMail, describeMail, nextMailAt } from '../../../notices/owner-notices.ts';
import type { OwnerRules } from '../../../options/owner-options.ts';
import { OWNER_MAILS, type ServerNotice } from '../../../tables/owner-notices.ts';
import { noteAwaitedServers, type WaitNoteEntry, type WaitPeriod } from './note-awaited-servers.ts';
import {
  type AwaitedServer,
  type ConsentContext,
  earliestRestartOf,
  isOwnerAsked,
} from './read-consent-statuses.ts';

interface OpenWait {
  readonly name: string;
  readonly period: WaitPeriod;
  readonly rules: OwnerRules;
  readonly awaitedServers: readonly AwaitedServer[];
  /** Receives the entries of the note, from which the run says what it is waiting for. */
  readonly onStatus: (servers: readonly WaitNoteEntry[]) => void;
}

/** Publishes the state of the wait and of each question. */
export async function reportConsents(
  ctx: ConsentContext,
  scope: StepScope,
  { name, period, rules, awaitedServers, onStatus }: OpenWait,
): Promise<void> {
  const delayedMails = await readDelayedMails(ctx, scope, awaitedServers);
  const servers = awaitedServers.map((awaited) =>
    toWaitNoteEntry(awaited, rules, delayedMails.get(awaited.server.id)?.why),
  );

  onStatus(servers);
  await noteAwaitedServers(ctx, scope, { name, ...period, servers });
  noteServers(ctx, awaitedServers, delayedMails);
}

/** Describes the server for the note about the wait. `whyMailIsDelayed` says why its owner cannot get another mail yet. */
function toWaitNoteEntry(
  awaited: AwaitedServer,
  { noticeHours, gatherMinutes }: OwnerRules,
  whyMailIsDelayed: string | undefined,
): WaitNoteEntry {
  const { server, why, notice, answer, consent } = awaited;
  const isCollectingQuestions = awaitsNotice(awaited) && gatherMinutes > 0;
  const whyCollecting = `Nightshift collects questions for ${formatCount(gatherMinutes, 'minute')} before it sends them`;
  // The time of the restart is unknown until the owner has been notified.
  const isNotified = notice?.delivery.kind === 'delivered' || notice?.delivery.kind === 'no-owner';
  const restartAt = isNotified ? toIso(earliestRestartOf(awaited, noticeHours) ?? notice.at) : undefined;
  return {
    server,
    why,
    notice,
    answer: formatAnswer(consent, { answer, notice }),
    needsAnswer: consent.kind === 'open' && answer === undefined,
    agreed: answer?.kind === 'yes' ? { from: restartAt } : undefined,
    whyNoticeIsDelayed: whyMailIsDelayed ?? (isCollectingQuestions ? whyCollecting : undefined),
  };
}

function awaitsNotice({ notice, consent }: AwaitedServer): boolean {
  return notice === undefined && consent.kind === 'open';
}

/** Notes on the servers whose owners have to wait for their next mail, by server id. */
type DelayedMails = ReadonlyMap<string, ReturnType<typeof describeLateMail>>;

async function readDelayedMails(
  ctx: ConsentContext,
  scope: StepScope,
  awaitedServers: readonly AwaitedServer[],
): Promise<DelayedMails> {
  const unnotified = awaitedServers.filter(awaitsNotice).map(({ server }) => server);
  if (unnotified.length === 0) return new Map();
  const owners = await responsibleOwners(ctx, scope, unnotified);
  const mails = await scope.table(OWNER_MAILS).all();
  return new Map(
    unnotified.flatMap(({ id }) => {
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
  awaitedServers: readonly AwaitedServer[],
  delayedMails: DelayedMails,
): void {
  for (const { server, notice } of awaitedServers.filter(isOwnerAsked)) {
    const note =
      notice === undefined
        ? delayedMails.get(server.id)
        : describeNotice(ctx, notice, consentCommand(ctx.runId, server));
    if (note !== undefined) ctx.note({ subject: `server ${server.name}`, ...note });
  }
}

function describeNotice(ctx: ConsentContext, notice: ServerNotice, command: string): Omit<Note, 'subject'> {
  const note = { ...describeMail(notice.email, ctx), since: toIso(notice.at) };
  if (notice.email !== null && ctx.lacksMail) return note;
  const howToAgree = `. To agree to a restart on behalf of the owner: ${command}`;
  const asked = notice.hadAgreed
    ? ', who had already agreed to a restart'
    : ', and asked for consent to a restart';
  return { ...note, why: note.why + (notice.email === null ? howToAgree : asked) };
}
