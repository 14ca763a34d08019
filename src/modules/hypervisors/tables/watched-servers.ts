/** What is stored to notice that Nightshift's work has harmed a server. Times are ISO 8601 in UTC. */
import { defineTable } from '../../../core/engine/table-name.ts';

/** The servers that were recently moved or restarted, by id. */
export const WATCHED_SERVERS = defineTable<WatchedServer>('watched-servers');
/** The servers that were recently lost, by id. */
export const LOST_SERVERS = defineTable<LostServer>('lost-servers');

export type WatchedServer = {
  readonly id: string;
  readonly name: string;
  /** `stayed`: its migration has failed. */
  readonly work: 'moved' | 'restarted' | 'stayed';
  /** Where that work has left it. */
  readonly hypervisor: string;
  readonly since: string;
  readonly run: string;
  /** Its guest was already paused before the work. */
  readonly wasPaused?: true;
  /** Ids of the volumes that Cinder has not detached from the source of its migration. */
  readonly staleVolumes?: readonly string[];
  /** It has answered the probe of the option `monitor` afterwards. */
  readonly hasResponded?: true;
  /** It was deleted afterwards, so nothing says whether it was well. */
  readonly isDeleted?: true;
};

export type Symptom =
  | { readonly kind: 'error' | 'paused' }
  /** `afterwards`: what its owner or Masakari had done about it when the loss was noticed. */
  | { readonly kind: 'stopped'; readonly at?: string; readonly afterwards?: 'started' | 'deleted' }
  /** Its hypervisor went down or booted. Nova may have resumed the server since, or have rebuilt it elsewhere. */
  | { readonly kind: 'host-crashed' | 'evacuated'; readonly at: string }
  | { readonly kind: 'silent'; readonly address: string };

export type LostServer = Omit<WatchedServer, 'work'> & {
  /** `hosted`: Nightshift has not touched the server, but has rebooted its hypervisor. */
  readonly work: WatchedServer['work'] | 'hosted';
  readonly symptom: Symptom;
  readonly noticedAt: string;
  /** Whether the loss is put down to Nightshift's work. Otherwise it may be a coincidence. */
  readonly isBlamed: boolean;
  /** The kernel of its hypervisor, if Nightshift has recently rebooted that. */
  readonly kernel?: string;
  readonly isReported?: true;
};
