/** Validation of the form behind a reply link. Only servers of the link's own mail can be answered. */

import { formatDay, formatInstant } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { type LocalNow, parseDeadline } from '../../../common/time/parse-deadline.ts';
import type { AskedServer, LinkedMail, MailQuestion } from './linked-mail.ts';
import { ANSWERS, isFrom, newestFirst, type OwnerAnswer, type OwnerReply, replyId } from './replies.ts';

export const MAX_DAYS_AHEAD = 90;
/** A browser offers the current minute, and filling in the rest of the form takes a while. */
const JUST_NOW_MS = 15 * 60_000;
export const MAX_COMMENT_LENGTH = 500;

export type QuestionMail = LinkedMail & { readonly id: string; readonly question: MailQuestion };

/** A server of a mail, with the id that a reply about it gets. */
export interface ReplySlot {
  readonly id: string;
  readonly server: AskedServer;
  /** Given by the link of this mail or of a later one, unless it still decides the date of an announced restart. */
  readonly reply: OwnerReply | undefined;
  /** For a restart: see `OpenRestart`. */
  readonly nights?: readonly EpochMs[] | undefined;
}

/** The fields as a browser sends them. */
export interface ReplyForm {
  /** Ids of slots, or `all`. */
  readonly servers: readonly string[];
  readonly answer: string;
  readonly until: string;
  readonly from: string;
  readonly comment: string;
}

type FormFault = { readonly fault: string };

export function slotsOf({ id, to, at, question }: QuestionMail, replies: Iterable<OwnerReply>): ReplySlot[] {
  const writtenAt = Date.parse(at);
  const hers = [...replies].filter((reply) => isFrom(reply, to) && reply.topic === question.topic);
  const sorted = hers.toSorted((a, b) => newestFirst(a, b) || compareText(b.id, a.id));
  const belongsToMail = (reply: OwnerReply, { restartAt }: AskedServer): boolean =>
    reply.askedAt >= writtenAt ||
    (restartAt !== undefined && reply.decision?.verdict !== 'declined' && (reply.time ?? 0) >= writtenAt);
  const byServer = Map.groupBy(sorted, ({ server }) => server.id);
  const slots = question.servers.map((server, i) => ({
    id: replyId(id, i),
    server,
    reply: byServer.get(server.id)?.find((reply) => belongsToMail(reply, server)),
  }));
  const withdrawn = new Set(question.withdrawn);
  return slots.filter(({ server }) => !withdrawn.has(server.id));
}

/** The value of a night in the form. */
export function nightValue(at: EpochMs): string {
  return `${toIso(at).slice(0, 'yyyy-mm-ddThh:mm'.length)}Z`;
}

/** The time from which she has allowed a stop, if that is still to come. */
export function savedStart({ reply }: ReplySlot, now: EpochMs): EpochMs | undefined {
  const isChosen = reply?.answer === 'may-stop' && reply.decision?.verdict !== 'declined';
  return isChosen && reply.time !== undefined && reply.time > now ? reply.time : undefined;
}

/** The night that the form shows as chosen. */
export function presentNight(slot: ReplySlot, now: EpochMs): EpochMs | undefined {
  const earliest = slot.nights?.[0];
  return earliest === undefined ? undefined : Math.max(earliest, savedStart(slot, now) ?? earliest);
}

