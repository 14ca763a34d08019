/** The page behind a reply link: the owner's list as it stands now, her answers, and a form for the servers of the mail. */

import { plainName } from '../../../../common/names.ts';
import type { LocalNow } from '../../../../common/time/parse-deadline.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import type { IdentifiedMail, RunControl } from '../../../../core/engine/runs/run-control.ts';
import { contributions } from '../../../../core/module-api/contributions.ts';
import type { AskedServer } from '../linked-mail.ts';
import type { OwnerList } from '../owner-list.ts';
import {
  byServerName,
  formatReply,
  needsDecision,
  nextReplyId,
  type OwnerReply,
  repeatsFixed,
} from '../replies.ts';
import {
  MAX_COMMENT_LENGTH,
  type QuestionMail,
  type ReplyForm,
  type ReplySlot,
  readReplyForm,
  slotsOf,
} from '../reply-form.ts';
import { newRepliesMail } from '../reply-mails.ts';
import { OWNER_QUESTIONS, OWNER_REPLIES } from '../tables.ts';
import { listAnswerForms } from './answer-forms.ts';
import { describeAnswers, hasLapsed } from './describe-answers.ts';
import { listServerCards } from './server-cards.ts';

export interface OwnerPage {
  readonly status: number;
  readonly template: 'verify' | 'reply' | 'refused';
  readonly data: object;
}

interface Submission {
  readonly status: number;
  readonly saved?: true;
  readonly fault?: string;
  /** What the owner entered, if it has to be corrected. */
  readonly form?: ReplyForm;
}

interface ReplySite extends LocalNow {
  /** The recipients of requests for an exception from a restart. */
  readonly operators?: readonly string[];
  readonly consoleUrl?: string;
  readonly config?: unknown;
  /** Set if an operator answers for the owner. */
  readonly operator?: { readonly by: string; readonly control: RunControl };
}

/** Stores the submitted answer first, if there is one. */
export async function replyPage(
  engine: Engine,
  mail: QuestionMail,
  submitted: URLSearchParams | undefined,
  site: ReplySite,
): Promise<OwnerPage> {
  const { status, form, ...result }: Submission =
    submitted === undefined ? { status: 200 } : await submitReply(engine, mail, formOf(submitted), site);
  // The list is read after the answer has been stored, because the answer changes it.
  const list = await readList(engine, mail, site);
  const { replies, open, closed, slots } = await readSlots(engine, mail, list);
  const data = {
    mail,
    summary: list.summary.join(' '),
    cards: listServerCards(list),
    effects: list.effects,
    hasOtherRestarts: list.openRestarts
      .keys()
      .some((id) => !slots.some(({ server, nights }) => server.id === id && nights)),
    isChangeable: open.some(({ reply }) => reply !== undefined && !isDeclined(reply)),
    isDeclined: open.some(({ reply }) => reply !== undefined && isDeclined(reply)),
    findings: list.findings,
    answered: describeAnswers(replies, list, site.zone),
    forms: listAnswerForms(open, { now: site.now.getTime(), zone: site.zone }, form),
    // The list says what has become of a finding or an announced restart.
    closed: list.findings ? [] : closed.filter(({ server }) => !isAnnounced(server)),
    maxComment: MAX_COMMENT_LENGTH,
    ...result,
  };
  return { status, template: 'reply', data };
}

/** The servers of the mail about which its reader can still answer. */
export async function readOpenSlots(
  engine: Engine,
  mail: QuestionMail,
  site: ReplySite,
): Promise<ReplySlot[]> {
  return (await readSlots(engine, mail, await readList(engine, mail, site))).open;
}

function isDeclined({ decision }: OwnerReply): boolean {
  return decision?.verdict === 'declined';
}

/** Whether the restart goes ahead without an answer. */
function isAnnounced({ restartAt }: AskedServer): boolean {
  return restartAt !== undefined;
}

async function readList(
  engine: Engine,
  mail: QuestionMail,
  { now, zone, config }: ReplySite,
): Promise<OwnerList> {
  const readers = await contributions('ownerList');
  const lists = await Promise.all(
    readers.map((read) => read(engine, mail.to, { now: now.getTime(), zone, config, mail })),
  );
  return {
    // Behind a patch notice, its findings come first.
    summary: lists
      .toSorted((a, b) => Number(!a.findings) - Number(!b.findings))
      .flatMap(({ summary }) => summary),
    effects: lists.find(({ effects }) => effects)?.effects,
    outages: new Map(lists.flatMap(({ outages }) => [...outages])),
    findings: lists.find(({ findings }) => findings)?.findings,
    sections: lists.flatMap(({ sections }) => sections),
    history: lists.flatMap(({ history = [] }) => history),
    openRestarts: new Map(lists.flatMap(({ openRestarts }) => [...openRestarts])),
    async beforeAnswers(answers) {
      for (const list of lists) await list.beforeAnswers?.(answers);
    },
  };
}

