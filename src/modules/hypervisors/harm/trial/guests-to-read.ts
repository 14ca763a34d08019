/** Chooses the guests whose signs of life are read again, so that a ring sees harm that comes hours after a move. */

import { memoize } from '../../../../common/memoize.ts';
import { HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import { type EpochMs } from '../../../../common/time/instant.ts';
import { type WatchedMachines } from '../../tables/watched-machines.ts';
import { type CheckedServer, type WatchedServer } from '../../tables/watched-servers.ts';
import { stateOfMachine } from '../crashed-machines/crashes.ts';
import { withoutPackets } from '../signs/judge-signs.ts';
import { isOnTrial } from './stage.ts';
import { stageOn, trialKey } from './watched-boots.ts';

export const TRIAL_READING_MS = HOUR_MS;
const MOST_OF_A_KIND = 40;
/** A run also looks at so many guests of each hypervisor before its plan and before its report. */
const SAMPLE_OF_A_HOST = 2;
const SAMPLED_AFTER_MS = MINUTE_MS;

interface Watched {
  readonly servers: readonly WatchedServer[];
  readonly machines: WatchedMachines;
  readonly now: EpochMs;
}

/** The guests of the trials that are under way, unless a reading of the last hour is stored. */
export function listHourlyGuests(watched: Watched): CheckedServer[] {
  return selectOnTrial(listUnreadOfKinds(watched), watched.machines, () => watched.now);
}

/** Includes those of `listHourlyGuests`. A guest that was last seen alive during a trial is read once more after it. */
export function listGuestsToRead(
  watched: Watched,
  isOfThisRun: (guest: WatchedServer) => boolean,
): CheckedServer[] {
  const { machines, now } = watched;
  const ofHosts = sampleLiving(watched, (hypervisor) => hypervisor, SAMPLE_OF_A_HOST).filter(
    ({ signs }) => now - signs.readAt >= SAMPLED_AFTER_MS,
  );
  const ofTrials = selectOnTrial(
    [...listUnreadOfKinds(watched), ...ofHosts],
    machines,
    ({ signs }) => signs.readAt,
  );
  return [...new Set([...ofTrials, ...ofHosts.filter(isOfThisRun)])];
}

function listUnreadOfKinds(watched: Watched): CheckedServer[] {
  const { machines, now } = watched;
  return sampleLiving(
    watched,
    memoize((hypervisor: string) => trialKey(machines[hypervisor]!.boot!)),
    MOST_OF_A_KIND,
  ).filter(({ signs }) => now - signs.readAt >= TRIAL_READING_MS);
}

/** The guests with the most signs in each group of rebooted hypervisors. One failed reading does not drop a guest. */
function sampleLiving(
  { servers, machines, now }: Watched,
  groupOf: (hypervisor: string) => string,
  count: number,
): CheckedServer[] {
  const living = servers.filter((server): server is CheckedServer => {
    const { signs, isDeleted, hypervisor } = server;
    if (signs === undefined || isDeleted || stateOfMachine(machines[hypervisor], now) !== 'running')
      return false;
    const wasAlive = signs.state === 'alive' || (signs.state === 'unknown' && signs.isRepeat === true);
    return wasAlive && withoutPackets(signs.expected).length > 0;
  });
  return [...Map.groupBy(living, ({ hypervisor }) => groupOf(hypervisor)).values()].flatMap((guests) =>
    guests
      .toSorted((a, b) => b.signs.expected.length - a.signs.expected.length || a.since - b.since)
      .slice(0, count),
  );
}

/** A stage only rises with time, so each trial is asked about its guests only until one lies beyond its end. */
function selectOnTrial(
  guests: readonly CheckedServer[],
  machines: WatchedMachines,
  timeOf: (guest: CheckedServer) => EpochMs,
): CheckedServer[] {
  const isBeyond = (guest: CheckedServer): boolean =>
    !isOnTrial(stageOn(guest.hypervisor, machines, timeOf(guest)));
  return [...Map.groupBy(guests, ({ hypervisor }) => trialKey(machines[hypervisor]!.boot!)).values()].flatMap(
    (alike) => {
      const inOrder = alike.toSorted((a, b) => timeOf(a) - timeOf(b));
      return isBeyond(inOrder.at(-1)!) ? inOrder.slice(0, inOrder.findIndex(isBeyond)) : inOrder;
    },
  );
}
