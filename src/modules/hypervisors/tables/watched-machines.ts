/** What is stored to notice that a machine has crashed after Nightshift rebooted it. */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { UntriedStarts } from '../names/untried-starts.ts';
import { type Update } from '../names/update.ts';
import { type Trial } from './trial.ts';
import { LOSS_INSTANTS, type NoticedLoss } from './watched-servers.ts';

/**
 * The hypervisors and controllers that have passed their checks after a reboot or a maintenance, and the hypervisors that
 * have fallen silent or have sent one to a new image, by name.
 */
export const WATCHED_MACHINES = defineConvertedTable<WatchedMachine>('untried-hosts', {
  storedAs: { hasKeptFirstGuest: 'isTried' },
  isReadOften: true,
  instants: {
    at: true,
    firstGuestAt: true,
    imageDrain: { at: true },
    boot: {
      since: true,
      bootIdSince: true,
      guestsSince: true,
      earlierGuests: { from: true, until: true },
      stalledAt: true,
      endedAt: true,
      crashes: { at: true, noticedAt: true },
    },
    silence: { at: true, noticedAt: true, endedAt: true, guests: LOSS_INSTANTS },
  },
});

export type WatchedMachine = {
  /** When the row was written, if that is known. */
  readonly at?: EpochMs;
  readonly firstGuestAt?: EpochMs;
  /** The first server that it has received since has stayed well, so that others may follow. */
  readonly hasKeptFirstGuest?: true;
  /** Absent unless Nightshift has rebooted it. */
  readonly boot?: WatchedBoot;
  /** Its latest silence, unless that has turned out to be a crash of which `boot` or the lost servers tell. */
  readonly silence?: Silence;
  readonly imageDrain?: ImageDrain | undefined;
};

/** At that time, the first guest of this hypervisor arrived on a new QEMU in a container, on whichever host. */
export type ImageDrain = {
  readonly version: string;
  readonly at: EpochMs;
  readonly kind?: string | undefined;
};

export type WatchedMachines = Readonly<Record<string, WatchedMachine>>;

export type WatchedBoot = Update & {
  readonly kind: 'hypervisor' | 'controller';
  /** When it passed its checks. */
  readonly since: EpochMs;
  readonly run: string;
  /** The boot id that it should have. Absent while it is down after a crash. */
  readonly bootId?: string;
  /** When it was first found with that id, if it has booted again since its checks. */
  readonly bootIdSince?: EpochMs | undefined;
  /** The binaries of the compute service and the network agents that came back after the reboot. */
  readonly services: readonly string[];
  /** Absent while it has no running guests. */
  readonly guestsSince?: EpochMs | undefined;
  /** The periods with guests that have ended, oldest first. */
  readonly earlierGuests?: readonly GuestPeriod[] | undefined;
  /** During its trial, a guest has fallen silent, or all are in doubt. Meanwhile it has no `guestsSince`. */
  readonly lacksLivingGuests?: true | undefined;
  /** `updateProbe` has found more on it while other hosts wait for its batch, so it no longer speaks for that. */
  readonly isDueAgain?: true | undefined;
  /** Absent for controllers, and if no rings are known for this boot. */
  readonly trial?: Trial | undefined;
  /** The site's ring settings when `trial` was written, which is done again after an edit. Absent if they are unknown. */
  readonly siteRings?: string;
  /** Why its test server has shown nothing. */
  readonly untriedStarts?: UntriedStarts | undefined;
  /** The ids of the images from which its test servers have booted. Absent if it has made no test. */
  readonly bootedImages?: readonly string[] | undefined;
  /** When it fell silent while the other machines kept answering. */
  readonly stalledAt?: EpochMs | undefined;
  /** Oldest first. */
  readonly crashes: readonly Crash[];
  /** When the watch ended early, because Nightshift or an operator took the machine down or changed its kernel. */
  readonly endedAt?: EpochMs;
};

export type GuestPeriod = { readonly from: EpochMs; readonly until: EpochMs };
export type GuestTimes = Pick<WatchedBoot, 'guestsSince' | 'earlierGuests'>;

/** For this long after a reboot, harm on the machine is put down to its update. */
export const RECENT_REBOOT_MS = 7 * DAY_MS;

export function isWatched(boot: WatchedBoot | undefined, now: EpochMs): boot is WatchedBoot {
  return boot !== undefined && boot.endedAt === undefined && now - boot.since < RECENT_REBOOT_MS;
}

/** `down`: it has stopped answering. `rebooted`: it was never seen down, but answers with another boot id. */
export type Outage = { readonly kind: 'down' | 'rebooted'; readonly at: EpochMs };

export type Crash = Outage & {
  readonly noticedAt: EpochMs;
  /** Whether the crash is put down to the kernel, and has stopped its rollout. */
  readonly isBlamed: boolean;
  /** The machine cannot tell how its boot has ended, so somebody may have rebooted it. */
  readonly isUncertain?: true | undefined;
  /** Hypervisors that lack its update, or got that in another night, went down at the same time. */
  readonly isShared?: true | undefined;
  /** Some of those hypervisors, until they answer and show whether they really went down. */
  readonly witnesses?: readonly string[] | undefined;
  /** The machine has crashed at least three times within a day. */
  readonly isRecurring?: true | undefined;
  readonly isReported?: true;
  /** It was recorded without a mail, because operators had recently heard that the machine keeps crashing. */
  readonly isMuted?: true | undefined;
};

/** The machine answers neither Nova nor SSH. It may have crashed, or only have lost its management network. */
export type Silence = Pick<Crash, 'at' | 'noticedAt' | 'isBlamed' | 'isShared' | 'witnesses'> & {
  /** The machine has stalled before during the trial of its update, which therefore stays stopped. */
  readonly isRepeated?: true | undefined;
  /** The run that has rebooted the machine or has moved a server to it, or else the one that has noticed the silence. */
  readonly run: string;
  /** Absent if Nightshift has not rebooted the machine. */
  readonly bootId?: string | undefined;
  /** The losses to record if it turns out to have crashed. */
  readonly guests: readonly NoticedLoss[];
  /** How far the mails have got. Owners hear of a silence only if it lasts. */
  readonly told: 'nobody' | 'operators' | 'owners' | 'end';
  /** It has crashed, but Nightshift had not rebooted it. Its guests have been recorded as lost. */
  readonly hasCrashed?: true | undefined;
  /** When it was found answering again. */
  readonly endedAt?: EpochMs;
  /** It was silent because somebody had rebooted it. */
  readonly wasRebooted?: true | undefined;
  /** At that time it answered over SSH, but its compute service had not reconnected. */
  readonly isServiceDown?: true | undefined;
};
