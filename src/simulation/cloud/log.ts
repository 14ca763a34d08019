/** Event log of the simulated cloud, in order, for checks from outside. */

/** Hypervisors are given by name; times are ms since the epoch in simulated time. */
export type LoggedEvent = { readonly at: number } & (
  | { readonly what: 'cordoned'; readonly hypervisor: string; readonly reason: string }
  | { readonly what: 'uncordoned'; readonly hypervisor: string }
  | {
      readonly what: 'migration asked';
      readonly server: string;
      readonly from: string;
      readonly kind: MigrationKind;
    }
  | {
      readonly what: 'migration began';
      readonly server: string;
      readonly from: string;
      readonly kind: MigrationKind;
    }
  | { readonly what: 'moved'; readonly server: string; readonly from: string; readonly to: string }
  | {
      readonly what: 'migration ended';
      readonly server: string;
      readonly from: string;
      readonly kind: MigrationKind;
      readonly status: string;
    }
  | { readonly what: 'allocation left'; readonly consumer: string; readonly hypervisor: string }
  | { readonly what: 'server came' | 'server went'; readonly server: string; readonly hypervisor: string }
  | { readonly what: 'guest stopped' | 'guest started'; readonly server: string; readonly hypervisor: string }
  /** A running guest stopped without being asked to. */
  | { readonly what: 'guest died'; readonly server: string; readonly hypervisor: string }
  | { readonly what: 'guest powered off'; readonly server: string; readonly hypervisor: string }
  /** Masakari has stopped and started a dead guest, or Nova has resumed it after its hypervisor booted. */
  | {
      readonly what: 'guest repaired' | 'guest resumed';
      readonly server: string;
      readonly hypervisor: string;
    }
  | { readonly what: 'evacuated'; readonly server: string; readonly from: string; readonly to: string }
  /** Nobody has asked for the `went down` that follows. */
  | { readonly what: 'crashed'; readonly hypervisor: string; readonly kernel: string }
  | { readonly what: 'reboot asked' | 'reboot refused'; readonly hypervisor: string }
  /** `guests`: servers that were running on it. */
  | { readonly what: 'went down'; readonly hypervisor: string; readonly guests: readonly string[] }
  /** `servers`: those whose disks were on it, in any state. */
  | { readonly what: 'erased'; readonly hypervisor: string; readonly servers: readonly string[] }
  /** `qemu`: the version of its package, if that has ever been updated. */
  | { readonly what: 'booted'; readonly hypervisor: string; readonly kernel: string; readonly qemu?: string }
  | { readonly what: 'service up'; readonly hypervisor: string; readonly id: string }
);

type MigrationKind = 'live-migration' | 'migration' | 'resize' | 'evacuation';
type WithoutTime<H> = H extends unknown ? Omit<H, 'at'> : never;
/** An event that happens now. */
export type NewLogEvent = WithoutTime<LoggedEvent>;
