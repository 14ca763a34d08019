/**
 * The entries of an owner's list: what is planned for a server, what she has to do, and what has happened.
 * `notices/mails/describe-list.ts` puts them into words. Kinds and facts are stored, so never rename them.
 */
import type { EpochMs } from '../../../common/time/instant.ts';
import type { MoveBan } from './outage-plan.ts';
import type { ServerCause } from './server-cause.ts';

export type ListedServer = {
  readonly id: string;
  readonly name: string;
  readonly projectId?: string;
  /** The name of the project. */
  readonly project?: string;
  readonly address?: string;
};

/** What the owner can do herself. */
type Remedy = { readonly text: string; readonly command: string };

/**
 * How long a drain without a date keeps a server off. `offForMs` takes the place of an end that would come before the
 * notice period is over.
 */
export type StopLength = { readonly until?: EpochMs | undefined; readonly offForMs?: number | undefined };

/** The hypervisor is switched off at a date, whatever the owner answers. */
type OutageNotice = {
  readonly kind: 'outage';
  /**
   * `possible`: the server is shut down only if its move fails. `left`: Nightshift does not shut it down. `host-down`:
   * nobody can shut it down or move it. `move`: the hypervisor is retired, so the server is restarted on another one, in a
   * night between `from` and `until`.
   */
  readonly how: 'stop' | 'possible' | 'left' | 'host-down' | 'move';
  readonly ban?: MoveBan | undefined;
  /** The vendor of its new CPU, if that is another. */
  readonly cpu?: string | undefined;
  readonly from: EpochMs;
  readonly until: EpochMs;
  /** In the operator's words. */
  readonly reason: string;
  /** These dates replace those of an earlier mail. */
  readonly isRenewed?: boolean;
};

/** Absent if Nightshift has shut the server down. `unknown`: its hypervisor is out, and nobody has seen the server since. */
type WentOff = { readonly wentOff?: 'lost-power' | 'unknown' | undefined } & OfOutage;

/** The reason that the notice of an outage gave. */
type OfOutage = { readonly outageReason?: string | undefined };

/** An entry that starts a notice period. Nothing happens before `from`. */
export type PlannedEntry =
  /** A restart without the owner's consent, in one of the nights from `from` to `until`. */
  | {
      readonly kind: 'restart';
      /** Why it cannot be moved, such as `device`. `spare`: it is restarted only if the room for it runs out. */
      readonly cause: string;
      readonly from: EpochMs;
      readonly until: EpochMs;
      /** The latest time that the owner can choose instead, if there is a later one. */
      readonly lastChoice?: EpochMs;
      /** The date was put off to serve several updates with one restart. */
      readonly isLate?: true;
      /** It is migrated cold to an older CPU, and so loses CPU features. */
      readonly olderCpu?: true | undefined;
      /** How long servers are usually down. */
      readonly minutes?: number;
      /** This date replaces that of an earlier notice. */
      readonly isRenewed?: boolean;
      /** The owner's request for an exception, which the operators have declined for this reason. */
      readonly declined?: { readonly until: EpochMs; readonly why: string };
    }
  /** The server's drain policy or its owner allows this. `status` is Nova's. */
  | ({ readonly kind: 'stop' | 'cold-move'; readonly from: EpochMs; readonly status?: string } & StopLength)
  /** The paused server runs for a moment, so that it can be moved again. */
  | { readonly kind: 'unpause'; readonly from: EpochMs }
  /** The server is live-migrated, and lacks its SR-IOV port meanwhile. */
  | { readonly kind: 'network-gap'; readonly from: EpochMs }
  /** A run waits for the owner's consent to a restart. */
  | {
      readonly kind: 'question';
      readonly from: EpochMs;
      readonly deadline: EpochMs;
      readonly hypervisor: string;
      /** Why the hypervisor needs a reboot, and why the server cannot be moved. */
      readonly need: string;
      readonly why: string;
      /** How long servers of its kind usually exist. */
      readonly outlook?: string;
      readonly status: string;
      readonly instead?: Remedy;
      readonly isReminder?: boolean;
      /** Only views add it, and `from` is then the time to which she has agreed. */
      readonly answer?: 'yes' | 'no';
    };

/** The server blocks a hypervisor, and its owner can change that. */
type Request = {
  readonly kind: 'request';
  readonly cause: ServerCause['code'];
  readonly by?: EpochMs;
  /** Her time is up, so the matter has gone to the operators. */
  readonly isOverdue?: true;
};

/** Why a restart does not happen on its announced date. */
export type DelayReason =
  | 'work-stopped'
  | 'machine-held'
  | 'update-on-trial'
  | 'no-room'
  | 'other-servers'
  | 'other-owner'
  | 'no-time'
  | 'late-notice';

/** What an earlier mail has announced. It is only for the wording of the mail that takes it back, and is not stored. */
type Announced = { readonly from: EpochMs; readonly reason?: string };