export async function submitReply(
  engine: Engine,
  mail: QuestionMail,
  form: ReplyForm,
  site: ReplySite,
): Promise<Submission> {
  const list = await readList(engine, mail, site);
  const { open, slots } = await readSlots(engine, mail, list);
  if (isAlreadySaved(form, { mail, slots, open }, site)) return { status: 200, saved: true };
  if (open.length === 0)
    return { status: 409, fault: 'This link no longer accepts answers. Nothing was changed.' };
  const given = readReplyForm(form, { mail, open }, site);
  if ('fault' in given) return { status: 422, fault: `Your answer was not saved. ${given.fault}`, form };
  const earlier = [...(await engine.control.rows(OWNER_REPLIES)).values()];
  const replies = given.map((reply): OwnerReply => {
    const replaced = open.find(({ id }) => id === reply.id)?.reply;
    if (replaced !== undefined && onlyComments(reply, replaced))
      return { ...replaced, comment: reply.comment };
    // The replaced answer may belong to a later mail than this link.
    const next = replaced
      ? {
          ...reply,
          id: nextReplyId(replaced.id),
          askedAt: Math.max(reply.askedAt, replaced.askedAt),
          server: isAnnounced(reply.server) ? reply.server : replaced.server,
        }
      : reply;
    const others = earlier.filter(({ id }) => id !== replaced?.id);
    return repeatsFixed(next, others) ? { ...next, isDispute: true } : next;
  });
  await list.beforeAnswers?.(replies);
  const mailToOperators = writeExceptionRequest(replies, site);
  const stored = await Promise.all(
    replies.map((reply) =>
      storeReply(site.operator ?? { control: engine.control }, reply, {
        zone: site.zone,
        mail: mailToOperators,
        replaces: open.find(({ server }) => server.id === reply.server.id)?.reply,
      }),
    ),
  );
  const isSaved =
    stored.every(Boolean) || isAlreadySaved(form, { mail, ...(await readSlots(engine, mail, list)) }, site);
  if (isSaved) return { status: 200, saved: true };
  return { status: 409, fault: 'Another answer was saved before yours. The saved answers are shown below.' };
}

/** An exception that operators have accepted stays so, as long as she asks for nothing else. */
function onlyComments({ answer, time }: OwnerReply, saved: OwnerReply): boolean {
  return saved.decision?.verdict === 'accepted' && saved.answer === answer && saved.time === time;
}

/** A double click or a reload sends the same answer again. "All" then means the servers that it was saved for. */
function isAlreadySaved(
  form: ReplyForm,
  { mail, slots, open }: { readonly mail: QuestionMail } & Record<'slots' | 'open', readonly ReplySlot[]>,
  local: LocalNow,
): boolean {
  const chosen = slots.filter(({ id }) => form.servers.includes('all') || form.servers.includes(id));
  const hasSameReply = (slot: ReplySlot) => {
    const { id, reply } = slot;
    if (reply === undefined) return false;
    const resubmitted = readReplyForm(
      { ...form, servers: [id] },
      { mail, open: [slot] },
      { ...local, now: new Date(reply.at) },
    );
    return (
      !('fault' in resubmitted) &&
      resubmitted.every(
        (next) => next.answer === reply.answer && next.time === reply.time && next.comment === reply.comment,
      )
    );
  };
  if (chosen.some(({ reply }) => reply === undefined)) return false;
  return form.servers.includes('all')
    ? chosen.some(hasSameReply) && open.every(hasSameReply)
    : chosen.length > 0 && chosen.every(hasSameReply);
}

/** An exception puts a deadline at risk, so operators hear of it at once. All replies of one form share the mail. */
function writeExceptionRequest(replies: readonly OwnerReply[], site: ReplySite): IdentifiedMail | undefined {
  const { operators = [], now } = site;
  const requests = replies.filter((reply) => needsDecision(reply, now) && reply.topic === 'reboot');
  if (requests.length === 0 || operators.length === 0) return undefined;
  return { ...newRepliesMail({ ...site, operators }, requests, now), id: `exception.${requests[0]!.id}` };
}

