/** Types for planning a reboot campaign: the planner's input and the resulting plan. */

import type { Armed } from '../../../common/dry-run.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Measured } from '../../openstack/fleet/bandwidth.ts';
import type { DeviceStock, Fleet } from '../../openstack/fleet/cloud.ts';
import type { FailureDomain } from '../../openstack/fleet/failure-domains.ts';
import type { DraftMove } from '../../openstack/fleet/fleet-draft.ts';
import type { Lives } from '../../openstack/fleet/server-lifetimes.ts';
import type { AvoidedTargets } from '../drain/targets/avoided-targets.ts';
import type { Reason } from '../names/reason.ts';
import type { ServerCause } from '../names/server-cause.ts';
import type { UnsentQuestions } from '../notices/notice-delivery.ts';
import type { NoticesByServer, Refusals } from '../notices/owner-notices.ts';
import type { RestartNight } from '../notices/restart-dates/restart-nights.ts';
import type { RestartStatus } from '../notices/restart-dates/restart-notices.ts';
import type { Agreements, DrainPolicy } from '../obstacles/servers/drain-policy.ts';
import type { RebootSettings } from '../options/reboot-options.ts';
import type { Holds } from '../tables/holder.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';
import type { Reservations } from '../tables/reservations.ts';
import type { WaitingHypervisor } from '../tables/waiting-hypervisors.ts';
import type { Exclusions } from './exclusions.ts';
import type { StartLimits } from './start-limits.ts';
import type { Urgencies, Urgency } from './urgency.ts';

export type PlannedReboot = Urgency & {
  readonly name: string;
  /** Number of running guests that must be moved or stopped first. */
  readonly guests: number;
  /** Memory and disk of the guests that move. */
  readonly ramMb: number;
  readonly diskGb: number;
  readonly why: string;
  readonly drainSeconds: number;
  /** Drain and reboot together, 90th percentile. */
  readonly needSeconds: number;
  /** Set if it is erased, and gets a new system: the part of `needSeconds` that this may take. */
  readonly reinstallSeconds?: number | undefined;
  readonly domains: readonly FailureDomain[];
  /** The number of features of its CPU, if they limit where its guests can go. */
  readonly cpuFeatures?: number;
  /** One of the guests that move is paused, and cannot be moved a second time. */
  readonly movesPausedGuest?: true;
  /** The paused servers that have to run for a moment before they can move. */
  readonly unpauses?: readonly { readonly id: string; readonly name: string }[];
  /** When its drain last failed, if it has since its last boot. It then goes last. See `hasFailedDrain`. */
  readonly givenBackAt?: string;
  /** Its drain has failed on more than one night. */
  readonly keepsFailing?: boolean;
  /** The servers of other hypervisors that are expected to move first, to make room for its guests. */
  readonly makesRoom?: readonly RoomMove[];
  /** Set if its guests fit elsewhere only after other reboots: the first of those hypervisors. */
  readonly after?: string;
  /** The servers that are restarted as the last resort: in place, or by a cold migration to the older CPU of `coldTo`. */
  readonly restarts?: readonly { readonly id: string; readonly name: string; readonly coldTo?: string }[];
  /** Set if it has waited for its servers: those that stay, and whose owners have agreed to a restart. */
  readonly consents?: Agreements;
  /** Some of `restarts` could leave if there were room. */
  readonly restartsForRoom?: boolean;
  /** Its servers are to be the first guests of its ring, so the members before it must be back in service. */
  readonly bringsFirstGuests?: true | undefined;
  /** Its pool is short of room, and later drains of the night could fill it with servers from older CPUs. */
  readonly couldLoseRoom?: true;
  /** The owners of the servers that block it expect the restart now. */
  readonly isAnnounced?: boolean;
  /** Owners have a date for its restarts, or for those that await its boot. */
  readonly keepsDate?: true | undefined;
  /** It has a date, and needs neither the room nor the boot of another hypervisor, so it goes even before the empty ones. */
  readonly leadsNight?: true;
  /** Its drain shuts servers down, for whatever reason. */
  readonly stopsServers?: true | undefined;
  /** It is emptied, and boots its update before any server is shut down for that. */
  readonly bootsFirst?: true | undefined;
  /** It shuts no server down until this hypervisor has booted the update. */
  readonly awaitsBootOf?: string | undefined;
  /** Only in a forecast (`looksAhead`): the time until which it has to wait for restarts. */
  readonly notBefore?: EpochMs;
};

