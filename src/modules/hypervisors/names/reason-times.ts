/** Reads the times in the facts of a reason. Those are ISO strings, because reasons are part of journals and of the JSON. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Reason, ReasonFacts } from './reason.ts';

/** When the obstacle began, if its facts say so. */
export function startOfReason({ code, facts }: Reason): EpochMs | undefined {
  if (code === 'breaker-open') return Date.parse(facts.since);
  if (code === 'drain-failed') return Date.parse(facts.since ?? facts.at);
  if (code === 'futile-reboot' || code === 'reboot-failed' || code === 'unverified')
    return Date.parse(facts.at);
  return undefined;
}

export function startOfRestarts({ from }: ReasonFacts['restart-planned']): EpochMs {
  return Date.parse(from);
}

/** When the notice periods of a hypervisor's servers end. Undefined while an owner has yet to be notified. */
export function endOfNotices({ code, facts }: Reason): EpochMs | undefined {
  if (code === 'notice-period') return facts.until === undefined ? undefined : Date.parse(facts.until);
  if (code !== 'restart-planned') return undefined;
  return facts.servers.every(({ notifiedAt }) => notifiedAt !== undefined)
    ? startOfRestarts(facts)
    : undefined;
}
