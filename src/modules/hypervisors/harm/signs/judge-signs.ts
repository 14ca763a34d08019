/** Decides from a series of readings whether a guest has the signs of life that it had before its move or its restart. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { GuestDiagnostics } from '../../../openstack/fleet/cloud.ts';
import type { Sign, SignCheck, Suspicion } from '../../tables/signs-of-life.ts';
import { scaledMs, type WatchSettings, watchMs } from '../lost-servers/judge-servers.ts';

/** A field is undefined if it could not be read. */
export interface SignReading extends GuestDiagnostics {
  /** Nova refuses the diagnostics of a guest that is paused or off. */
  readonly isRunning?: boolean;
  readonly responds?: boolean;
  readonly arePortsActive?: boolean | undefined;
  /** Only Neutron says that they are not. */
  readonly isPortUnconfirmed?: true;
  readonly isAnyTunnelUp?: boolean | undefined;
}

const BACK_WITHIN_MS = 2 * MINUTE_MS;
const BOOTED_WITHIN_MS = 10 * MINUTE_MS;
/** QEMU maps all memory of such a guest and of its devices first, which takes long with large GPUs. */
const BOOTED_WITH_DEVICE_MS = 30 * MINUTE_MS;
export const LONGEST_CHECK_MS = BOOTED_WITH_DEVICE_MS + BACK_WITHIN_MS;
/** By default, Nova has the balloon report every ten seconds. */
const NEXT_BEAT_SECONDS = 11;
const FRESH_MS = 30_000;
/** The daemon looks every five minutes, and should always find a reading due. */
const LONGEST_PAUSE_MS = 4 * MINUTE_MS;

interface Moment {
  readonly now: EpochMs;
  readonly settings: WatchSettings;
}

/** Whether each sign is there. */
type Presence = Readonly<Record<Sign, boolean | undefined>>;

function toPresence(reading: SignReading, isBeating: (seconds: number) => boolean): Presence {
  const { heartbeatSeconds } = reading;
  return {
    packets: reading.hasSentPackets,
    heartbeat: heartbeatSeconds === undefined ? undefined : isBeating(heartbeatSeconds),
    ports: reading.arePortsActive,
    tunnels: reading.isAnyTunnelUp,
  };
}

/** For the single reading before the work. A wrong clock on the source only leaves the heartbeat unchecked. */
export function listPresentSigns(reading: SignReading, now: EpochMs): Sign[] {
  const presence = toPresence(reading, (seconds) => isFresh(seconds, now));
  return (Object.keys(presence) as Sign[]).filter((sign) => presence[sign]);
}

function isFresh(seconds: number, now: EpochMs): boolean {
  return seconds > 0 && Math.abs(now - seconds * 1000) <= FRESH_MS;
}

/** The heartbeat must have changed, and not just long ago. This works with any clock on the hypervisor. */
function hasKeptBeating(earlier: SignCheck['beat'], seconds: number, now: EpochMs): boolean {
  if (earlier === undefined || seconds === 0 || seconds === earlier.seconds) return false;
  const advancedMs = earlier.seconds === 0 ? 0 : (seconds - earlier.seconds) * 1000;
  return isFresh(seconds, now) || now - earlier.at - advancedMs <= FRESH_MS;
}

/** Packets count only after a start, because QEMU sends some in the name of a migrated guest, even of a dead one. */
export function expectSigns(
  before: readonly Sign[],
  work: Pick<SignCheck, 'isRestart'>,
  now: EpochMs,
): SignCheck {
  const lacking: Sign[] = work.isRestart ? ['packets', ...withoutPackets(before)] : withoutPackets(before);
  const expected = lacking.filter((sign) => before.includes(sign));
  return { ...work, state: 'awaited', expected, lacking, since: now, readAt: now };
}

/** Its first reading is due at once. */
export function repeatCheck(check: SignCheck, now: EpochMs): SignCheck {
  const aliveAt = lastAliveAt(check);
  return {
    ...check,
    aliveAt,
    state: 'awaited',
    lacking: withoutPackets(check.expected),
    since: now,
    isRepeat: true,
  };
}

/** Harm to the guest has happened after this time. */
function lastAliveAt({ state, readAt, aliveAt, since }: SignCheck): EpochMs {
  return state === 'alive' ? readAt : (aliveAt ?? since);
}

/** Whether a single reading of a guest that was alive gives reason to repeat its check. */
export function lacksAnySign({ expected, beat }: SignCheck, reading: SignReading, now: EpochMs): boolean {
  // The rules for lost servers judge a guest that is off or paused.
  if (reading.isRunning === false) return false;
  const presence = toPresence(reading, (seconds) => hasKeptBeating(beat, seconds, now));
  return withoutPackets(expected).some((sign) => presence[sign] === false);
}