/**
 * The last resort is to restart servers that cannot leave their hypervisor, after a notice to their owners but without
 * their consent. These are the facts for planning it.
 */
export interface LastResort {
  readonly noticeHours: number;
  /** When missing notices will be sent. */
  readonly notifiesAt: EpochMs;
  readonly nights: readonly RestartNight[];
  /** How many hypervisors the campaign drains at the same time. Default: one. */
  readonly atOnce?: number;
  /** The state of each restart notice, by server id. A server is absent if no plan has chosen it for a restart yet. */
  readonly statuses: Readonly<Record<string, RestartStatus>>;
  /** The ids of the servers that Nightshift has restarted within the period of the standing rule. Default: none. */
  readonly recentlyRestarted?: readonly string[];
  /** By hypervisor: the start of the run in which the forecast reboots it. No notice names an earlier date. */
  readonly expectedNights?: Readonly<Record<string, EpochMs>>;
  /** For a forecast: postponed hypervisors stay in the order. */
  readonly looksAhead?: boolean;
  /** For the run of one hypervisor, which knows no due dates: a campaign has announced restarts on it. */
  readonly announcedOn?: string;
}

/** A restart that the owner of the server `id` has yet to be told about. */
export type Announcement = {
  readonly id: string;
  readonly hypervisor: string;
  /** A `spare` server is expected to move, and is announced only in case room shrinks. */
  readonly cause:
    | ServerCause['code']
    | 'no-room'
    | 'cpu-feature-lost'
    | 'spare'
    | 'above-capacity'
    | 'policy';
  readonly from: EpochMs;
  readonly until: EpochMs;
  /** The latest time that the owner can choose instead. */
  readonly lastChoice: EpochMs;
  /** The date was put off to serve several updates with one restart. */
  readonly isLate?: true;
  /** The restart is a cold migration to an older CPU. */
  readonly olderCpu?: true | undefined;
  /** For the cause `no-room`: the pool that is short. */
  readonly missingRoom?: MissingRoom;
};

export type MissingRoom = {
  /** The memory that must stay free in the pool. */
  readonly ramMb: number;
  readonly freeMb?: number;
  readonly zone?: string;
  /** The number of hypervisors in the zone. */
  readonly hypervisors: number;
  /** The cell, the isolated aggregates and the host types of the pool. */
  readonly aggregates?: readonly string[];
  /** The CPU features that keep its servers off other hypervisors there. */
  readonly cpu?: readonly string[];
};

export type RoomMove = {
  readonly id: string;
  readonly name: string;
  readonly from: string;
  readonly to: string;
  readonly size: { readonly ramMb: number; readonly diskGb: number };
};

/** Returns undefined if the plan lets the hypervisor be drained beside others. */
export function whyDrainedAlone({
  name,
  makesRoom,
  restartsForRoom,
  bootsFirst,
  bringsFirstGuests,
}: PlannedReboot): string | undefined {
  if (bootsFirst) return `${name} has to boot the update before any server is shut down for it`;
  if (makesRoom || restartsForRoom) return `the servers of ${name} do not fit elsewhere as the cloud is`;
  return bringsFirstGuests
    ? `the servers of ${name} are to be the first guests of the new kernel`
    : undefined;
}

export function asRoomMove({ server: { id, name, hypervisor, size }, to }: DraftMove): RoomMove {
  return { id, name, from: hypervisor, to, size: { ramMb: size.ramMb, diskGb: size.diskGb } };
}

