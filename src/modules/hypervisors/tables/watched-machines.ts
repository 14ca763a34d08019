/** What is stored to notice that a machine has crashed after Nightshift rebooted it. Times are ISO 8601 in UTC. */
import { defineTable } from '../../../core/engine/table-name.ts';

/** The hypervisors and controllers that have passed their checks after a reboot or a maintenance, by name. */
export const WATCHED_MACHINES = defineTable<WatchedMachine>('untried-hosts');

export type WatchedMachine = {
  /** When the row was written. Absent in rows of earlier releases. */
  readonly at?: string;
  readonly firstGuestAt?: string;
  /** Its first guest has stayed well, so that others may follow. */
  readonly isTried?: true;
  /** Absent unless Nightshift has rebooted it. */
  readonly boot?: WatchedBoot;
};

export type WatchedMachines = Readonly<Record<string, WatchedMachine>>;

export type WatchedBoot = {
  readonly kind: 'hypervisor' | 'controller';
  readonly kernel: string;
  /** When it passed its checks. */
  readonly since: string;
  readonly run: string;
  /** The boot id that it should have. Absent while it is down after a crash. */
  readonly bootId?: string;
  /** The binaries of the compute service and the network agents that came back after the reboot. */
  readonly services: readonly string[];
  readonly guestsSince?: string;
  /** Oldest first. */
  readonly crashes: readonly Crash[];
  /** When the watch ended early, because Nightshift or an operator took the machine down or changed its kernel. */
  readonly endedAt?: string;
};

/** `down`: it does not answer. `rebooted`: it answers with another boot id. */
export type Outage = { readonly kind: 'down' | 'rebooted'; readonly at: string };

export type Crash = Outage & {
  readonly noticedAt: string;
  /** Whether the crash is put down to the kernel, and has stopped its rollout. */
  readonly isBlamed: boolean;
  readonly isReported?: true;
};