/** Returns false if another request has stored a reply about this server first. */
async function storeReply(
  { by, control }: { readonly by?: string; readonly control: RunControl },
  reply: OwnerReply,
  {
    mail,
    replaces,
    zone,
  }: { readonly zone: string; readonly mail?: IdentifiedMail; readonly replaces?: OwnerReply },
): Promise<boolean> {
  const { id, server } = reply;
  const answered = `answered "${formatReply(reply, zone)}" about ${plainName(server.name)}`;
  const actor = {
    by: by ?? 'reply link',
    why: '',
    did: by === undefined ? answered : `${answered}, on behalf of its owner`,
  };
  if (id === replaces?.id) {
    await control.setRow({ table: OWNER_REPLIES, key: id, value: reply }, actor);
    return true;
  }
  // The new answer is stored before the old one is deleted, so that a run never finds the server without either.
  const isStored = await control.addRow({ table: OWNER_REPLIES, key: id, value: reply }, actor, mail);
  // An answer that was declined, or whose exemption has ended, has no effect. It stays as the record of that decision.
  const isRecord = replaces?.decision !== undefined && (isDeclined(replaces) || replaces.topic === 'patch');
  if (isStored && replaces !== undefined && !isRecord)
    await control.setRow(
      { table: OWNER_REPLIES, key: replaces.id },
      { ...actor, did: `replaced the earlier answer about ${plainName(server.name)}` },
    );
  return isStored;
}

/**
 * Each server of the mail has a slot for its reply. A slot is open while a reply is still wanted or can be changed.
 * An empty one is closed afterwards.
 */
async function readSlots(engine: Engine, mail: QuestionMail, list: OwnerList) {
  const slots = slotsOf(mail, (await engine.control.rows(OWNER_REPLIES)).values()).map((slot) =>
    mail.question.topic === 'reboot' ? withPresentTerms(slot, list) : slot,
  );
  slots.sort((a, b) => byServerName(a.server, b.server));
  const open: ReplySlot[] = [];
  const closed: ReplySlot[] = [];
  for (const slot of slots.filter(
    ({ reply }) => reply === undefined || mayBeChanged(reply) || hasLapsed(reply, list),
  )) {
    if (await isStillAsked(engine, slot.server, list)) open.push(slot);
    else if (slot.reply === undefined) closed.push(slot);
  }
  return { replies: slots.flatMap(({ reply }) => reply ?? []), open, closed, slots };
}

/** An announced restart may have got a new notice since this mail, for example for the night that she has chosen. */
function withPresentTerms(slot: ReplySlot, { openRestarts }: OwnerList): ReplySlot {
  const { nights, announced } = openRestarts.get(slot.server.id) ?? {};
  const isSameKind = isAnnounced(slot.server) === (announced !== undefined);
  return isSameKind ? { ...slot, server: { ...slot.server, ...announced }, nights } : slot;
}

/**
 * The latest answer counts until somebody has acted on it. "Not my server" hands the server to another person at once.
 * An owner who was granted an exception from a restart may still give it up. After a declined answer, she may give
 * another, as she may once the time that she was granted has ended.
 */
function mayBeChanged({ topic, answer, decision }: OwnerReply): boolean {
  if (decision?.verdict === 'declined') return true;
  if (answer === 'not-mine') return false;
  return decision === undefined || topic === 'reboot';
}

/** A question about a reboot ends with the wait of its hypervisor, or when an operator records the answer. */
async function isStillAsked(
  { control }: Engine,
  { id, run, restartAt }: AskedServer,
  { openRestarts, findings }: OwnerList,
): Promise<boolean> {
  if (restartAt !== undefined) return openRestarts.get(id)?.announced !== undefined;
  if (run === undefined) return findings?.stillAsked.has(id) ?? true;
  const [question, operatorAnswer] = await Promise.all([
    control.row(OWNER_QUESTIONS, id),
    control.answerTo(run, `stop ${id}`),
  ]);
  return question?.run === run && operatorAnswer === undefined;
}

function formOf(fields: URLSearchParams): ReplyForm {
  const field = (name: string) => fields.get(name) ?? '';
  return {
    servers: fields.getAll('server').flatMap((ids) => ids.split(' ')),
    answer: field('answer'),
    until: field('until'),
    from: field('from'),
    comment: field('comment'),
  };
}
