/** Notices to owners before a server is stopped or migrated cold, and the notice periods that follow from them. */

import { reasonsByName } from '../../../common/text/reasons-by-name.ts';
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { Reason } from '../names/reason.ts';
import type { LastMail, MaintenanceNotice, OwnerRefusal } from '../tables/owner-notices.ts';

/** By server id. */
export type Refusals = Readonly<Record<string, OwnerRefusal>>;

/** By server id. */
export type MaintenanceNotices = Readonly<Record<string, MaintenanceNotice>>;

/** Older notices do not count: they were about something else. */
const KEPT_MS = 30 * DAY_MS;

/** Returns when the next mail to an owner may be sent, or undefined if it may be sent now. */
export function nextMailAt(last: LastMail | undefined, now: EpochMs): EpochMs | undefined {
  if (last === undefined) return undefined;
  const next = Date.parse(last.at) + DAY_MS;
  return next > now ? next : undefined;
}

/** The notice that still counts. With `run`, only one by that run does, because a question ends with its run. */
export function standingNotice(
  notices: MaintenanceNotices,
  id: string,
  { now, run }: { readonly now: EpochMs; readonly run?: string | undefined },
): MaintenanceNotice | undefined {
  const notice = notices[id];
  if (notice === undefined || (run !== undefined && notice.run !== run)) return undefined;
  return now - Date.parse(notice.at) < KEPT_MS ? notice : undefined;
}

/** The refusal that still counts. The owner is not asked again before it ends. */
export function standingRefusal(refusals: Refusals, id: string, now: EpochMs): OwnerRefusal | undefined {
  const refusal = refusals[id];
  return refusal !== undefined && askedAgainAt(refusal) > now ? refusal : undefined;
}

export function askedAgainAt({ at, until }: OwnerRefusal): EpochMs {
  return until === undefined ? Date.parse(at) + KEPT_MS : Date.parse(until);
}

/** End of the notice period. */
export function earliestAfter({ at }: Pick<MaintenanceNotice, 'at'>, noticeHours: number): EpochMs {
  return Date.parse(at) + noticeHours * HOUR_MS;
}

/** `alice@alpha.example was notified`, or that no owner is known. */
export function formatNotice({ email }: MaintenanceNotice): string {
  return email === null ? 'no owner is known who could be notified' : `${email} was notified`;
}

export interface TooEarly {
  readonly reason: Extract<Reason, { code: 'notice-period' }>;
  /** Ids of the servers whose owners still have to be notified. */
  readonly tell: readonly string[];
}

/**
 * Finds the servers whose notice period is not over or has not begun. Returns undefined if all may be interrupted.
 * A server without a known owner need not wait, because somebody has chosen its drain policy.
 */
export function whyTooEarly(
  servers: readonly Server[],
  { notices, noticeHours, now }: { notices: MaintenanceNotices; noticeHours: number; now: EpochMs },
): TooEarly | undefined {
  if (noticeHours === 0) return undefined;
  const early = servers.flatMap((server): { server: Server; why: string; from?: EpochMs }[] => {
    const notice = standingNotice(notices, server.id, { now });
    if (notice === undefined) return [{ server, why: 'its owner must be notified first' }];
    const from = earliestAfter(notice, noticeHours);
    return notice.email === null || from <= now ? [] : [{ server, why: formatNotice(notice), from }];
  });
  if (early.length === 0) return undefined;
  const finding = reasonsByName(
    (names) => `it is too early to shut down or cold-migrate ${names}`,
    early.map(({ server, why }) => ({ name: server.name, why })),
  );
  const tell = early.filter(({ from }) => from === undefined).map(({ server }) => server.id);
  const lastEnd = Math.max(...early.map(({ from = now }) => from));
  const until = tell.length === 0 ? toIso(lastEnd) : undefined;
  return { reason: { code: 'notice-period', facts: { finding, until } }, tell };
}