export type OutcomeEntry =
  /** `isUnconfirmed`: it was started, but nothing shows that its guest has booted. */
  | ({
      readonly kind: 'running-again';
      readonly downFrom: EpochMs;
      readonly downUntil?: EpochMs;
      readonly isUnconfirmed?: true | undefined;
    } & WentOff)
  /** Its signs of life are missing. Unless it `seemsToHang`, it has lost its network. */
  | { readonly kind: 'suspected'; readonly noticedAt: EpochMs; readonly seemsToHang: boolean }
  | { readonly kind: 'not-booted' | 'alive-again' | 'no-longer-suspected' }
  /** `down`: the work is in progress, and should end at `until`. `left-down`: somebody else has acted on the server since. */
  | ({
      readonly kind: 'down' | 'still-down' | 'left-down';
      readonly downFrom: EpochMs;
      readonly until?: EpochMs | undefined;
    } & WentOff)
  /** An announced outage no longer affects a server that Nightshift has not shut down. */
  | {
      readonly kind: 'outage-over';
      /** The last two end the notice of a `move`. */
      readonly how: 'moved' | 'called-off' | 'ended' | 'moved-without-restart' | 'stays';
      readonly outageReason?: OfOutage['outageReason'];
      readonly announced?: Announced | undefined;
    }
  | {
      readonly kind: 'harmed';
      readonly noticedAt: EpochMs;
      readonly stillRuns?: true | undefined;
      readonly isRecurring?: true | undefined;
      /** It has died with a hypervisor on which Nightshift had not worked. */
      readonly isUntouched?: true | undefined;
    }
  /** Its hypervisor has been silent since `noticedAt`, or has answered again without a crash. */
  | {
      readonly kind: 'unreachable' | 'reachable';
      readonly noticedAt: EpochMs;
      readonly wasRebooted?: true | undefined;
    }
  /** The restart has moved to another of the nights that were announced. */
  | {
      readonly kind: 'delayed';
      readonly from: EpochMs;
      readonly until: EpochMs;
      readonly reason?: DelayReason | undefined;
    }
  /** The notice of a brief unpause no longer counts. `isMoved`: the server is on another hypervisor, and paused. */
  | { readonly kind: 'unpause-over'; readonly isMoved?: true | undefined }
  /** The notice of a gap in the network no longer counts. `isMoved`: the server is on another hypervisor. */
  | { readonly kind: 'network-gap-over'; readonly isMoved?: true | undefined }
  /** The notice no longer counts. `isOff`: somebody else has shut the server down. */
  | {
      readonly kind: 'postponed' | 'called-off';
      readonly isOff?: boolean;
      readonly reason?: DelayReason | undefined;
      /** Set in a mail that was delayed past this date of the restart. A newer notice may have overtaken that mail. */
      readonly missedDate?: EpochMs;
      /** Set if the shutdown for a maintenance has used up the notice. */
      readonly announced?: Announced | undefined;
    };

export type OutageEntry = OutageNotice | OutcomeEntry;

export type ListEntry = { readonly server: ListedServer } & (
  | PlannedEntry
  | { readonly kind: 'live-move'; readonly from: EpochMs }
  | Request
  | OutageEntry
);

export const ENTRY_INSTANTS = {
  from: true,
  until: true,
  lastChoice: true,
  missedDate: true,
  declined: { until: true },
  deadline: true,
  by: true,
  downFrom: true,
  downUntil: true,
  noticedAt: true,
} as const;

export type EntryOf<Kind extends ListEntry['kind']> = ListEntry & { readonly kind: Kind };

export function isPlannedEntry(entry: ListEntry): entry is EntryOf<PlannedEntry['kind']> {
  return ['restart', 'stop', 'cold-move', 'unpause', 'network-gap', 'question'].includes(entry.kind);
}

/** The entry asks for something, or announces work. Any other tells what has become of earlier work. */
export function isAboutFuture(entry: ListEntry): boolean {
  return isPlannedEntry(entry) || ['request', 'live-move', 'outage'].includes(entry.kind);
}

/** Whether it tells of a machine that has failed or fallen silent, which says nothing about a maintenance. */
export function isAboutFault(entry: ListEntry): boolean {
  if (entry.kind === 'harmed') return entry.isUntouched === true;
  return entry.kind === 'unreachable' || entry.kind === 'reachable';
}

/** The server stays off until a maintenance ends, so this is more than a restart. */
export function isLongStop(entry: ListEntry): boolean {
  return entry.kind === 'stop' && (entry.until ?? entry.offForMs) !== undefined;
}

/** The server will be off from `from` to `until`, or may be. */
export function isOffForOutage(
  entry: ListEntry,
): entry is EntryOf<'outage'> & { readonly how: Exclude<OutageNotice['how'], 'move'> } {
  return entry.kind === 'outage' && entry.how !== 'move';
}
