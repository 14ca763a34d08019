/** The outbox, which keeps each mail in Redis from the end of the step that created it until a server accepts it. */

import { createHash } from 'node:crypto';
import { isRetryable, messageOf } from '../../common/errors.ts';
import { backoffMs } from '../../common/time/backoff.ts';
import { DAY_MS, HOUR_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { momentNow, passedMs } from './execution/elapsed.ts';
import type { Log, Mail, MailReceipt } from './job.ts';
import type { CallScript } from './redis/scripts.ts';
import type { TableWrite } from './tables.ts';

/** A mail with the id that all its copies share. */
export interface OutgoingMail extends Omit<Mail, 'id' | 'thread' | 'reportsFailure'> {
  readonly messageId: string;
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Delivers a mail to all of its recipients except those in `done`, who received it or were permanently
 * refused at an earlier try. May be called twice with the same mail, identical to the byte unless a revision has
 * become due. Throws unless all of them have it: with `retryable` if another try may succeed, and with any details of
 * a `DeliveryFailure`. Resolves with `folder` if the mail was written to the folder that the site has chosen, and with
 * `no-relay` if it was written to the default folder, because the site has not configured mail.
 */
export type Deliver = (mail: OutgoingMail, done: readonly string[]) => Promise<void | 'folder' | 'no-relay'>;

/** Details that the error of a delivery may contain. */
export interface DeliveryFailure {
  /** `unknown`: it is not known whether the server accepted it. */
  readonly outcome?: string;
  /** Affects all mails, such as a server that is down: sending pauses, and this try does not count. */
  readonly forAll?: boolean;
  /** The server has seen nothing of this mail, so the mail cannot be the cause, and keeps its place in the queue. */
  readonly isUnseen?: boolean;
  /** Recipients that this try reached. */
  readonly taken?: readonly string[];
  /** Recipients that the server refused permanently, with its reply. */
  readonly refused?: readonly { readonly address: string; readonly reply: string }[];
  /**
   * Recipients that the server refused without blaming their address or the mail. Until it accepts some other mail, this
   * may be an outage, so the mail is tried as often as in one. Other mails are not paused.
   */
  readonly blocked?: readonly string[];
}

/** How fast mails are sent; does not apply to channels. */
export interface MailRate {
  /** Maximum per minute, across all processes. Default: unlimited. */
  readonly perMinute?: number;
  /** Maximum number sent concurrently by this process. */
  readonly atOnce: number;
}

export interface Outbox {
  readonly call: CallScript;
  readonly deliver: Deliver;
  readonly log: Log;
  readonly now: () => Date;
  /** How long a mail that is being sent is hidden from other senders. */
  readonly hideMs: number;
  readonly pace: MailRate;
  /** The table that records refused recipients. Default: not recorded. */
  readonly refusals?: string | undefined;
}

/**
 * A row of that table. Its key is the address in lower case, so only the latest refusal of a recipient is
 * kept.
 */
interface RelayRefusal {
  readonly address: string;
  readonly reply: string;
  /** ISO 8601 in UTC. */
  readonly at: string;
  /** Message-ID. */
  readonly mail: string;
}

/** A mail to operators that the outbox has given up on. */
export interface DroppedMail {
  readonly at: EpochMs;
  readonly subject: string;
  /** It names the recipients. */
  readonly why: string;
}

/** Mails that a sender takes at a time. */
const BATCH = 10;
const FIRST_PAUSE_MS = 30_000;
const LONGEST_PAUSE_MS = 6 * HOUR_MS;
/** At six hours per try, this is about three weeks. */
const MAX_TRIES = 100;
/** Each of these may have reached its recipients: better twice than never, but not a third time. */
const MAX_UNKNOWN = 2;
/** Gives a connection problem between mail and reply time to pass. */
const UNKNOWN_PAUSE_MS = 10 * 60_000;
/** A server that is down is tried again soon, but not so often that rejected logins lock the account. */
export const OUTAGE_PAUSES = { firstMs: 15_000, maxMs: 15 * 60_000 };
/** A notice that has waited this long for a relay to be configured is out of date. Its job writes a new one. */
const LONGEST_HOLD_MS = 7 * DAY_MS;
export const NO_RELAY = 'no mail relay is configured';
const OUTDATED = 'it had waited until its dates were no longer true';
/** How long `status` shows a mail to operators that was dropped. */
export const DROPPED_SHOWN_MS = 7 * DAY_MS;

/** A header line may have 998 characters, but folded lines are easier to read. */
const LONGEST_SLUG = 120;

/** `<run.key@host>`: the same for every try and every process, but different for each resume of the run. */
export function messageIdOf(run: string, key: string, host: string, resumes = 0): string {
  return `<${run}.${slugOf(key)}${resumes === 0 ? '' : `.r${resumes}`}@${host}>`;
}

/** `<id@host>`: for a mail with an id of its own, independent of the run. */
export function messageIdFor(id: string, host: string): string {
  return `<${slugOf(id)}@${host}>`;
}

/** Unique per text, and always the same for the same text. */
function slugOf(text: string): string {
  if (/^[\w.-]+$/.test(text) && text.length <= LONGEST_SLUG) return text;
  const slug = text.replaceAll(/[^\w.-]+/g, '-').slice(0, LONGEST_SLUG);
  return `${slug}.${createHash('sha256').update(text).digest('hex').slice(0, 8)}`;
}

/** An outbox item, as the scripts expect it. */
export interface OutboxItem {
  readonly id: string;
  readonly body: string;
  /** The queue that it waits in. Default: the queue for mails. */
  readonly way?: typeof CHANNELS;
  readonly reportsFailure?: true;
  readonly atEnd?: boolean;
  /** Of a mail from a step. Unlike its id, this stays the same when the run is resumed. */
  readonly key?: string;
}

/**
 * Channels have a queue of their own, so that a slow or missing mail server does not delay them, nor they the
 * mails.
 */
const CHANNELS = 'channels';

/** Recipients that are a channel, such as `webhook:operators`, rather than a mail address. */
const CHANNEL = /^([a-z]+):[\w-]+$/;

/** The origin of a mail. */
export interface MailOrigin {
  /** The run that it is about, if any. */
  readonly run?: string | undefined;
  /** Its Message-ID, unless the mail has an id of its own. */
  readonly messageId: string;
  /** The right-hand side of Message-IDs. */
  readonly host: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * Converts a mail into outbox items: one for its mail addresses, and one for each channel, so that a failure
 * of one does not repeat the others.
 */
export function toOutboxItems(
  { id, thread, receipt, reportsFailure, atEnd, ...mail }: Mail,
  by: MailOrigin,
): OutboxItem[] {
  const messageId = id === undefined ? by.messageId : messageIdFor(id, by.host);
  const headers: Record<string, string> = {
    ...(by.run !== undefined && { 'X-Nightshift-Run': by.run }),
    ...threadOf((thread ?? []).map((threadId) => messageIdFor(threadId, by.host))),
    ...by.headers,
    ...(mail.replyTo !== undefined && { 'Reply-To': mail.replyTo }),
    // Without this header, a mail is dated when it is sent.
    ...(!atEnd && { Date: new Date().toUTCString().replace('GMT', '+0000') }),
  };
  const addresses = mail.to.filter((to) => !CHANNEL.test(to));
  const channels = mail.to.filter((to) => CHANNEL.test(to));
  // Each channel gets its own Message-IDs, which have `suffix` before the @.
  const itemFor = (to: readonly string[], suffix: string, ownReceipt?: Mail['receipt']): OutboxItem => {
    const withSuffix = (shared: string): string => shared.replace('@', `${suffix}@`);
    const ownThread = threadOf(headers.References?.split(' ').map(withSuffix) ?? []);
    const outgoing: OutgoingMail = {
      ...mail,
      ...(ownReceipt && { receipt: ownReceipt }),
      subject: onOneLine(mail.subject),
      to,
      messageId: withSuffix(messageId),
      headers: { ...headers, ...ownThread },
    };
    return {
      id: outgoing.messageId,
      body: JSON.stringify(outgoing),
      atEnd,
      ...(reportsFailure && { reportsFailure }),
    };
  };
  const isOnlyForChannels = addresses.length === 0 && channels.length > 0;
  return [
    ...(isOnlyForChannels ? [] : [itemFor(addresses, '', receipt)]),
    ...channels.map((to): OutboxItem => {
      const channelItem = itemFor([to], `.${to.replace(':', '-')}`);
      // `mail:NAME` stands for addresses, so it shares the pace and the outages of the mail server.
      return to.startsWith('mail:') ? channelItem : { ...channelItem, way: CHANNELS };
    }),
  ];
}

/** A subject may contain text from outside, and a header must be a single line. */
function onOneLine(subject: string): string {
  return subject.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
}

/** Threading headers of a mail that follows others, oldest first. */
export function threadOf(messageIds: readonly string[]): Record<string, string> {
  const last = messageIds.at(-1);
  return last === undefined ? {} : { References: messageIds.join(' '), 'In-Reply-To': last };
}

/**
 * Sends the mails that are due, as fast as the pace allows; returns how many were sent. Several processes may
 * do so at once.
 */
export async function sendDue(outbox: Outbox): Promise<number> {
  const queues = await Promise.allSettled([
    sendQueue(outbox, {}, outbox.pace),
    sendQueue(outbox, { way: CHANNELS }, { atOnce: 1 }),
  ]);
  const failed = queues.find(({ status }) => status === 'rejected');
  if (failed?.status === 'rejected') throw failed.reason;
  return queues.reduce((sum, sent) => sum + (sent.status === 'fulfilled' ? sent.value : 0), 0);
}

/** Selects a queue; empty for the queue of mails. */
interface QueueRef {
  readonly way?: typeof CHANNELS;
}

/**
 * Sends what is due in one queue: one after another if there is little, with more concurrent senders if there
 * is more.
 */
async function sendQueue(outbox: Outbox, queue: QueueRef, pace: MailRate): Promise<number> {
  const counts: number[] = [];
  let failed: { readonly error: unknown } | undefined;
  const senders = new Set<Promise<void>>();
  const takeTurn = createTurns();
  const addSender = (): void => {
    if (senders.size >= pace.atOnce || failed !== undefined) return;
    const sender = sendBatches(outbox, queue, { pace, addSender, takeTurn })
      .then(
        (sent) => void counts.push(sent),
        (error: unknown) => void (failed ??= { error }),
      )
      .finally(() => senders.delete(sender));
    senders.add(sender);
  };
  addSender();
  while (senders.size > 0) await Promise.all(senders);
  if (failed !== undefined) throw failed.error;
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Resolves when the batch may be sent. Dispose of the result afterwards. */
type TakeTurn = (batch: readonly TakenMail[]) => Promise<Disposable>;

/** A batch waits for the earlier ones with the same recipients, so that a second connection does not overtake the first. */
function createTurns(): TakeTurn {
  const lastBatches = new Map<string, Promise<void>>();
  return async (batch) => {
    const recipients = batch.map(({ body }) => (JSON.parse(body) as OutgoingMail).to.join());
    const earlier = recipients.flatMap((to) => lastBatches.get(to) ?? []);
    const { promise, resolve } = Promise.withResolvers<void>();
    for (const to of recipients) lastBatches.set(to, promise);
    await Promise.all(earlier);
    return { [Symbol.dispose]: resolve };
  };
}

interface Senders {
  readonly pace: MailRate;
  readonly addSender: () => void;
  readonly takeTurn: TakeTurn;
}

/** A mail taken from the queue, hidden from other senders. */
interface TakenMail {
  readonly id: string;
  readonly body: string;
  readonly tries: number;
  readonly unknowns: number;
  readonly done: readonly string[];
  /** Its score in the queue before it was taken. */
  readonly place: string;
}

/**
 * Sends mails until none is due. Calls `addSender` after each batch that it takes, since there may be more.
 *
 * Each write to Redis is synced to disk, which takes about as long as sending a mail. Mails are therefore
 * taken in batches, and the next is sent while the previous one is settled.
 */
async function sendBatches(
  outbox: Outbox,
  queue: QueueRef,
  { pace, addSender, takeTurn }: Senders,
): Promise<number> {
  let sent = 0;
  for (;;) {
    const takenAt = momentNow();
    const mails = await take(outbox, queue, pace);
    if (mails.length === 0) return sent;
    addSender();
    using _turn = await takeTurn(mails);
    const pendingWrites: Promise<unknown>[] = [];
    const inBackground = (settled: Promise<unknown>): void => {
      // Awaited at the end of the batch.
      settled.catch(() => {});
      pendingWrites.push(settled);
    };
    let isQueuePaused = false;
    for (const [i, mail] of mails.entries()) {
      const heldMs = passedMs(takenAt, outbox.hideMs);
      // A mail must be sent before it becomes visible to other senders again. The first mail of a batch is
      // allowed a longer delay, so that a slow Redis does not stop all progress.
      const maxHeldMs = i === 0 ? outbox.hideMs / 2 : outbox.hideMs / 20;
      if (isQueuePaused || heldMs > maxHeldMs) {
        const untried = mails.slice(i);
        const [ids, places] = [untried.map(({ id }) => id), untried.map(({ place }) => place)];
        // Mails that were held for longer are not given back, because another sender may have taken them by now.
        if (heldMs < outbox.hideMs / 2)
          inBackground(outbox.call('give-back-mails', { ids, places, ...queue }));
        break;
      }
      const settlement = await send(outbox, mail);
      inBackground(settle(outbox, queue, { id: mail.id, settlement }));
      if (isSent(settlement.state)) sent += 1;
      isQueuePaused = settlement.closedMs !== undefined;
    }
    await Promise.all(pendingWrites);
  }
}

/** Takes one sender's share of the mails that are due, longest due first. */
async function take(
  { call, hideMs }: Outbox,
  queue: QueueRef,
  { perMinute, atOnce }: MailRate,
): Promise<readonly TakenMail[]> {
  const limits = { most: BATCH, lines: atOnce, ...(perMinute !== undefined && { perMinute }) };
  const { verdict, rest } = await call('take-mail', { ...queue, ...limits, hideMs });
  if (verdict !== 'OK') return [];
  return (rest as [string, string, number, number, string, string][]).map(
    ([id, body, tries, unknowns, done, place]) => ({
      id,
      body,
      tries,
      unknowns,
      done: JSON.parse(done) as readonly string[],
      place,
    }),
  );
}

/** Sends a mail and returns what happens to it next. */
async function send({ deliver, refusals, now }: Outbox, mail: TakenMail): Promise<Settlement> {
  const { id, body, done, place } = mail;
  const { receipt, isForOwner, ...stored } = JSON.parse(body) as OutgoingMail;
  const { outgoing, isOutdated } = asOf(stored, now());
  const waitedMs = receipt && now().getTime() - Date.parse(receipt.postedAt);
  const settlement =
    outgoing === undefined
      ? withdraw(waitedMs)
      : await deliver(outgoing, done).then(
          (destination): Settlement =>
            destination === 'no-relay' && waitedMs !== undefined
              ? holdForRelay(mail, waitedMs)
              : {
                  state: destination === 'folder' || destination === 'no-relay' ? 'folder' : 'sent',
                  isAccepted: true,
                },
          (error: unknown): Settlement => ({
            ...afterFailure(error, mail),
            ...recipientResults(error, { id, done, refusals, now }),
            ...((error as DeliveryFailure).isUnseen && { place }),
          }),
        );
  if (receipt === undefined)
    return isForOwner ? settlement : { ...settlement, ...noteIfDropped(stored, settlement, now()) };
  const { table, key, postedAt } = receipt;
  const outcome = isOutdated
    ? ({ state: 'refused', why: OUTDATED, isOutdated } as const)
    : outcomeOf(settlement);
  const row: MailReceipt = { postedAt, at: now().toISOString(), outdatedAt: stored.outdatedAt, ...outcome };
  return { ...settlement, receipt: { table, key, value: JSON.stringify(row) } };
}

function withdraw(waitedMs = Infinity): Settlement {
  return {
    state: `expired: ${OUTDATED}`,
    withdrawn: waitedMs < LONGEST_HOLD_MS ? { lingerMs: HOUR_MS } : {},
  };
}

/** A mail also counts as dropped if only some of its recipients were refused for good. */
function noteIfDropped(
  { subject }: OutgoingMail,
  settlement: Settlement,
  now: Date,
): Pick<Settlement, 'dropped'> {
  const { state, why = '' } = outcomeOf(settlement);
  if (state !== 'refused' && !settlement.hasRefusals) return {};
  const mail: DroppedMail = { at: now.getTime(), subject, why };
  return { dropped: { row: JSON.stringify(mail), keptMs: DROPPED_SHOWN_MS } };
}

/** Something depends on the delivery of a mail with a receipt, so a copy in the default folder does not count. */
function holdForRelay({ place }: TakenMail, waitedMs: number): Settlement {
  if (waitedMs >= LONGEST_HOLD_MS) return { state: `expired: ${NO_RELAY}` };
  const { maxMs } = OUTAGE_PAUSES;
  return { state: `waiting: ${NO_RELAY}`, retryMs: maxMs, blocked: { place, firstMs: maxMs, maxMs } };
}

function isSent(state: string): boolean {
  return state === 'sent' || state === 'folder';
}

/** Returns the mail in the wording that is true at this time, if it has one. */
function asOf(
  { revisions, outdatedAt, ...mail }: OutgoingMail,
  now: Date,
): { readonly outgoing?: OutgoingMail; readonly isOutdated?: boolean | undefined } {
  if (outdatedAt !== undefined && Date.parse(outdatedAt) <= now.getTime()) return { isOutdated: true };
  const revision = revisions?.findLast(({ ifSentFrom }) => ifSentFrom <= now.toISOString());
  if (revision === undefined) return { outgoing: mail };
  const { subject, text, wrappedText, html, isRemainder } = revision;
  return {
    outgoing: { ...mail, subject: onOneLine(subject), text, wrappedText, html },
    isOutdated: isRemainder,
  };
}

/** The stored state of a mail is a code and its reason, as in `refused: …`. */
function outcomeOf({ state, retryMs, closedMs }: Settlement): Omit<MailReceipt, 'postedAt' | 'at'> {
  if (isSent(state)) return { state: 'accepted' };
  if (state.startsWith('expired:')) return { state: 'refused', why: NO_RELAY, lacksRelay: true };
  const isFinal = retryMs === undefined && closedMs === undefined;
  return { state: isFinal ? 'refused' : 'waiting', why: state.replace(/^\w+: /, '') };
}

async function settle(
  { call, log, now }: Outbox,
  queue: QueueRef,
  { id, settlement }: { readonly id: string; readonly settlement: Settlement },
): Promise<void> {
  await call('settle-mail', { id, at: now().toISOString(), ...queue, ...settlement });
  const { state, retryMs, closedMs, blocked } = settlement;
  const isHeld = blocked !== undefined && blocked.to === undefined;
  if (isSent(state) || isHeld || settlement.withdrawn !== undefined) return;
  if (closedMs !== undefined)
    log.error('mail delivery is paused, because the server is not accepting any mail', {
      messageId: id,
      why: state,
    });
  else if (retryMs !== undefined)
    log.warn('mail delivery failed; it will be retried', {
      messageId: id,
      why: state,
      ...(!blocked && { retryMs }),
    });
  else log.error('mail delivery failed permanently', { messageId: id, why: state });
}

interface Settlement {
  /** `sent`, `folder`, or a text for people that says what happened. */
  readonly state: string;
  /** Delay until the next try; absent if there is none. */
  readonly retryMs?: number;
  readonly unknown?: true;
  /** The server has accepted the mail for at least one recipient. */
  readonly isAccepted?: boolean;
  /** See `DeliveryFailure.blocked`. The pause replaces `retryMs` while the refusal may be an outage. */
  readonly blocked?: {
    /** Absent if the mail is held until the site configures a relay. */
    readonly to?: readonly string[];
    readonly place: string;
    readonly firstMs: number;
    readonly maxMs: number;
  };
  /** Pauses the whole queue for this long at first, doubling up to `mostClosedMs`. */
  readonly closedMs?: number;
  readonly mostClosedMs?: number;
  /** Its place in the paused queue. Default: the last. A later mail may replace what it says, so the order matters. */
  readonly place?: string;
  /** JSON list of recipients that need no further try. */
  readonly done?: string;
  /** JSON of a `RelayRefusal` by address, and the table that they are written to. */
  readonly refused?: Readonly<Record<string, string>>;
  readonly refusals?: string;
  /** The server has refused some recipient permanently. */
  readonly hasRefusals?: boolean;
  readonly receipt?: TableWrite;
  /**
   * The mail is outdated, and was not tried. With `lingerMs`, it stays in the queue until a new one replaces it or the
   * relay works, so that the trouble which has held it stays visible.
   */
  readonly withdrawn?: { readonly lingerMs?: number };
  /** JSON of a `DroppedMail`. */
  readonly dropped?: { readonly row: string; readonly keptMs: number };
}

/**
 * Decides what happens to a mail after its `tries`-th try failed; `unknowns` earlier tries had an unknown
 * outcome.
 */
function afterFailure(error: unknown, { tries, unknowns, place }: TakenMail): Settlement {
  const why = messageOf(error);
  const { outcome, forAll, blocked = [] } = error as DeliveryFailure;
  const unknown = outcome === 'unknown';
  if (forAll === true && !unknown)
    return {
      state: `waiting: ${why}`,
      closedMs: OUTAGE_PAUSES.firstMs,
      mostClosedMs: OUTAGE_PAUSES.maxMs,
    };
  if (unknown && unknowns + 1 >= MAX_UNKNOWN) {
    return { state: `unknown: ${why}; tried ${MAX_UNKNOWN} times without a reply` };
  }
  if (!isRetryable(error) || tries >= MAX_TRIES) return { state: `refused: ${why}` };
  const pauseMs = backoffMs({ firstMs: FIRST_PAUSE_MS, maxMs: LONGEST_PAUSE_MS }, tries);
  if (blocked.length > 0) {
    return { state: `waiting: ${why}`, retryMs: pauseMs, blocked: { to: blocked, place, ...OUTAGE_PAUSES } };
  }
  if (!unknown) return { state: `waiting: ${why}`, retryMs: pauseMs };
  return { state: `waiting: ${why}`, retryMs: Math.max(pauseMs, UNKNOWN_PAUSE_MS), unknown };
}

/** Extracts from a failed try what is known about individual recipients. */
function recipientResults(
  error: unknown,
  {
    id,
    done,
    refusals,
    now,
  }: { readonly id: string; readonly done: readonly string[] } & Pick<Outbox, 'refusals' | 'now'>,
): Pick<Settlement, 'done' | 'isAccepted' | 'hasRefusals' | 'refused' | 'refusals'> {
  const { taken = [], refused = [] } = error as DeliveryFailure;
  if (taken.length + refused.length === 0) return {};
  const finished = JSON.stringify([...done, ...taken, ...refused.map(({ address }) => address)]);
  const results = { done: finished, isAccepted: taken.length > 0, hasRefusals: refused.length > 0 };
  if (refused.length === 0 || refusals === undefined) return results;
  const at = now().toISOString();
  const rows = refused.map((refusal): RelayRefusal => ({ ...refusal, at, mail: id }));
  return {
    ...results,
    refused: Object.fromEntries(rows.map((row) => [row.address.toLowerCase(), JSON.stringify(row)])),
    refusals,
  };
}
