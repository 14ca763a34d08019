/** How long a step waits for an answer about its outcome before it asks a person. */

import { SCHEDULED_RUN, topRunOf } from '../../../common/run-names.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';

const PATIENCE_MS = 3 * HOUR_MS;

/** Nobody is watching a scheduled run, so it sits out an outage. Whoever has started another run is asked at once. */
export function patienceOf(run: string): number | undefined {
  return SCHEDULED_RUN.test(topRunOf(run)) ? PATIENCE_MS : undefined;
}