export function withoutPackets(signs: readonly Sign[]): Sign[] {
  return signs.filter((sign) => sign !== 'packets');
}

/** A sign that cannot be read neither becomes missing, nor returns. */
export function advanceCheck(check: SignCheck, reading: SignReading, moment: Moment): SignCheck {
  const { now } = moment;
  const presence = toPresence(reading, (seconds) => hasKeptBeating(check.beat, seconds, now));
  const { heartbeatSeconds: seconds } = reading;
  const beat = seconds === undefined || seconds === check.beat?.seconds ? check.beat : { seconds, at: now };
  const lacking = check.lacking.filter((sign) => !presence[sign]);
  const next = { ...check, beat, lacking, readAt: now, isPortUnconfirmed: reading.isPortUnconfirmed };
  if (check.state === 'missing') return { ...next, state: next.lacking.length > 0 ? 'missing' : 'alive' };
  return { ...next, ...findVerdict(next, presence, moment) };
}

/** Returns undefined while there is reason to wait. */
function findVerdict(
  check: SignCheck,
  presence: Presence,
  { now, settings }: Moment,
): Partial<SignCheck> | undefined {
  const { lacking, expected, since, beat } = check;
  const absent = lacking.filter((sign) => presence[sign] === false);
  if (absent.length > 0 && now < deadlineOf(check)) return undefined;
  const missing = absent.filter((sign) => expected.includes(sign));
  const mayBeatAgain = beat !== undefined && now - beat.at < BACK_WITHIN_MS;
  const certain = missing.filter((sign) => sign !== 'heartbeat' || !mayBeatAgain);
  // A port that is in doubt must not hide a hang.
  if (certain.length < missing.length && isOnlyPortStatus({ ...check, lacking: certain })) return undefined;
  if (certain.length > 0) return { state: 'missing', lacking: certain };
  const mayBecomeReadable =
    lacking.some((sign) => expected.includes(sign)) && now - since < watchMs(settings);
  if (missing.length > 0 || mayBecomeReadable) return undefined;
  const hasOwnSign = expected.some((sign) => sign !== 'tunnels' && !lacking.includes(sign));
  return { state: (check.isRestart ? hasBooted(check) : hasOwnSign) ? 'alive' : 'unknown' };
}

/** A guest that is stuck in its initramfs has a heartbeat and an ACTIVE port. */
function hasBooted({ isRestart, lacking }: SignCheck): boolean {
  return isRestart && !lacking.includes('packets');
}

function deadlineOf({ since, isRestart, isRepeat, hasDevice }: SignCheck): EpochMs {
  if (!isRestart || isRepeat) return since + BACK_WITHIN_MS;
  return since + (hasDevice ? BOOTED_WITH_DEVICE_MS : BOOTED_WITHIN_MS);
}

function isOnlyPortStatus({ isPortUnconfirmed, lacking }: SignCheck): boolean {
  return isPortUnconfirmed === true && lacking.every((sign) => sign === 'ports');
}

/** A living guest has a new heartbeat after this time. */
export function beatMs(settings: WatchSettings): number {
  return scaledMs(NEXT_BEAT_SECONDS, settings);
}

/** Each reading is a call to nova-compute, so they become rarer as the wait goes on. */
export function isReadingDue(check: SignCheck, { now, settings }: Moment): boolean {
  const { state, since, readAt } = check;
  if (state !== 'awaited' && state !== 'missing') return false;
  if (readAt < since || (readAt < deadlineOf(check) && deadlineOf(check) <= now)) return true;
  const pauseMs = Math.max(beatMs(settings), (readAt - since) / 4);
  return now - readAt >= Math.min(pauseMs, LONGEST_PAUSE_MS);
}

/** For a check whose signs are missing. The suspicion is a lone one until it is found to stop something. */
export function toSuspicion(check: SignCheck): Suspicion {
  const { isRestart, isRepeat, expected, lacking, readAt } = check;
  const isPortUnconfirmed = isOnlyPortStatus(check) || undefined;
  const suspicion = {
    missing: lacking,
    noticedAt: readAt,
    told: 'nobody',
    isLone: true,
    isPortUnconfirmed,
  } as const;
  if (isRepeat) return { ...suspicion, kind: 'vanished' };
  if (!isRestart) return { ...suspicion, kind: 'not-back' };
  // A guest with a passthrough interface has no counters.
  const signOfBoot = expected.includes('packets') ? 'packets' : 'heartbeat';
  return { ...suspicion, kind: lacking.includes(signOfBoot) ? 'not-booted' : 'vanished' };
}
