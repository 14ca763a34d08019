/**
 * The one type of reason, from the plan of a night to the end of a reboot: a code with its facts. Codes and the names of
 * facts are stored and are part of the JSON, so never rename them. Times are ISO 8601 in UTC.
 */
import type { Excess } from '../../openstack/fleet/above-capacity.ts';
import type { Resources } from '../../openstack/fleet/cloud.ts';
import type { Shortage } from '../../openstack/fleet/shortage.ts';
import type { ObstacleCode } from './obstacle.ts';
import type { PackageChange } from './package-changes.ts';
import type { RestartProhibition } from './restart-prohibition.ts';
import type { BlockingFacts } from './server-cause.ts';

/**
 * The facts of each reason by its code. Below, "it" is the hypervisor, and a `finding` is a sentence that says what was
 * found. `host-obstacles.ts` adds the reasons that follow from the state of one machine.
 */
export interface ReasonFacts extends Record<FindingCode, { readonly finding: string }> {
  /** No scheduled run will get to it. `pausedBy` is a member of an earlier ring whose fault is the cause. */
  readonly 'out-of-reach': { readonly finding: string; readonly pausedBy?: string | undefined };
  readonly 'breaker-open': {
    readonly name: string;
    readonly since: string;
    readonly why: string;
    readonly closesByItself?: true;
  };
  /** Its last reboot did not remove the need for one. */
  readonly 'futile-reboot': { readonly at: string; readonly why: string };
  /** `since`: the first failure since it booted. `isRepeated`: that was on an earlier night. */
  readonly 'drain-failed': {
    readonly at: string;
    readonly why: string;
    readonly since?: string;
    readonly isRepeated?: boolean;
  };
  /** The run has left it disabled. */
  readonly 'reboot-failed': {
    readonly at: string;
    readonly why: string;
    readonly run: string;
    readonly awaitsServers?: true;
    readonly awaitsSecondLook?: true | undefined;
    readonly retriesStart?: true | undefined;
    /** It passes the checks that it had failed. */
    readonly isHealed?: true | undefined;
    /** A person has enabled it since. */
    readonly isEnabled?: true | undefined;
    /** Its reinstallation has begun, so its next boot may erase it again. */
    readonly isErased?: true | undefined;
    /** That reinstallation was cancelled, so it cannot be resumed. */
    readonly isErasureCancelled?: true | undefined;
  };
  readonly 'in-maintenance': {
    readonly by: string;
    readonly reason: string;
    readonly until?: string;
    readonly isOverdue?: true | undefined;
    readonly isRetirement?: true | undefined;
    readonly isOutage?: true | undefined;
  };
  /** The run has rebooted a controller, and has ended before the controller passed its checks. */
  readonly unverified: { readonly at: string; readonly run: string };
  /** No scheduled run of `roll-services` may do what a controller needs. */
  readonly 'not-scheduled': Record<string, never>;
  readonly 'cell-down': { readonly invisibleServers: number };
  /** Placement lets no server leave it. `command` raises its allocation ratios. */
  readonly 'above-capacity': { readonly excess: readonly Excess[]; readonly command?: string };
  /** Because of a stuck migration or a guest that Nova does not know, it would not be empty if all its servers left. */
  readonly occupied: { readonly finding: string };
  /** It is to leave a rejected kernel, but these guests seem hung or cut off, and no drain moves such a guest. */
  readonly 'harmed-guests': { readonly servers: readonly string[] };
  /** These servers have left it by a resize that nobody has confirmed, so they may be reverted to it. */
  readonly 'resized-away': { readonly servers: readonly ResizedServer[] };
  /** Migrations of several servers off it have failed, and none has succeeded. `at`: the latest failure. */
  readonly 'no-departures': { readonly at: string; readonly retryAt: string; readonly why?: string };
  readonly 'servers-block': { readonly servers: readonly BlockingServer[] };
  readonly 'stop-refused': { readonly servers: readonly (ServerFinding & { readonly askAgainAt: string })[] };
  /** The run that was waiting for its servers has not noticed yet that somebody has enabled it. */
  readonly 'enabled-during-wait': { readonly run: string };
  /** Like hypervisors have room for its servers, but lack these CPU features. */
  readonly 'cpu-feature-lost': { readonly features: readonly string[] };
  /** The hypervisors that its servers can reach have too little free capacity in total. */
  readonly 'capacity-missing': Shortage & {
    /** The memory that must stay free in the pool, if that is known. */
    readonly keepFreeMb?: number;
    /** The site has set `owners.otherwise: restart`. */
    readonly allowsRestarts?: boolean;
  };
  /** Those hypervisors have enough capacity in total, but not in the right places. */
  readonly 'room-in-pieces': {
    /** The servers that fit nowhere, the largest first. Empty if they fit one by one, but not together. */
    readonly servers: readonly { readonly name: string; readonly size: Readonly<Resources> }[];
    /** How many other servers would have to move. Absent if no such way was found. */
    readonly movesNeeded?: number;
    /** How many may move, by the option of this name. */
    readonly makeRoom: number;
  };
  /** Its servers fit only on these hypervisors, which run kernels whose breakers are open. */
  readonly 'no-safe-target': {
    readonly breakers: readonly string[];
    readonly hypervisors: readonly string[];
    /** Further hypervisors, which somebody has enabled after a failure. */
    readonly unrepaired?: readonly string[];
  };
  /** The room of these claimed hypervisors would let its servers move, or spare some of them a restart. */
  readonly 'room-claimed': { readonly claims: readonly ClaimedRoom[] };
  /** Its servers fit only on hosts of the outages with these names, which would shut them down. `until` is the last end. */
  readonly 'outage-ahead': { readonly outages: readonly string[]; readonly until: string };
  /** `until` is absent while an owner has yet to be notified. */
  readonly 'notice-period': {
    readonly finding: string;
    readonly until?: string;
    readonly isUndelivered?: true;
  };
  /** Campaigns are to install its updates, but cannot see all of them. */
  readonly 'updates-unknown': { readonly finding: string };
  /** Its boot loader starts this kernel, although a newer one is installed. */
  readonly 'kernel-pinned': { readonly kernel: string; readonly corrected?: string | undefined };
  /** It stays on an older kernel, because the newest one is this rejected or stopped one. */
  readonly 'awaits-kernel': { readonly kernel: string };
  /** The rejection of this kernel has been taken back since the host was checked. */
  readonly 'kernel-cleared': { readonly kernel: string };
  /** A hold, a version lock or `exclude` keeps its new kernel back, or only these `drivers`. */
  readonly 'kernel-held': { readonly drivers?: readonly string[] | undefined };
  /** The same for other components that a reboot puts into effect, such as QEMU. */
  readonly 'update-held': { readonly components: readonly string[] };
  /** Campaigns install no updates at all, or the option `kernels` does not allow this `kernel`. */
  readonly 'update-not-allowed': { readonly kernel?: string | undefined };
  /** A guest is not running `qemu`, the version in its container, and the site has no rule that moves guests for that. */
  readonly 'older-guests': { readonly qemu: string };
  /** Its updates belong to a later minor release of its distribution, to which campaigns may not upgrade it. */
  readonly 'new-release': { readonly release: string };
  /** These servers cannot leave, and will be restarted in place because its deadline is near. */
  readonly 'restart-planned': {
    readonly isAboveCapacity?: boolean;
    /** All of the servers could leave if there were room. */
    readonly lacksRoom?: boolean;
    /** Like hypervisors have room for them, but lack these CPU features. */
    readonly lostFeatures?: readonly string[];
    /** Some of them are to be migrated cold to an older CPU instead. */
    readonly toOlderCpu?: boolean;
    /** In a view: `from` does not hold, because no campaign is acting. */
    readonly isPostponed?: true;
    readonly from: string;
    readonly servers: readonly { readonly id: string; readonly name: string; readonly notifiedAt?: string }[];
  };
  /** Since the plan was made, the owners of these servers have replied, or an operator has decided on a reply. */
  readonly 'new-reply': { readonly servers: readonly { readonly name: string }[] };
  /** It was waiting for its servers. None of them blocks it any more, and its run is about to drain it. */
  readonly 'awaiting-turn': Record<string, never>;
  /** It would have to wait for the answers of owners, but no question can reach them. */
  readonly 'no-relay': Record<string, never>;
  /** Its last wait was given up, and the mail relay has still not accepted the question of that wait. */
  readonly 'relay-fails': { readonly reply?: string | undefined };
  /** It would have to wait for its servers, but as many hypervisors as the option `maxWaiting` allows are doing so. */
  readonly 'too-many-waits': { readonly waiting: number; readonly maxWaiting: number };
}