/** A reply for each chosen slot, or what the owner has to correct. `open`: the slots that can be answered. */
export function readReplyForm(
  form: ReplyForm,
  { mail, open }: { readonly mail: QuestionMail; readonly open: readonly ReplySlot[] },
  local: LocalNow,
): OwnerReply[] | FormFault {
  const { topic } = mail.question;
  const wanted = new Set(form.servers);
  const chosen = open.filter(({ id }) => wanted.has('all') || wanted.has(id));
  if (wanted.difference(new Set(['all', ...open.map(({ id }) => id)])).size > 0)
    return { fault: 'This link is not valid for one of the servers that you chose. Please choose again.' };
  if (chosen.length === 0) return { fault: 'Choose at least one server.' };
  const answer = ANSWERS.find((one) => one === form.answer);
  if (answer === undefined || (answer === 'fixed' && topic === 'reboot'))
    return { fault: 'Choose one of the answers.' };
  const comment = plainName(form.comment, MAX_COMMENT_LENGTH);
  if (comment.length > MAX_COMMENT_LENGTH)
    return { fault: `Shorten your comment to ${MAX_COMMENT_LENGTH} characters.` };
  const now = local.now.getTime();
  const replies: OwnerReply[] = [];
  for (const slot of chosen) {
    const isKept = answer === 'may-stop' && keepsNight(form, slot, now);
    const time = isKept ? new Date(keptStart(slot, now)) : timeOf(answer, form, local);
    if (time !== undefined && 'fault' in time) return time;
    const reply: OwnerReply = {
      id: slot.id,
      at: now,
      from: mail.to,
      askedAt: Date.parse(mail.at),
      topic,
      server: slot.server,
      answer,
      ...(time && { time: time.getTime() }),
      comment,
    };
    // We have offered the night that she keeps, even if it is after the deadline.
    const fault = isKept ? undefined : deadlineFault(reply, local.zone);
    if (fault !== undefined) return fault;
    replies.push(reply);
  }
  return replies;
}

/** A night after the announced one is stored as her own choice, because its cause may go away. */
function keptStart(slot: ReplySlot, now: EpochMs): EpochMs {
  const [night = now, { restartAt }] = [presentNight(slot, now), slot.server];
  const isPutOff = restartAt !== undefined && night > Math.max(now, Date.parse(restartAt));
  return isPutOff ? night : (savedStart(slot, now) ?? now);
}

/** An answer that names no other night, such as one that only adds a comment, leaves the date as it is. */
function keepsNight({ from }: ReplyForm, slot: ReplySlot, now: EpochMs): boolean {
  const night = presentNight(slot, now);
  return night !== undefined && (from.trim() === '' || from === nightValue(night));
}

/** Consent without a time, or with one that has only just passed, applies from now. */
function timeOf(answer: OwnerAnswer, form: ReplyForm, { now, zone }: LocalNow): Date | FormFault | undefined {
  if (answer !== 'more-time' && answer !== 'may-stop') return undefined;
  const [text, missing] =
    answer === 'more-time'
      ? [form.until, 'Enter the new deadline that you would like.']
      : [form.from, 'Enter the date and time from which we may stop the server, or leave that field empty.'];
  if (answer === 'may-stop' && text.trim() === '') return now;
  const time = parseDeadline(text.trim(), zone, now, answer === 'may-stop' ? 'from' : 'until');
  if (time === undefined) return { fault: missing };
  if (time <= now) {
    if (answer === 'may-stop' && now.getTime() - time.getTime() <= JUST_NOW_MS) return now;
    return { fault: `${formatInstant(time, zone)} is in the past. Choose a later time.` };
  }
  const last = new Date(now.getTime() + MAX_DAYS_AHEAD * DAY_MS);
  return time > last ? { fault: `Choose a date before ${formatDay(last, zone)}, or contact us.` } : time;
}

function deadlineFault({ topic, answer, at, time, server }: OwnerReply, zone: string): FormFault | undefined {
  const deadline = Date.parse(server.deadline);
  const isLater = time !== undefined && time > deadline;
  if (topic === 'patch' && answer === 'more-time' && !isLater)
    return {
      fault: `In that mail, the deadline for ${server.name} is already ${formatInstant(deadline, zone)}. Choose a later date. If a newer mail has an earlier deadline, use its link.`,
    };
  if (topic === 'reboot' && answer === 'may-stop' && isLater && time !== at)
    return {
      fault: `We can wait for ${server.name} only until ${formatInstant(deadline, zone)}. Choose an earlier time, or answer that it must keep running.`,
    };
  return undefined;
}