/** A hypervisor that the plan leaves out because of an obstacle or a rule. */
export type LeftOutHypervisor = {
  readonly name: string;
  readonly why: string;
  /** What `why` says, as data. */
  readonly reasons?: readonly Reason[];
  /** The ids of its servers whose owners must be notified before it can be drained. */
  readonly tell?: readonly string[];
  /** Set when it is unknown whether it needs a reboot: the cause, worded so that several hosts can share it. */
  readonly unchecked?: string;
  /** Set if its servers cannot be migrated, and `maxWaiting` does not let it wait for them now. */
  readonly isBlocked?: true;
  /** Set if it is left out only for lack of room, so that the campaign asks again after its reboots. */
  readonly lacksRoom?: true;
  /** Set if its only obstacle is a notice period or the trial of its kind, which ends at this time of the same night. */
  readonly laterTonight?: string;
  /** With `laterTonight`: owners expect it tonight, so it keeps a place, and goes before the others once it may. */
  readonly keepsDate?: true | undefined;
};

/** A hypervisor that can go once the servers that cannot be moved have ended. */
export type PlannedWait = {
  readonly name: string;
  readonly why: string;
  /** What `why` says, as data. */
  readonly reasons?: readonly Reason[];
  /** Start and run of a wait that is already under way. */
  readonly since?: string;
  readonly run?: string;
  /** Sum of the days for which its devices are likely to be idle; absent if that cannot be estimated. */
  readonly idleDays?: number;
  /** The owners of all its servers that cannot be moved have agreed to a restart. */
  readonly hasConsent?: true;
  /** Tonight's drains do not need its room, so the wait starts before them. */
  readonly startsFirst?: true;
  /** Set if its drain has failed since its last boot. Others are then waited for first. */
  readonly givenBackAt?: string;
};

/** Whether the hypervisor is already waiting. Otherwise the wait is new, and tonight's campaign has to start it. */
export function isUnderWay({ run }: PlannedWait): boolean {
  return run !== undefined;
}

/** A hypervisor that an ended run has left disabled for an operator, and that still is. */
export type LeftDisabled = {
  readonly name: string;
  readonly why: string;
  readonly run: string;
};

/** Every hypervisor that needs a reboot, or may need one, is in exactly one of the first four lists. */
export type RebootPlan = {
  /** In the order of `sortForReboot`. A hypervisor that has no room yet follows those that make room for it. */
  readonly order: readonly PlannedReboot[];
  /** Waits under way first, then new ones; of the new ones, hypervisors whose drain has failed come last. */
  readonly waits: readonly PlannedWait[];
  readonly held: readonly LeftOutHypervisor[];
  /** Beyond the limit, in the order in which they would go. */
  readonly later: readonly string[];
  /** Hypervisors that were left disabled, if there are any. Those that need a reboot are in `held` as well. */
  readonly left?: readonly LeftDisabled[];
  /** The number of hypervisors that are left out only because of `maxWaiting`. */
  readonly unwaited?: number;
  /** Ids of the servers that count as ones that cannot be moved, because their live migration keeps failing. */
  readonly stubborn?: readonly string[];
  /** The deadline from the campaign's option `by`. */
  readonly deadline?: EpochMs;
  /** Present if the last resort applies to any hypervisor. */
  readonly announcements?: readonly Announcement[];
};

/** The drain policy with which the plan was made. */
export function policyOfPlan<Options extends DrainPolicy>(
  options: Options,
  { stubborn: serversThatKeepFailing }: Pick<RebootPlan, 'stubborn'>,
): Options {
  return { ...options, serversThatKeepFailing };
}

/** The ids of the servers whose owners must be notified before the hypervisor can be drained. */
export function serversToNotify({ tell }: Pick<LeftOutHypervisor, 'tell'>): readonly string[] | undefined {
  return tell;
}

export function withServersToNotify(
  hypervisor: LeftOutHypervisor,
  ids: readonly string[],
): LeftOutHypervisor {
  return { ...hypervisor, tell: ids };
}

export function movesServers(order: readonly PlannedReboot[]): boolean {
  return order.some(({ ramMb }) => ramMb > 0);
}

/** Whether a drain of the hypervisor has failed since it last booted. */
export function hasFailedDrain({ givenBackAt }: Pick<PlannedReboot, 'givenBackAt'>): boolean {
  return givenBackAt !== undefined;
}

