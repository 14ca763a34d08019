/** When operators hear that a daemon cannot work, and that it works again: once each, however often its health flaps. */
import { MINUTE_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import type { Fault } from './trouble.ts';

export interface Outage {
  readonly since: EpochMs;
  /** When the daemon was first found well again. Absent while it has a fault. */
  readonly wellSince?: EpochMs;
  /** It has lasted long enough for an alarm, so its end is announced too. */
  readonly isAlarming: boolean;
}

const ALARM_AFTER_MS = MINUTE_MS;
/** A Redis at its limit accepts a write now and then. */
const OVER_AFTER_MS = 15_000;

/** The outage after another look at the daemon. `ended` is one whose end must be announced now. */
export function followOutage(
  known: Outage | undefined,
  faults: readonly Fault[],
  now: EpochMs,
): { readonly outage?: Outage; readonly ended?: Required<Outage> } {
  if (faults.length > 0) {
    const since = known?.since ?? Math.min(...faults.map((fault) => ('since' in fault ? fault.since : now)));
    return { outage: { since, isAlarming: known?.isAlarming === true || now - since >= ALARM_AFTER_MS } };
  }
  if (known === undefined) return {};
  const outage = { ...known, wellSince: known.wellSince ?? now };
  if (now - outage.wellSince < OVER_AFTER_MS) return { outage };
  return outage.isAlarming ? { ended: outage } : {};
}
