/** The plan for a maintenance with a date: what becomes of each server and when, and what speaks against it. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { ReasonFacts } from './reason.ts';
import type { ServerCause } from './server-cause.ts';

/** The `until` of a retirement, and the time of its shutdown. Neither ever comes, and nobody is shown it. */
export const NEVER: EpochMs = Date.parse('2999-01-01T00:00Z');

export type OutageRequest = {
  /** The hosts and aggregates as the operator has typed them, such as `rack-a`. */
  readonly name: string;
  readonly hosts: readonly string[];
  readonly from: EpochMs;
  readonly until: EpochMs;
  /** See `Outage`. */
  readonly isFinal?: true | undefined;
  readonly stopServers: boolean;
  readonly ignoreLimits: boolean;
  readonly outsideWindow: boolean;
  /** Set once the hosts are draining, so that a plan with fewer moves does not open them again. */
  readonly closedAt?: EpochMs | undefined;
  /** When owners first heard that a server may go off at this date, by server id. */
  readonly toldAt?: Readonly<Record<string, EpochMs>> | undefined;
  /** The ids of the servers that this maintenance has given up moving. */
  readonly givenUp?: readonly string[] | undefined;
  /** The ids of the servers that a retirement has given up migrating cold too. */
  readonly givenUpCold?: readonly string[] | undefined;
  /** The first night that a retirement has chosen for the restart of a server, by its id. */
  readonly restartAt?: Readonly<Record<string, EpochMs>> | undefined;
};

/** From the closing of its hosts to their return. */
export type Period = { readonly closeAt: EpochMs; readonly until: EpochMs };

/** Another open maintenance. A date that it does not have is null. */
export type OtherOutage = {
  readonly name: string;
  /** Those that are not back in service. */
  readonly hosts: readonly string[];
  readonly from: EpochMs | null;
  readonly until: EpochMs | null;
  readonly reason: string;
  readonly period: Period;
  readonly isFinal?: true | undefined;
  /** The ids of the servers that it still means to migrate live. */
  readonly moving: readonly string[];
};

/** Why a running server is not moved. */
export type WhyStays =
  | ServerCause
  /** It fits elsewhere, but only into the spare capacity. */
  | { readonly code: 'no-headroom' }
  /** It fits only on hypervisors that a stop or a failure bars. */
  | { readonly code: 'no-safe-target' }
  /** It fits only on claimed hypervisors. */
  | { readonly code: 'room-claimed' }
  /** No window is left for its migration. */
  | { readonly code: 'no-time' }
  /** Its drain policy asks for a shutdown or a cold migration. */
  | { readonly code: 'not-live' }
  | { readonly code: 'host-down' };

/** Why Nightshift does not shut a server down. An operator can lift the last two with a flag. */
export type StopBan =
  | 'policy-never'
  | 'locked'
  | 'not-active'
  | 'needs-secret'
  | 'encrypted-volume'
  | 'runs-nightshift'
  | 'host-down'
  | 'no-permission'
  | 'no-notice';

/** Why a retirement does not migrate a server cold. */
export type MoveBan = StopBan | 'no-target' | 'no-night' | 'cold-refused' | 'cold-failed';

type Move = {
  readonly kind: 'moves';
  readonly to: string;
  /** When the moves of its night begin. */
  readonly at: EpochMs;
  /** Only a retirement migrates cold, which restarts a server unless it is `stopped`. Absent for a live migration. */
  readonly way?: 'restart' | 'stopped' | undefined;
  /** For a restart: why it cannot move live, and the vendor of its new CPU if that is another. */
  readonly cause?: WhyStays | undefined;
  readonly cpu?: string | undefined;
};

export type ServerFate =
  | Move
  | { readonly kind: 'goes-off'; readonly cause: WhyStays }
  | { readonly kind: 'left-to-you'; readonly cause: WhyStays; readonly ban: MoveBan }
  | { readonly kind: 'was-off' };

export type PlannedServer = {
  readonly id: string;
  readonly name: string;
  readonly host: string;
  readonly ramMb: number;
  readonly fate: ServerFate;
};

export type OutageRefusal =
  | {
      readonly code: 'in-maintenance';
      readonly hosts: readonly string[];
      readonly other: string;
      /** Absent if the other one is a drain without a date. */
      readonly reason?: string | undefined;
    }
  | { readonly code: 'no-permission' | 'no-window'; readonly servers: readonly string[] }
  | { readonly code: 'no-notice'; readonly hoursLeft: number; readonly noticeHours: number }
  /** `why` is the answer of a host role, such as Ceph, or of a host whose roles cannot be read. */
  | { readonly code: 'cannot-be-spared'; readonly why: string };

/** What the shutdown will need, and does not work now. */
export type OutageFault =
  | { readonly code: 'unreachable'; readonly hosts: readonly string[]; readonly why: string }
  | { readonly code: 'alertmanager'; readonly why: string };

export type OutageTimes = {
  /** From then on the hosts take no new servers, and servers are moved whenever the window is open. */
  readonly closeAt: EpochMs;
  /** Owners whose moves are still pending then get a conditional notice. */
  readonly lastCallAt: EpochMs;
  /** Notices must have been delivered by then. */
  readonly noticeBy: EpochMs;
  readonly stopAt: EpochMs;
};

/** The limits that would have to be raised, and whether servers would have to move outside the window. */
export type SpeedUp = {
  readonly parallel: Readonly<Record<'hypervisors' | 'perZone' | 'perRack', number>> | undefined;
  readonly outsideWindow: boolean;
};

export type OutagePlan = OutageTimes & {
  /** The hosts with moves. One host of each lane is drained at a time. */
  readonly lanes: readonly (readonly string[])[];
  /** A server that comes to one of the hosts before then can still be moved away. */
  readonly arrivalsUntil: EpochMs;
  /** The claims without which this number of further servers could move. */
  readonly claimedRoom?: (ReasonFacts['room-claimed'] & { readonly servers: number }) | undefined;
  /** What bars the targets of the servers that have no safe one. */
  readonly bars?: ReasonFacts['no-safe-target'] | undefined;
  /** What would spare the servers that have no time to move. */
  readonly speedUp?: SpeedUp | undefined;
  /** All servers on the hosts. Those that move come first, in the order of their moves. */
  readonly servers: readonly PlannedServer[];
  /** The names of the servers that other maintenances could move without this one, and cannot with it. */
  readonly losses: readonly { readonly other: string; readonly servers: readonly string[] }[];
  /** They apply to a new request. A maintenance that has been accepted goes on with the fates as they are. */
  readonly refusals: readonly OutageRefusal[];
};
