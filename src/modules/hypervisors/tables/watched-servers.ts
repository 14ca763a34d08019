/** What is stored to notice that Nightshift's work has harmed a server. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable, defineTable } from '../../../core/engine/table-name.ts';
import { type Update } from '../names/update.ts';
import { SIGN_INSTANTS, type SignCheck, type Suspicion } from './signs-of-life.ts';
import type { Trial } from './trial.ts';

export const LOSS_INSTANTS = {
  since: true,
  noticedAt: true,
  settledAt: true,
  symptom: { at: true },
  ...SIGN_INSTANTS,
} as const;

/** The servers that were recently moved or restarted, by id. */
export const WATCHED_SERVERS = defineConvertedTable<WatchedServer>('watched-servers', {
  isReadOften: true,
  instants: { since: true, ...SIGN_INSTANTS },
});
/** The servers that were recently lost, by id. */
export const LOST_SERVERS = defineConvertedTable<LostServer>('lost-servers', { instants: LOSS_INSTANTS });

/** The watched servers that went down when somebody rebooted their hypervisor, by id, until the morning mail has looked. */
export const INTERRUPTED_SERVERS = defineTable<InterruptedServer>('interrupted-servers');

export type InterruptedServer = Pick<LostServer, 'id' | 'name' | 'hypervisor' | 'noticedAt'>;

export type WatchedServer = {
  readonly id: string;
  readonly name: string;
  /** `stayed`: its migration has failed. */
  readonly work: 'moved' | 'restarted' | 'stayed';
  /** Where that work has left it. */
  readonly hypervisor: string;
  readonly since: EpochMs;
  readonly run: string;
  /** The QEMU of the container on which it has arrived, if that was being rolled out. */
  readonly image?: NewImage | undefined;
  /** Its guest was already paused before the work. */
  readonly wasPaused?: true;
  /** Ids of the volumes that Cinder has not detached from the source of its migration. */
  readonly staleVolumes?: readonly string[];
  /** It has answered the probe of the option `monitor` afterwards. */
  readonly hasResponded?: true;
  /** It was deleted afterwards, so nothing says whether it was well. */
  readonly isDeleted?: true;
  /** Absent if it had no sign of life that could be read. */
  readonly signs?: SignCheck | undefined;
  /** The latest time that its signs were missing. */
  readonly suspicion?: Suspicion | undefined;
};

export type NewImage = { readonly version: string; readonly trial?: Trial | undefined };

export type CheckedServer = WatchedServer & { readonly signs: SignCheck };

export type Symptom =
  | { readonly kind: 'error' | 'paused' }
  /** `afterwards`: what its owner or Masakari had done about it when the loss was noticed. */
  | {
      readonly kind: 'stopped';
      readonly at?: EpochMs;
      readonly afterwards?: 'started' | 'deleted';
      /** libvirt's log shows that the guest did not shut itself down. */
      readonly isQemuLost?: true;
      /** The command that sudo would have to allow, so that this log can be read. */
      readonly missingRule?: string;
      /** The log could not be read, because the hypervisor did not answer. */
      readonly isHostSilent?: true;
    }
  /** Its hypervisor went down or booted. Nova may have resumed the server since, or have rebuilt it elsewhere. */
  | { readonly kind: 'host-crashed' | 'evacuated'; readonly at: EpochMs }
  | { readonly kind: 'silent'; readonly address: string };

export type LostServer = Omit<WatchedServer, 'work'> & {
  /** `hosted`: Nightshift has not touched the server. */
  readonly work: WatchedServer['work'] | 'hosted';
  /** Nor has it recently rebooted its hypervisor, so its work cannot be the cause. */
  readonly isUntouched?: true | undefined;
  readonly symptom: Symptom;
  readonly noticedAt: EpochMs;
  /** Whether the loss is put down to Nightshift's work. Otherwise it may be a coincidence. */
  readonly isBlamed: boolean;
  /** It is blamed only because its QEMU was lost during a trial, long after the move. Other work may go on. */
  readonly stopsOnlyUpdate?: true | undefined;
  /** The recent update of its hypervisor, if that is suspected. Likewise, `image` is kept only if it is suspected. */
  readonly kernel?: string;
  readonly brings?: Update['brings'];
  /** It has died again with a hypervisor that keeps crashing. */
  readonly isRecurring?: true | undefined;
  /** Only Nova's record is in ERROR: libvirt has shown the guest on its source alone, and no sign of life was missing. */
  readonly stillRuns?: FailedMove | undefined;
  /** Because it still runs, it was counted as one failed hypervisor, and not as harm. */
  readonly isTolerated?: true | undefined;
  readonly isReported?: true;
  /** What a later look has shown. `settled`: it has run again, or somebody has deleted it or chosen to leave it off. */
  readonly fate?: 'down' | 'settled' | undefined;
  /** When it was seen to be settled, if that is known. */
  readonly settledAt?: EpochMs;
};

/** `untriedKernel` and `brings` are the target's update, if that was on trial. Nova may have failed before it chose one. */
export type FailedMove = {
  readonly target?: string | undefined;
  readonly untriedKernel?: string | undefined;
  readonly brings?: Update['brings'];
};

export type NoticedLoss = Omit<LostServer, 'isBlamed'>;

/** The server has died with its hypervisor. The verdict on that machine then decides what stops. */
export function isHostFailure({ symptom }: NoticedLoss): boolean {
  return symptom.kind === 'host-crashed' || symptom.kind === 'evacuated';
}

/** The ids of the lost servers that may say something about Nightshift's work. */
export function listLostAfterWork(lost: ReadonlyMap<string, LostServer>): string[] {
  return [...lost].flatMap(([id, { isUntouched }]) => (isUntouched ? [] : id));
}

/** Other losses may be the owner's own doing, such as `poweroff` in the guest. */
export function isOurHarm(loss: LostServer): boolean {
  return loss.isBlamed || isHostFailure(loss);
}

/** A server whose signs of life are missing, or have been. */
export type Suspect = WatchedServer & { readonly suspicion: Suspicion };

export function isSuspect(server: WatchedServer | undefined): server is Suspect {
  return server?.suspicion !== undefined && server.suspicion.end === undefined;
}

export function hasNotBooted(server: WatchedServer | undefined): server is Suspect {
  return isSuspect(server) && server.suspicion.kind === 'not-booted';
}

/** Its signs are missing, but that has stopped nothing, and needs no operator. */
export function isLoneDoubt(server: WatchedServer | undefined): boolean {
  return isSuspect(server) && server.suspicion.isLone === true;
}