/** Another rule or a probe has objected, and says why in its own words. */
export type FindingCode =
  | 'no-room'
  /** Its servers fit elsewhere only after other hypervisors have been rebooted. */
  | 'room-later'
  /** One of the options `rings`, `window` and `budgets` keeps it from going tonight. */
  | 'ring'
  | 'window'
  | 'budget'
  /** Nothing is known about it but a sentence. */
  | 'unexplained';

type ServerFinding = { readonly id: string; readonly name: string; readonly why: string };

export type ResizedServer = {
  readonly id: string;
  readonly name: string;
  /** The hypervisor that it is on now. */
  readonly to: string;
  /** Campaigns ask its owner to confirm or revert the resize. */
  readonly isOwnerAsked: boolean;
};

/** How long similar servers have existed. */
type LifetimeEstimate = {
  /** How many of them have been deleted. */
  readonly endings: number;
  readonly medianDays: number | undefined;
  /** The 90th percentile. */
  readonly ninetyDays: number | undefined;
};

export type BlockingServer = BlockingFacts &
  LifetimeEstimate & {
    readonly id: string;
    readonly name: string;
    readonly projectId: string;
    /** Its drain policy counts as consent to a restart. */
    readonly hasAgreed?: true;
    readonly isPaused?: true;
    /** The latest lookup has found nobody who is responsible for it. */
    readonly isOwnerless?: true;
    /** Why Nightshift must not restart it without consent, even if the deadline is near. */
    readonly bar?: RestartProhibition;
  };

