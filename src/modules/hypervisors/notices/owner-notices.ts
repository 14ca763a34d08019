/** Notices to owners before a server is stopped, migrated cold, unpaused or moved without its network, and the notice periods that follow from them. */

import { reasonsByName } from '../../../common/text/reasons-by-name.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import type { Note } from '../../../core/engine/job.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import type { Reason } from '../names/reason.ts';
import { type DrainPolicy, losesNetworkWhileMoving } from '../obstacles/servers/drain-policy.ts';
import type { LastMail, OwnerRefusal, ServerNotice } from '../tables/owner-notices.ts';
import { describeDelivery, endOfNotice, type TrackedNotice } from './notice-delivery.ts';

/** By server id. */
export type Refusals = Readonly<Record<string, OwnerRefusal>>;

/** By server id. */
export type NoticesByServer = Readonly<Record<string, TrackedNotice>>;

/** Older notices do not count: they were about something else. */
const KEPT_MS = 30 * DAY_MS;

/** Returns when the next mail to an owner may be sent, or undefined if it may be sent now. */
export function nextMailAt(last: LastMail | undefined, now: EpochMs): EpochMs | undefined {
  if (last === undefined) return undefined;
  const next = last.at + DAY_MS;
  return next > now ? next : undefined;
}

/** The notice that still counts. With `run`, only one by that run does, because a question ends with its run. */
export function unexpiredNotice<Notice extends ServerNotice>(
  notices: Readonly<Record<string, Notice>>,
  id: string,
  { now, run }: { readonly now: EpochMs; readonly run?: string | undefined },
): Notice | undefined {
  const notice = notices[id];
  return notice !== undefined && stillCounts(notice, { now, run }) ? notice : undefined;
}

/** The notice of a brief unpause or of a gap in the network is for one move. It allows no restart, and no other notice allows that move. */
export function findFittingNotice(
  notices: NoticesByServer,
  server: Server,
  now: EpochMs,
  policy: DrainPolicy,
): TrackedNotice | undefined {
  const notice = unexpiredNotice(notices, server.id, { now });
  const move = findNoticedMove(server, policy);
  if (!isAboutMove(notice)) return move === undefined ? notice : undefined;
  return notice?.entry?.kind === move && notice?.work?.hypervisor === server.hypervisor ? notice : undefined;
}

/** The kind of notice that the server needs for a live migration, if it needs one. */
function findNoticedMove(server: Server, policy: DrainPolicy): 'unpause' | 'network-gap' | undefined {
  if (needsUnpause(server)) return 'unpause';
  return losesNetworkWhileMoving(server, policy) ? 'network-gap' : undefined;
}

function isAboutMove(notice: Pick<ServerNotice, 'entry'> | undefined): boolean {
  return notice?.entry?.kind === 'unpause' || notice?.entry?.kind === 'network-gap';
}

function needsUnpause({ wasMovedWhilePaused }: Server): boolean {
  return wasMovedWhilePaused === true;
}

/** Whether the notice has to be sent again. Nobody has chosen an unpause or a gap, so it needs an owner who hears of it. */
export function hasMissedOwner({ delivery, entry }: TrackedNotice): boolean {
  return delivery.kind === 'undelivered' || (delivery.kind === 'no-owner' && isAboutMove({ entry }));
}

export function stillCounts(
  notice: ServerNotice,
  { now, run = notice.run }: { readonly now: EpochMs; readonly run?: string | undefined },
): boolean {
  return notice.run === run && !hasExpired(notice, now);
}

export function hasExpired({ at }: Pick<ServerNotice, 'at'>, now: EpochMs): boolean {
  return now - at >= KEPT_MS;
}

/** The refusal that still counts. The owner is not asked again before it ends. */
export function unexpiredRefusal(refusals: Refusals, id: string, now: EpochMs): OwnerRefusal | undefined {
  const refusal = refusals[id];
  return refusal !== undefined && askedAgainAt(refusal) > now ? refusal : undefined;
}

export function askedAgainAt({ at, until }: OwnerRefusal): EpochMs {
  return until ?? at + KEPT_MS;
}

/** For the note about a server. It does not claim that the mail has arrived. */
export function describeMail(
  email: string | null,
  { lacksMail }: { readonly lacksMail?: boolean | undefined },
): Omit<Note, 'subject'> {
  if (email === null)
    return { verdict: NEEDS_ATTENTION, why: describeDelivery({ email, delivery: { kind: 'no-owner' } }) };
  return lacksMail
    ? { verdict: 'not told', why: `no mail relay is configured, so Nightshift cannot write to ${email}` }
    : { verdict: 'told', why: `Nightshift wrote to ${email}` };
}

export function describeLateMail(email: string, until: string): Omit<Note, 'subject'> {
  return { verdict: 'told later', why: `${email} already received a mail in the last 24 hours`, until };
}

export interface TooEarly {
  readonly reason: Extract<Reason, { code: 'notice-period' }>;
  /** Ids of the servers whose owners still have to be notified. */
  readonly unnotified: readonly string[];
}

type NoticeProgress =
  { readonly kind: 'not-sent' | 'undelivered' } | { readonly kind: 'running'; readonly endsAt: EpochMs };

const ACTS = {
  unpause: 'briefly unpause and move',
  'network-gap': 'interrupt the SR-IOV network of',
} as const;

interface NoticeTerms {
  readonly policy: DrainPolicy;
  readonly notices: NoticesByServer;
  readonly noticeHours: number;
  readonly now: EpochMs;
}

/**
 * Finds the servers whose notice period is not over or has not begun. Returns undefined if all may be interrupted.
 * A server without a known owner need not wait, because somebody has chosen its drain policy.
 */
export function whyTooEarly(servers: readonly Server[], terms: NoticeTerms): TooEarly | undefined {
  const early = servers
    .filter((server) => terms.noticeHours > 0 || needsUnpause(server))
    .flatMap((server) => findOpenPeriod(server, terms) ?? []);
  if (early.length === 0) return undefined;
  const byAct = Map.groupBy(early, ({ id }) => {
    const move = findNoticedMove(servers.find((server) => server.id === id)!, terms.policy);
    return move === undefined ? 'shut down or cold-migrate' : ACTS[move];
  });
  const finding = joinClauses(
    ...Array.from(byAct, ([act, alike]) =>
      reasonsByName((names) => `it is too early to ${act} ${names}`, alike),
    ),
  );
  const unnotified = early.filter(({ kind }) => kind !== 'running').map(({ id }) => id);
  const ends = early.flatMap((period) => (period.kind === 'running' ? [period.endsAt] : []));
  const until = unnotified.length === 0 ? toIso(Math.max(...ends)) : undefined;
  const isUndelivered = early.some(({ kind }) => kind === 'undelivered') || undefined;
  return { reason: { code: 'notice-period', facts: { finding, until, isUndelivered } }, unnotified };
}

/** Returns undefined once the notice period of the server is over. */
function findOpenPeriod(
  server: Server,
  { notices, noticeHours, now, policy }: NoticeTerms,
): ({ id: string; name: string; why: string } & NoticeProgress) | undefined {
  const { id, name } = server;
  const notice = findFittingNotice(notices, server, now, policy);
  if (notice === undefined) return { id, name, why: 'its owner must be notified first', kind: 'not-sent' };
  const why = describeDelivery(notice);
  if (hasMissedOwner(notice)) return { id, name, why, kind: 'undelivered' };
  const endsAt = endOfNotice(notice.delivery, noticeHours, now);
  return endsAt <= now ? undefined : { id, name, why, kind: 'running', endsAt };
}
