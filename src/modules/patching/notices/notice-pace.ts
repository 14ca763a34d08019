/**
 * One update or reboot fixes many findings, so an owner has one thing to do for a server. Its oldest open request sets
 * the pace of her notices, and those list the later findings. Only an urgent finding interrupts that pace.
 */
import { isUrgent } from '../findings/finding-history.ts';
import type { NoticeTrigger } from './notice-triggers.ts';
import type { NoticeFinding } from './notice-types.ts';

/** A finding of a server, and what it would cause if it were the only one. */
export interface PatchRequest {
  readonly entry: NoticeFinding;
  readonly trigger: NoticeTrigger;
  /** The owner has been told of it, and is still expected to act. */
  readonly isAwaited: boolean;
}

/** The triggers of the requests of one server, in the same order. */
export function paceTriggers(requests: readonly PatchRequest[], now: Date): NoticeTrigger[] {
  let oldest: PatchRequest | undefined;
  for (const request of requests)
    if (request.isAwaited && (oldest === undefined || request.entry.askedBy < oldest.entry.askedBy))
      oldest = request;
  if (oldest === undefined) return requests.map(({ trigger }) => trigger);
  const lead = oldest.entry;
  const nextAt = 'news' in oldest.trigger ? now.getTime() : oldest.trigger.nextAt;
  return requests.map(({ entry, trigger }) => {
    const isLater = entry !== lead && entry.askedBy >= lead.askedBy;
    return isLater && !isUrgent(entry.finding) && canWait(trigger, entry, nextAt)
      ? { quiet: 'grace', nextAt }
      : trigger;
  });
}

/** `nextAt` is the time of the next notice about the oldest request. No deadline may pass before its owner has heard of it. */
function canWait(trigger: NoticeTrigger, { askedBy }: NoticeFinding, nextAt: number | undefined): boolean {
  if ('quiet' in trigger) return trigger.quiet === 'grace';
  if (trigger.news === 'escalated') return true;
  if (nextAt === undefined || trigger.news === 'resolved') return false;
  return trigger.news === 'reminder' || nextAt < Date.parse(askedBy);
}