/** The code of the error with which the checks after a boot fail. Its message begins with the name of the hypervisor. */
export const CHECKS_FAILED = 'checks-failed';

/** Begins the key of a retry that may only start servers, and is the code of the error with which that retry ends. */
export const ONLY_SERVERS = 'only-servers';

/** The hypervisor stays disabled only because its drain has lost servers that are still down. */
export const SERVERS_DOWN = 'servers-down';

/** The code of the error with which a working hypervisor stays disabled, because somebody else has changed the reason. */
export const TAKEN_OVER = 'taken-over';

/** `finding` is the error of the step, and `before` says what had happened until then. */
type Failure = {
  readonly finding: string;
  readonly before?: string;
  /** `before` tells only of a reboot that has passed its checks. */
  readonly followsGoodBoot?: true | undefined;
};

/** How a reboot can end once it has begun. `obstacles/describe-outcome.ts` puts these into words. */
type OutcomeFacts = {
  readonly rebooted: {
    readonly kernel: string;
    /** The system with which it was reinstalled, if it was. */
    readonly system?: string | undefined;
    readonly bootMs: number;
    /** How many checks it has passed. */
    readonly checks: number;
    readonly wasReset: boolean;
    /** The kernel arguments that it had only before the reboot, if any. */
    readonly lostArguments?: readonly string[] | undefined;
    readonly updated: readonly PackageChange[];
  };
  readonly [CHECKS_FAILED]: Failure;
  /** OpenStack was down, so the failure says nothing about the host or its kernel. */
  readonly 'cloud-unavailable': Failure;
  /** The host is well, but work is frozen or its job is disarmed, so the daemon has not enabled it. */
  readonly [ONLY_SERVERS]: Failure;
  readonly [SERVERS_DOWN]: Failure;
  readonly 'step-failed': Failure;
};
export type OutcomeCode = keyof OutcomeFacts;

type AllFacts = ReasonFacts & Record<ObstacleCode, { readonly finding: string }> & OutcomeFacts;

/** Without `Codes`, it is one of the reasons that plans and views give. */
export type Reason<Codes extends keyof AllFacts = keyof ReasonFacts> = {
  [Code in Codes]: {
    readonly code: Code;
    readonly facts: AllFacts[Code];
    /** What was observed afterwards, such as a failure of the cleanup. */
    readonly remarks?: readonly string[];
  };
}[Codes];

/** Returns undefined if there is no finding. */
export function asReason<Code extends FindingCode | ObstacleCode>(code: Code, finding: string): Reason<Code>;
export function asReason<Code extends FindingCode | ObstacleCode>(
  code: Code,
  finding: string | undefined,
): Reason<Code> | undefined;
export function asReason(code: string, finding: string | undefined): object | undefined {
  return finding === undefined ? undefined : { code, facts: { finding } };
}

/** A reason in the released form that the results of steps and runs have. */
export type StoredReason = { readonly why: string; readonly code?: ObstacleCode };

export function storeReason({ code, facts }: Reason<ObstacleCode>): StoredReason {
  return { why: facts.finding, code: code === 'unexplained' ? undefined : code };
}

export function loadReason({ why, code = 'unexplained' }: StoredReason): Reason<ObstacleCode> {
  return asReason(code, why);
}

/** The system that a hypervisor has got, if its work was a reinstallation and has succeeded. */
export function findInstalledSystem(reason: Reason<OutcomeCode> | undefined): string | undefined {
  return reason?.code === 'rebooted' ? reason.facts.system : undefined;
}

/** `key` is the name of the hypervisor as the operator has typed it. */
export type ClaimedRoom = { readonly key: string; readonly by: string; readonly until: string };
