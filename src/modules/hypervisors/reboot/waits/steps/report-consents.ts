/** Shows operators what a hypervisor is waiting for, server by server, in the notes that `nightshift why` reads. */

import { formatCount } from '../../../../../common/format.ts';
import { toIso } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Note } from '../../../../../core/engine/job.ts';
import { mailKey } from '../../../../openstack/fleet/owners.ts';
import { expectedLifetimeOf } from '../../../../openstack/fleet/server-lifetimes.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import { formatAnswer } from '../../../notices/consent/consent.ts';
import { consentCommand } from '../../../notices/consent/consent-command.ts';
import { describeLateMail, describeMail, nextMailAt } from '../../../notices/owner-notices.ts';
import { describeServerCause } from '../../../obstacles/servers/describe-server-cause.ts';
import type { OwnerRules } from '../../../options/owner-options.ts';
import { OWNER_MAILS, type ServerNotice } from '../../../tables/owner-notices.ts';
import { SERVER_LIFETIMES } from '../../../tables/servers.ts';
import { describeWait, type WaitNoteRow } from '../wait-report.ts';
import type { Wait } from '../wait-terms.ts';
import { type AwaitedServer, earliestRestartOf, isOwnerAsked } from './read-consent-statuses.ts';

/** Publishes the state of the wait and of each question. */
export async function reportWait(
  ctx: Context<unknown>,
  scope: StepScope,
  { name, row, asking }: Wait,
  awaitedServers: readonly AwaitedServer[],
): Promise<void> {
  const delayedMails = await readDelayedMails(ctx, scope, awaitedServers);
  const lifetimes = Object.fromEntries(await scope.table(SERVER_LIFETIMES).all());
  const projects = await ctx.cloud.projectNames(awaitedServers.map(({ server }) => server.projectId));
  const unnotified = awaitedServers.flatMap(({ server, notice }) => (notice === undefined ? server : []));
  const owners = await responsibleOwners(ctx, scope, unnotified);
  const servers = awaitedServers.map((awaited): WaitNoteRow => {
    const { server, cause, notice } = awaited;
    return {
      server,
      why: describeServerCause(cause).label,
      project: projects[server.projectId],
      owner: notice === undefined ? owners[server.id]?.email : (notice.email ?? undefined),
      notifiedAt: notice?.delivery.kind === 'delivered' ? toIso(notice.delivery.at) : undefined,
      lifetime: expectedLifetimeOf(lifetimes, server),
      answer: undefined,
      needsAnswer: false,
      ...(asking && describeQuestion(awaited, asking, delayedMails.get(server.id)?.why)),
    };
  });
  ctx.note({ subject: `hypervisor ${name}`, verdict: 'waits', ...describeWait({ ...row, servers }) });
  noteServers(ctx, row.run, awaitedServers, delayedMails);
}

/** `whyMailIsDelayed` says why the owner cannot get another mail yet. */
function describeQuestion(
  awaited: AwaitedServer,
  { noticeHours, gatherMinutes }: OwnerRules,
  whyMailIsDelayed: string | undefined,
): Partial<WaitNoteRow> {
  const { notice, answer, consent } = awaited;
  const isCollectingQuestions = awaitsNotice(awaited) && gatherMinutes > 0;
  const whyCollecting = `Nightshift collects questions for ${formatCount(gatherMinutes, 'minute')} before it sends them`;
  // The time of the restart is unknown until the owner has been notified.
  const isNotified = notice?.delivery.kind === 'delivered' || notice?.delivery.kind === 'no-owner';
  const restartAt = isNotified ? toIso(earliestRestartOf(awaited, noticeHours) ?? notice.at) : undefined;
  return {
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
  ctx: Context<unknown>,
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
  ctx: Context<unknown>,
  run: string,
  awaitedServers: readonly AwaitedServer[],
  delayedMails: DelayedMails,
): void {
  for (const { server, notice } of awaitedServers.filter(isOwnerAsked)) {
    const note =
      notice === undefined
        ? delayedMails.get(server.id)
        : describeNotice(ctx, notice, consentCommand(run, server));
    if (note !== undefined) ctx.note({ subject: `server ${server.name}`, ...note });
  }
}

function describeNotice(ctx: Context<unknown>, notice: ServerNotice, command: string): Omit<Note, 'subject'> {
  const note = { ...describeMail(notice.email, ctx), since: toIso(notice.at) };
  if (notice.email !== null && ctx.lacksMail) return note;
  const howToAgree = `. To agree to a restart on behalf of the owner: ${command}`;
  const asked = notice.hadAgreed
    ? ', who had already agreed to a restart'
    : ', and asked for consent to a restart';
  return { ...note, why: note.why + (notice.email === null ? howToAgree : asked) };
}
