/** What has become of a notice whose server has not been interrupted. Mails and the owner's page both ask here. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ListEntry, OutcomeEntry } from '../../names/list-entry.ts';
import { Verdict } from '../../names/verdict.ts';
import type { Claim } from '../../tables/claims.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import type { ServerNotice } from '../../tables/owner-notices.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import type { ServerMove } from '../../tables/servers.ts';
import { hasExpired } from '../owner-notices.ts';

export type AnnouncedWork = NonNullable<ServerNotice['work']>;

/** The state of the hypervisor that a notice is about. */
export interface WorkFacts {
  readonly reboot?: Pick<RebootRecord, 'verdict' | 'at'>;
  readonly seen?: Pick<SeenHypervisor, 'answer'>;
  /** An operator's claim that is in force. */
  readonly claim?: Pick<Claim, 'until'>;
  readonly wait?: { readonly run: string } | undefined;
  /** The run that sent the notice has ended, or is about to. */
  readonly isRunOver: boolean;
  /** The server is on another hypervisor now, or its own has turned out to need no reboot. */
  readonly isUnneeded?: boolean;
}

/** The latest time that Nightshift took the running server down. */
export function lastInterruption(moves: readonly ServerMove[] = []): ServerMove | undefined {
  return moves.findLast(({ how, isStopped }) => (how === 'stop' || how === 'cold') && !isStopped);
}

/** When the server was running again after the interruption. Undefined if it has not been seen running. */
export function endOfInterruption({ how, endedAt, runningAt }: ServerMove): EpochMs | undefined {
  return how === 'cold' ? endedAt : runningAt;
}

export function isRebootedSince({ reboot }: Pick<WorkFacts, 'reboot'>, at: EpochMs): boolean {
  return reboot?.verdict === Verdict.rebooted && reboot.at > at;
}

/** Returns undefined while the notice stands. */
export function judgeUnusedNotice(
  notice: ServerNotice,
  work: AnnouncedWork,
  facts: WorkFacts,
  now: EpochMs,
):
  | Extract<OutcomeEntry['kind'], 'postponed' | 'called-off' | 'unpause-over' | 'network-gap-over'>
  | undefined {
  const end = findEndOfNotice(notice, work, facts, now);
  if (end !== undefined && notice.entry?.kind === 'network-gap') return 'network-gap-over';
  return end !== undefined && notice.entry?.kind === 'unpause' ? 'unpause-over' : end;
}

function findEndOfNotice(
  notice: ServerNotice,
  { kind }: AnnouncedWork,
  facts: WorkFacts,
  now: EpochMs,
): Extract<OutcomeEntry['kind'], 'postponed' | 'called-off'> | undefined {
  if (kind === 'wait' && (facts.wait?.run === notice.run || !facts.isRunOver)) return undefined;
  if (facts.isUnneeded || isFoundPatched(notice, kind, facts) || isRebootedSince(facts, notice.at))
    return 'called-off';
  const hasWaitEndedWithoutReboot = kind === 'wait';
  if (hasWaitEndedWithoutReboot || hasExpired(notice, now)) return 'postponed';
  const claimedUntil = kind === 'reboot' ? facts.claim?.until : undefined;
  return isDateMissed(notice, { claimedUntil, now }) ? 'postponed' : undefined;
}

/** A maintenance goes ahead even if the hypervisor needs no reboot. */
function isFoundPatched(notice: ServerNotice, kind: AnnouncedWork['kind'], { seen }: WorkFacts): boolean {
  return kind !== 'maintenance' && seen?.answer?.need === 'no' && seen.answer.at > notice.at;
}

/** Whether the announced date has passed, or an operator's claim of the hypervisor keeps it from being met. */
function isDateMissed(
  { restart, entry }: ServerNotice,
  { now, claimedUntil = now }: { readonly now: EpochMs; readonly claimedUntil: EpochMs | undefined },
): boolean {
  if (restart !== undefined) return restart.until <= Math.max(now, claimedUntil);
  if (entry?.kind === 'stop' && entry.until !== undefined && entry.until <= now) return true;
  const hasDateCome = entry !== undefined && 'from' in entry && entry.from <= now;
  return hasDateCome && claimedUntil > now;
}

/** Other notices say only that a server may be restarted, if the room for it runs out. */
export function isCertainRestart(entry: ListEntry | undefined): boolean {
  return entry?.kind === 'restart' && entry.cause !== 'spare';
}
