/** Before a server is interrupted because its live migration keeps failing, that migration gets one last try. */

import { formatCount } from '../../../../common/format.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { whyNotDisabledByUs } from '../../compute-service/steps/disable-and-enable.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { askGuests } from '../../probe/steps/ask-host.ts';
import { describeBlockingServers } from '../../state/describe-servers.ts';
import { STALE_RECORDS } from '../../tables/stale-records.ts';
import { decideDrain } from '../drain-policy.ts';
import { watchMs } from '../harm/judge-servers.ts';
import { whyHarmStopsRun } from '../harm/steps/find-harm.ts';
import { checkAfterWatchPeriod } from '../harm/steps/review-servers.ts';
import { whyCannotBeEmptied } from '../is-empty.ts';
import type { Guest } from './guest.ts';
import { type GuestsFound, loadGuestsFound, storeGuestsFound } from './guests-found.ts';
import { selectLeastHarmful } from './least-harmful-first.ts';
import { withTargets } from './migration-target.ts';
import { whyUnassigned } from './parallel-settings.ts';
import { awaitIdleGuests, type DrainStepSettings } from './read-guests.ts';
import { readLastChoiceTargets } from './record-arrivals.ts';
import { withFailedTargets } from './record-departures.ts';

/** The last try is made as if the migration had never failed, and nobody had allowed a restart. */
export function forLastTry(settings: DrainStepSettings): DrainStepSettings {
  return { ...settings, serversThatKeepFailing: [], agreed: undefined };
}

/** Returns the guest unchanged, unless its earlier failures are the only reason to interrupt it. */
export async function withLastTry(
  { cloud }: Context<unknown>,
  guest: Guest,
  settings: DrainStepSettings,
): Promise<Guest> {
  if (guest.by === 'live' || !settings.serversThatKeepFailing?.includes(guest.id)) return guest;
  const server = await cloud.server(guest.id);
  const mayMove = server !== undefined && decideDrain(server, forLastTry(settings)).does === 'live';
  return mayMove ? { ...guest, by: 'live', isLastTry: true } : guest;
}