/** When its drain last failed; -Infinity if it never did. A plan is part of the journal, so it has the time as a string. */
export function timeOfLastFailure({ givenBackAt }: Pick<PlannedReboot, 'givenBackAt'>): EpochMs {
  return givenBackAt === undefined ? Number.NEGATIVE_INFINITY : Date.parse(givenBackAt);
}

/** What decides whether a hypervisor can be drained. It is enough for the run of one hypervisor, but not for a plan. */
export interface DrainCheckInput {
  /** The site's rules, whole, so that no entry point can leave one out. */
  readonly rules: RebootSettings;
  readonly fleet: Fleet;
  /** By hypervisor name. Only these hypervisors are considered. */
  readonly needs: Readonly<Record<string, RebootNeed>>;
  /** A hypervisor that is missing here has no due date. */
  readonly urgencies: Urgencies;
  /** Set with `owners.otherwise: restart`. */
  readonly lastResort?: LastResort;
  /** If given, the other hypervisors of `needs` are left out of the plan. They still count as needing a reboot. */
  readonly only?: readonly string[] | undefined;
  /** Hypervisors outside `needs` that are still to be drained. Servers go there last. */
  readonly avoid: readonly string[];
  readonly avoided: AvoidedTargets;
  readonly armed: Armed;
  /** The hypervisors that are disabled until their servers have ended, by name. */
  readonly waiting: Readonly<Record<string, WaitingHypervisor>>;
  /** The consents to a restart that are in force on them. */
  readonly consents?: Agreements;
  /** The reason with which the calling run disables hypervisors in Nova. The plan does not skip those hypervisors. */
  readonly ownDisableReason?: string;
  /** Hypervisors emptied for a campaign and kept disabled for it. They are not left out, and go before all others. */
  readonly reserved: Reservations;
  /** Hypervisors that only their retirement keeps disabled, and that may be drained all the same. They take no servers. */
  readonly retiring?: readonly string[];
  /** Throughput measured in past drains, by hypervisor name. */
  readonly measured: Readonly<Record<string, Measured>>;
  /** Claims, breakers and past results. */
  readonly exclusions: Exclusions;
  /** For the estimate of each reboot. */
  readonly startLimits: Pick<StartLimits, 'backSeconds' | 'rackPrefixes'>;
  /** Observed lifetimes of servers that cannot be moved. */
  readonly lifetimes: Lives;
  /** By hypervisor name: what makes its drain futile, although `fleet` does not show it. */
  readonly undrainable: Readonly<Record<string, Reason>>;
  /** Owners' preferences and what the site allows. */
  readonly policy: DrainPolicy;
  /** Notice period for stops and cold migrations, and the notices given. Absent if owners are not notified. */
  readonly notice?: KnownNotices | undefined;
  /** No mail leaves, because the site has neither a relay nor a folder for it. */
  readonly lacksMail?: boolean | undefined;
  readonly unsentQuestions?: UnsentQuestions | undefined;
  /** Device inventory from Placement, for cold migrations of servers with devices. Without it, Nova alone decides. */
  readonly devices?: readonly DeviceStock[] | undefined;
}

/** The input of the planner. It adds what a campaign needs in order to choose among the hypervisors. */
export interface RebootPlanInput extends Holds, DrainCheckInput {
  readonly limit: number;
  /** Maximum number of hypervisors that may be disabled while they wait for their servers. */
  readonly maxWaiting: number;
  /** The site's rings, budgets and window. */
  readonly startLimits: StartLimits;
  /** The hypervisors that are still in the queue of the night. They keep their places in the rings. */
  readonly queued?: readonly string[];
  /** Ids of the servers that were recently lost after a move or a restart. */
  readonly lost: readonly string[];
}

interface KnownNotices {
  readonly noticeHours: number;
  readonly notices: NoticesByServer;
  /** Refusals of owners to have a server stopped. Such servers are not waited for. */
  readonly refusals: Refusals;
}

/** The input of a plan that may restart servers as a last resort. */
export type LastResortInput = RebootPlanInput & { readonly lastResort: LastResort };
