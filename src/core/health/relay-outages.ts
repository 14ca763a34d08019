/** A short outage of the relay of which nobody could be told gets no mail of its own, but a line in the next report. */
import { formatDuration } from '../../common/format.ts';
import { HOUR_MS } from '../../common/time/duration.ts';
import type { StepScope } from '../engine/job.ts';
import { defineTable } from '../engine/table-name.ts';
import type { Outage } from './outage.ts';
import type { Fault } from './trouble.ts';

/** How long the latest such outage has lasted, in ms, under the key `UNTOLD`. */
export const RELAY_OUTAGES = defineTable<number>('relay-outages');
export const UNTOLD = 'untold';

/** After a longer outage, mails may have come too late, so its end is news of its own. */
const SHORT_MS = 3 * HOUR_MS;

export function isShortRelayOutage(
  { since, wellSince }: Required<Outage>,
  faults: readonly Fault[],
): boolean {
  return faults.length > 0 && faults.every(({ kind }) => kind === 'relay') && wellSince - since <= SHORT_MS;
}

/** Returns the sentence for a report, once. For use inside a step. */
export async function takeRelayOutage({ table }: StepScope): Promise<string | undefined> {
  const lastedMs = await table(RELAY_OUTAGES).get(UNTOLD);
  if (lastedMs === undefined) return undefined;
  table(RELAY_OUTAGES).delete(UNTOLD);
  return `The mail relay was away for ${formatDuration(lastedMs)}, so some mails were delayed.`;
}
