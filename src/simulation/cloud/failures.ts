/** Failures of real clouds that the simulator can inject, with rules for when and where. */

/** The operation that a failure affects. */
export type FaultyOperation =
  'migration' | 'arrival' | 'connection' | 'guest' | 'abort' | 'reboot' | 'cordon';

interface FailureMode {
  readonly on: FaultyOperation;
  /** Observable effect. */
  readonly means: string;
}

/** The `hypervisor` of a rule is the source of a migration, but the destination of an arrival, a connection or a guest. */
export const FAILURES = {
  'never converges': {
    on: 'migration',
    means: 'the guest dirties memory faster than it is copied, so the migration never completes',
  },
  busy: { on: 'migration', means: 'it completes only when Nova has raised the permitted pause three times' },
  stuck: { on: 'migration', means: 'it is running, but nothing is copied' },
  slow: { on: 'migration', means: 'it takes the given number of seconds' },
  'saw-tooth': {
    on: 'migration',
    means: 'the remaining memory rises and falls, and it takes twice as long',
  },
  'dies when forced': {
    on: 'migration',
    means: 'it never converges, and forcing it kills the guest',
  },
  'one-way door': {
    on: 'arrival',
    means: 'a server on a rebooted hypervisor cannot move to one that was not rebooted',
  },
  'CPU differs': { on: 'arrival', means: 'the destination lacks CPU features of the guest' },
  'does not fit': { on: 'arrival', means: 'the destination has no free NUMA node for the guest' },
  unreachable: {
    on: 'connection',
    means: 'the source cannot connect to libvirt on the destination; Nova records no error',
  },
  'guest dies': { on: 'guest', means: 'it dies some seconds after it has arrived on a rebooted hypervisor' },
  'guest stays paused': {
    on: 'guest',
    means: 'it arrives paused on a rebooted hypervisor, and its status is ACTIVE',
  },
  'abort ends as failed': {
    on: 'abort',
    means: 'an aborted migration gets the status failed, not cancelled',
  },
  'abort comes too late': {
    on: 'abort',
    means: 'Nova accepts the abort of a running migration, which then completes',
  },
  'post-copy': {
    on: 'migration',
    means: 'it switches to post-copy half-way; from then on it reports no progress and cannot be aborted',
  },
  unsupported: { on: 'migration', means: 'the host cannot migrate a device of the guest (vTPM)' },
  'no valid host': { on: 'migration', means: 'the scheduler finds no host' },
  'allocation left': {
    on: 'migration',
    means: 'it completes, but Placement keeps the allocation on the source',
  },
  refuse: { on: 'migration', means: 'the pre-check between source and destination fails' },
  prefail: { on: 'migration', means: 'the destination cannot prepare itself (network, volumes)' },
  'Cinder down': { on: 'migration', means: 'the destination cannot reach Cinder to attach a volume' },
  'Neutron down': {
    on: 'migration',
    means: "Nova's conductor cannot reach Neutron, and leaves the running server in ERROR",
  },
  'volume not detached': {
    on: 'migration',
    means: 'it completes, but the boot volume stays attached to the source too',
  },
  fail: {
    on: 'migration',
    means: 'it fails half-way, and the guest keeps running on the source',
  },
  vanish: { on: 'migration', means: 'it is accepted, but never starts' },
  'left in ERROR': {
    on: 'migration',
    means: 'it fails half-way; the guest keeps running, but its status is ERROR',
  },
  'completed, not moved': {
    on: 'migration',
    means: 'its status is completed, but the server is still on the source',
  },
  'failed, but moved': {
    on: 'migration',
    means: 'its status is failed, but the server is on the destination',
  },
  'server lands': {
    on: 'cordon',
    means: 'a server that was being scheduled arrives some seconds after the cordon',
  },
  'taken over': { on: 'cordon', means: 'somebody else changes the reason some seconds later' },
  enabled: { on: 'cordon', means: 'somebody else enables it some seconds later' },
  'owner deletes': { on: 'cordon', means: 'an owner deletes a server, if possible while it is migrating' },
  'owner stops': { on: 'cordon', means: 'an owner shuts down a server that has not left yet' },
  'owner locks': { on: 'cordon', means: 'an owner locks a server that has not left yet' },
  'owner resizes': { on: 'cordon', means: 'an owner resizes a server, and never confirms that' },
  denied: { on: 'reboot', means: 'the host refuses' },
  ignored: {
    on: 'reboot',
    means: 'the host accepts the reboot, but does not go down',
  },
  'never back': { on: 'reboot', means: 'it never comes back up' },
  'old kernel': { on: 'reboot', means: 'it boots the old kernel' },
  'no service': { on: 'reboot', means: 'it is back, but its compute service is not' },
  'no network agent': {
    on: 'reboot',
    means: 'it is back, but one of its network agents is not',
  },
  'second service': { on: 'reboot', means: 'its compute service registers with a new id' },
  'no devices': { on: 'reboot', means: 'its virtual functions and GPUs are missing' },
  'failed unit': { on: 'reboot', means: 'one of its systemd units has failed' },
  'no uplink': {
    on: 'reboot',
    means: 'its network card is not in its bridge, although its agents are alive',
  },
  'no libvirt': { on: 'reboot', means: 'libvirt does not start, although its compute service reports' },
  'no KVM': { on: 'reboot', means: 'the KVM module is not loaded' },
  'no huge pages': { on: 'reboot', means: 'its huge pages are not reserved' },
  'less memory': { on: 'reboot', means: 'a quarter of its memory is missing' },
  'new driver': { on: 'reboot', means: 'a device that had no driver has one now, which is harmless' },
} as const satisfies Readonly<Record<string, FailureMode>>;

type FailureName = keyof typeof FAILURES;
/** Failures that affect the given operation. */
export type FailureOn<O extends FaultyOperation> = {
  [Name in FailureName]: (typeof FAILURES)[Name]['on'] extends O ? Name : never;
}[FailureName];

/** Injects a failure where `when` matches. Names are globs; absent conditions match everything. */
export interface FaultRule {
  readonly when?: {
    readonly hypervisor?: string;
    readonly server?: string;
    /** Only the nth time that the other conditions match, from 1. */
    readonly nth?: number;
    /** From 0 to 1, reproducible by the seed. */
    readonly probability?: number;
  };
  readonly what: FailureName;
  /** Duration for `slow`, or delay after a cordon or before a guest dies. */
  readonly seconds?: number;
  /** Number of matches so far. */
  seen?: number;
}
