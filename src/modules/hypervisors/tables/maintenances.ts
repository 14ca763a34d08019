/**
 * The maintenances that operators have begun or planned with `nightshift drain`, and the changes that they request. Each is
 * one row, from `--go` until all its hypervisors are back and everybody has been told.
 */

import { z } from 'zod';
import { plainName } from '../../../common/names.ts';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { type EpochMs, formatInstants } from '../../../common/time/instant.ts';
import type { Json } from '../../../core/engine/job.ts';
import {
  defineSplitTable,
  defineTable,
  forSubject,
  type SplitTable,
} from '../../../core/engine/table-name.ts';
import { type DataFinding, describeData } from '../names/data-finding.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import type { OutageFault, OutagePlan, OutageTimes, PlannedServer } from '../names/outage-plan.ts';
import type { RoleName } from '../names/roles.ts';
import type { Claim } from './claims.ts';
import type { FilledHoldOffCommand } from './hold-off-command.ts';

/** By `run`. Only runs write it, with `changeRow`. Read it with `readMaintenances`. */
export const MAINTENANCES = defineSplitTable<Maintenance>(
  'maintenances',
  {
    hosts: (name) => name,
    servers: (_id, { host }) => host,
  },
  ['reported'],
);
/** The changes that no run has copied into their maintenance yet, by its name and a random word. */
export const MAINTENANCE_CHANGES = defineTable<MaintenanceChange>('maintenance-changes');

/** For work on one host. The rows may lack all other hosts, their servers, and `reported`. Without a host, they are whole. */
export function maintenancesOf(host: string | undefined): SplitTable<Maintenance> {
  return host === undefined ? MAINTENANCES : forSubject(MAINTENANCES, host);
}

export type Maintenance = {
  /** The run that has stored it. Nova's reasons, silences and hand-back files name this run, even after it has ended. */
  readonly run: string;
  /** The hosts and aggregates as the operator has typed them, such as `rack-a`. Without a date, the full hostname. */
  readonly name: string;
  /** The hosts of each aggregate in `name`. */
  readonly aggregates?: Readonly<Record<string, readonly string[]>> | undefined;
  readonly by: string;
  readonly reason: string;
  /** Another run has started `run`, which stays open until the end. If it is killed, its changes are orphans. */
  readonly isAwaited?: true | undefined;
  readonly since: EpochMs;
  /** When an operator last changed it. */
  readonly changedAt: EpochMs;
  /** Absent if the drain began at once. */
  readonly outage?: Outage | undefined;
  /** Null if it lasts until its commands have finished. `NEVER` for a retirement. */
  readonly until: EpochMs | null;
  /** When operators are reminded of the end. */
  readonly remindAt?: EpochMs | undefined;
  readonly remindMinutes: number;
  /** By full hostname. */
  readonly hosts: Readonly<Record<string, MaintainedHost>>;
  /** By id. Without a date, only those that have gone off. */
  readonly servers: Readonly<Record<string, MaintainedServer>>;
  /** When the run of the whole maintenance last did what was due. Absent until then, and after a change. */
  readonly advancedAt?: EpochMs | undefined;
  /** The time for which the plan of an outage holds. Its hosts wait for that after a change, and before their shutdown. */
  readonly plannedAt?: EpochMs | undefined;
  /** The latest run of a host, until its results have been mailed. */
  readonly unreported?: { readonly run: string; readonly at: EpochMs } | undefined;
  /** The `from` for which its hosts have got their updates. */
  readonly updatedFor?: EpochMs | undefined;
  /** The keys of the news that operators have been mailed. */
  readonly reported?: readonly string[] | undefined;
};

/** What only a maintenance with a date has. Its times are those of the latest plan. */
export type Outage = OutageTimes & {
  /** When the hosts must be ready to be switched off. */
  readonly from: EpochMs;
  /** It is a retirement: every server has to leave, none is shut down, and only an operator enables a host again. */
  readonly isFinal?: true | undefined;
  readonly stopServers: boolean;
  readonly ignoreLimits: boolean;
  readonly outsideWindow: boolean;
  /** They run on each host that is ready, from `from` on. Placeholders are not filled in yet. */
  readonly commands: readonly {
    readonly on: string;
    readonly run: readonly string[];
    readonly withinMinutes: number;
  }[];
  /** Why the roles of its hosts could not spare them, when they were last asked before the date. */
  readonly roles?: { readonly askedAt: EpochMs; readonly refusals: readonly string[] } | undefined;
  /** When the last planning ended. It dates what is due at once by its own time, which is later than `advancedAt`. */
  readonly planEndedAt?: EpochMs | undefined;
  /** What the last planning has found. */
  readonly faults?: readonly OutageFault[] | undefined;
  /** See `OutagePlan`. Without it, one host is drained at a time. */
  readonly lanes?: OutagePlan['lanes'] | undefined;
  /** See `OutagePlan`. Without it, the plan has no time for further servers. */
  readonly arrivalsUntil?: EpochMs | undefined;
  /** The earliest boot of a host since its servers went off. */
  readonly firstBootAt?: EpochMs | undefined;
};

const HOST_STAGES = [
  'planned',
  'draining',
  'shutting-down',
  'running-commands',
  'ready',
  'not-ready',
  'returning',
  'late',
  'back',
] as const;
export type HostStage = (typeof HOST_STAGES)[number];

export type MaintainedHost = {
  readonly stage: HostStage;
  /** In an outage: its own run while that is open, and when the latest one began. */
  readonly advancingRun?: string | undefined;
  readonly advancedAt?: EpochMs | undefined;
  /** When its run last had to leave moves that were due. */
  readonly stalledAt?: EpochMs | undefined;
  /** The update that has been chosen for it, until its run has tried to install that. */
  readonly update?: Json | undefined;
  /** It has booted since the start of the outage, so the power has been off already. */
  readonly wasOff?: true | undefined;
  /** Its return was overdue when the daemon first saw it, so it is late only from then on. */
  readonly graceUntil?: EpochMs | undefined;
  /** When it returned from an outage, and in which boot. */
  readonly returned?: { readonly at: EpochMs; readonly bootId: string } | undefined;
  /** What was last found wrong with it. */
  readonly problem?: string | undefined;
  /** Why it could not be disabled, drained or shut down. That is tried again, and is part of `problem`. */
  readonly refusal?: string | undefined;
  /** Only `undrain` returns it, because somebody may be working on it. */
  readonly waitsForOperator?: true | undefined;
  /** Set if the daemon repeats its checks while it waits for an operator: how they have last ended. */
  readonly checks?: 'unanswered' | 'failed' | 'passed' | undefined;
  /** Its return had begun before it got a new end, and nobody has looked for guests on it since. */
  readonly needsLook?: true | undefined;
  readonly hasFailedUndo?: true | undefined;
  /** Somebody has asked for its return, whatever the dates say. */
  readonly askedBack?: ReturnRequest | undefined;
  /** When an outage closed it to new servers. */
  readonly closedAt?: EpochMs | undefined;
  /** The earlier closings, from which it has returned because its outage was put off. */
  readonly putOff?: readonly { readonly closedAt?: EpochMs | undefined; readonly at: EpochMs }[] | undefined;
  /** Somebody has enabled it since, and the outage has closed it again. */
  readonly wasEnabled?: true | undefined;
  /** The end of the claim that holds its return. */
  readonly claimedUntil?: EpochMs | undefined;
  /** When such a claim was found to have ended. The time for its return counts from then. */
  readonly claimEndedAt?: EpochMs | undefined;
  /** The reason under which somebody else keeps it disabled. Nightshift leaves that as it is. */
  readonly disabledByOthers?: string | undefined;
  /** The `ExpectedHost` that it must be again at the end. */
  readonly expected?: Json | undefined;
  /** Why its next boot may go wrong: its update has failed, or it could not be kept from a stopped kernel. */
  readonly bootWarning?: string | undefined;
  /** Absent unless they are in effect. */
  readonly precautions?: Precautions | undefined;
  /** The names of the stopped servers that a drain without a date has left on it. */
  readonly staying?: readonly string[] | undefined;
  /** What a retirement, or a drain that has moved the stopped servers, could not rule out. */
  readonly dataLeft?: readonly DataFinding[] | undefined;
  /** Set once the maintenance commands have been started on it. */
  readonly commandsAt?: EpochMs | undefined;
  readonly commandFailure?: string | undefined;
  /** When one of its servers first failed to start. */
  readonly failedStartAt?: EpochMs | undefined;
  /** Once it is back: when and how that came about, and whether it has passed its checks for that. */
  readonly endedAt?: EpochMs | undefined;
  readonly outcome?: string | undefined;
  readonly wasChecked?: true | undefined;
};

type ReturnRequest = {
  readonly by: string;
  readonly at: EpochMs;
  /** Devices, units and clock may differ from before the maintenance. */
  readonly acceptChanges: boolean;
  /** The request was about a whole set or a run, and not about this host. */
  readonly isIndirect?: true | undefined;
  /** The clocks disagreed, so `at` may be wrong. */
  readonly isUndated?: true | undefined;
};

/** What has been paused for a host, and must be undone at the end. */
export type Precautions = {
  /** The roles that Nightshift handles. */
  readonly roles: readonly RoleName[];
  /** The state of each role before it was prepared. */
  readonly prepared: readonly (readonly [RoleName, Json])[];
  readonly silenced: boolean;
  readonly commands: readonly FilledHoldOffCommand[];
  /** The end of the maintenance for which the silences and commands were set. */
  readonly until?: EpochMs | undefined;
  /** The commands that have failed without any effect. An outage tries them again. */
  readonly pending?: readonly FilledHoldOffCommand[] | undefined;
  readonly renewal?: { readonly at: EpochMs; readonly missing: readonly MissingPrecaution[] } | undefined;
};

/** `command` is the name of a `holdOff` command. Without it and without `role`, the silences are meant. */
export type MissingPrecaution = {
  readonly command?: string | undefined;
  readonly role?: RoleName | undefined;
  readonly why: string;
};

export type MaintainedServer = Omit<PlannedServer, 'id'> & {
  /** Its owner's address, which Nova cannot give while it is away. */
  readonly owner?: string | undefined;
  readonly failedMoves?: number | undefined;
  /** In a retirement: the night that its owner is told of, which never gets earlier, and when its restart began. */
  readonly restartAt?: EpochMs | undefined;
  readonly restartedAt?: EpochMs | undefined;
  /** Why each of its cold migrations has failed. */
  readonly coldFailures?: readonly string[] | undefined;
  readonly failedStarts?: number | undefined;
  /** Its status in Nova when the shutdown of its host began. */
  readonly statusAtShutdown?: string | undefined;
  /** Set just before Nightshift stops it, or once it is found to have lost power while it was running. */
  readonly off?: ServerOff | undefined;
  /** Absent while the maintenance may still affect it. A failed start is tried again until its host is back. */
  readonly end?: ServerEnd | undefined;
};

type ServerOff = {
  readonly kind: 'stopped' | 'crashed';
  readonly at: EpochMs;
  /** Its newest action in Nova at that time. Any later one by somebody else means that it is left to them. */
  readonly action: string | null;
  readonly wasInError?: true | undefined;
};

/** `running` without `off` means that it never went down, as far as Nightshift knows. */
export type ServerEnd =
  | { readonly kind: 'moved' | 'deleted' | 'running'; readonly at: EpochMs }
  | {
      readonly kind: 'left' | 'failed';
      readonly at: EpochMs;
      readonly why: string;
      /** It should be running, but only a person can start it. */
      readonly needsPerson?: true | undefined;
    };

export type MaintenanceChange = { readonly run: string; readonly at: EpochMs } & (
  | { readonly kind: 'new-end'; readonly until: EpochMs }
  | {
      readonly kind: 'new-dates';
      readonly until: EpochMs;
      readonly outage: Outage;
      readonly added?: AddedHosts | undefined;
    }
  /** The run that was waiting for the end has been cancelled. */
  | ({ readonly kind: 'cancel' } & ReturnRequest)
  | ({ readonly kind: 'return'; readonly hosts: readonly string[] } & ReturnRequest)
);

/** Keeps the closing of a host that is in service again until its outage's new date. */
export function asPutOff({ closedAt, putOff = [] }: MaintainedHost, at: EpochMs): Partial<MaintainedHost> {
  return { closedAt: undefined, putOff: [...putOff, { closedAt, at }] };
}

/** The name is that of the whole set with them, and `reported` is the news that the preview has given. */
type AddedHosts = Pick<Maintenance, 'name' | 'aggregates' | 'hosts' | 'reported'>;

/** The maintenance with what operators have requested since a run last wrote it. */
export function withChanges(row: Maintenance, changes: Iterable<MaintenanceChange>): Maintenance {
  const own = [...changes].filter(({ run }) => run === row.run).toSorted((a, b) => a.at - b.at);
  return own.reduce(withChange, row);
}

const UNSEEN = {
  stage: 'not-ready',
  problem:
    'Nightshift has not looked at the hypervisor since the end was changed, so servers may be running on it',
  needsLook: true,
} as const;

function withChange(before: Maintenance, change: MaintenanceChange): Maintenance {
  if (change.kind === 'cancel')
    return withChange(
      { ...before, isAwaited: undefined },
      { ...change, kind: 'return', isIndirect: true, hosts: listCancelledHosts(before) },
    );
  const { at } = change;
  const row = { ...before, changedAt: at, advancedAt: undefined, plannedAt: undefined };
  const open = listOpenHosts(row);
  const afresh = { waitsForOperator: undefined, checks: undefined, failedStartAt: undefined };
  if (change.kind === 'return') {
    const { by, acceptChanges, hosts } = change;
    const isIndirect = change.isIndirect ?? (hosts.length > 1 || undefined);
    const asked = (name: string): HostUpdate => {
      const { stage, waitsForOperator } = row.hosts[name]!;
      const next = waitsForOperator || stage === 'late' ? 'returning' : stage;
      return [name, { ...afresh, stage: next, askedBack: { by, at, acceptChanges, isIndirect } }];
    };
    return withHostUpdates(row, open.filter((name) => hosts.includes(name)).map(asked));
  }
  const { until } = change;
  const renewed = open.map((name): HostUpdate => {
    const { stage, waitsForOperator } = row.hosts[name]!;
    const wasOver = stage === 'returning' || stage === 'late' || waitsForOperator;
    return [name, { ...afresh, askedBack: undefined, ...(wasOver && UNSEEN) }];
  });
  const moved = {
    ...withHostUpdates(row, renewed),
    until,
    remindAt: findReminderTime(until, at, row.remindMinutes),
  };
  if (change.kind === 'new-end') return moved;
  const servers = isRetirement(row) ? withFreshStart(row, change.outage) : row.servers;
  return withAdded({ ...moved, servers, outage: change.outage }, change.added);
}

/** Repeating a retirement tries its failed migrations again. A new date needs new nights. */
function withFreshStart({ servers, outage }: Maintenance, { from }: Outage): Maintenance['servers'] {
  const afresh = { coldFailures: undefined, ...(from !== outage?.from && { restartAt: undefined }) };
  return Object.fromEntries(Object.entries(servers).map(([id, server]) => [id, { ...server, ...afresh }]));
}

export function isRetirement({
  outage,
}: {
  readonly outage?: Pick<Outage, 'from' | 'isFinal'> | undefined;
}): boolean {
  return outage?.isFinal === true;
}

function withAdded(row: Maintenance, added: AddedHosts | undefined): Maintenance {
  if (added === undefined) return row;
  return {
    ...row,
    name: added.name,
    aggregates: { ...row.aggregates, ...added.aggregates },
    hosts: { ...row.hosts, ...added.hosts },
    reported: [...(row.reported ?? []), ...(added.reported ?? [])],
  };
}

/** A claim holds the return of a host if it was made after the host was closed, unless somebody has since asked for this host. */
export function findHoldingClaim(
  row: Maintenance,
  name: string,
  claim: Claim | undefined,
): Claim | undefined {
  const { stage, askedBack, closedAt = row.outage?.closeAt ?? row.since } = row.hosts[name]!;
  if (claim === undefined || stage === 'planned' || claim.since <= closedAt) return undefined;
  return askedBack && !askedBack.isIndirect && claim.since <= askedBack.at ? undefined : claim;
}

/** The names of the servers that are off, or will be, until the host returns. */
export function listServersKeptOff(row: Maintenance, name: string): string[] {
  if (isRetirement(row)) return [];
  return Object.values(row.servers)
    .filter(({ host, end }) => host === name && (end === undefined || end.kind === 'failed'))
    .filter(({ off, fate }) => off !== undefined || fate.kind === 'goes-off' || fate.kind === 'left-to-you')
    .map((server) => plainName(server.name));
}

/** The reminder of a short maintenance comes half-way. */
export function findReminderTime(until: EpochMs | null, now: EpochMs, minutes: number): EpochMs | undefined {
  if (until === null) return undefined;
  const leadMs = Math.min(minutes * 60_000, (until - now) / 2);
  return leadMs > 0 ? until - leadMs : undefined;
}

export type HostUpdate = readonly [name: string, Partial<MaintainedHost>];

export function withHostUpdates(row: Maintenance, updates: readonly HostUpdate[]): Maintenance {
  const hosts = { ...row.hosts };
  for (const [name, update] of updates) hosts[name] = { ...hosts[name]!, ...update };
  return { ...row, hosts };
}

export type ServerUpdate = readonly [id: string, Partial<MaintainedServer>];

/** The update of a server that the row lacks must be complete. */
export function withServerUpdates(row: Maintenance, updates: readonly ServerUpdate[]): Maintenance {
  const servers = { ...row.servers };
  for (const [id, update] of updates) servers[id] = { ...servers[id]!, ...update };
  return { ...row, servers };
}

/** The maintenance as if it had only these hosts. */
export function narrowTo(row: Maintenance, names: readonly string[]): Maintenance {
  return {
    ...row,
    hosts: Object.fromEntries(names.map((name) => [name, row.hosts[name]!])),
    servers: Object.fromEntries(Object.entries(row.servers).filter(([, { host }]) => names.includes(host))),
  };
}

export function listHostsIn({ hosts }: Maintenance, ...stages: readonly HostStage[]): string[] {
  return Object.keys(hosts).filter((name) => stages.includes(hosts[name]!.stage));
}

/** Those that are not back in service yet. */
export function listOpenHosts({ hosts }: Maintenance): string[] {
  return Object.keys(hosts).filter((name) => hosts[name]!.stage !== 'back');
}

/** The hosts that a cancellation returns. One that has failed its commands or its checks needs `undrain`. */
export function listCancelledHosts(row: Maintenance): string[] {
  return listOpenHosts(row).filter((name) => !row.hosts[name]!.waitsForOperator);
}

/** The hosts that somebody may have switched off on purpose. */
export function listHostsThatMayBeOff(row: Maintenance, now: EpochMs): string[] {
  const isOut = now >= (row.outage?.stopAt ?? now);
  return listOpenHosts(row).filter(
    (name) => isOut || !['planned', 'draining'].includes(row.hosts[name]!.stage),
  );
}

export function listMaintainedServers({
  servers,
}: Maintenance): (MaintainedServer & { readonly id: string })[] {
  return Object.entries(servers).map(([id, server]) => ({ ...server, id }));
}

/** The hosts with a server that is to go off, whoever stops it. */
export function listHostsWithStops(row: Maintenance): string[] {
  if (isRetirement(row)) return [];
  const stopping = Object.values(row.servers).filter(
    ({ fate, end }) => end === undefined && (fate.kind === 'goes-off' || fate.kind === 'left-to-you'),
  );
  return [...new Set(stopping.map(({ host }) => host))];
}

const STATES = {
  planned: 'planned',
  draining: 'draining',
  'shutting-down': 'draining',
  'running-commands': 'running commands',
  ready: 'empty',
  'not-ready': NEEDS_ATTENTION,
  returning: 'checking',
  late: NEEDS_ATTENTION,
  back: 'checking',
} as const;

export const MaintenanceSchema = z.object({
  hypervisor: z.string(),
  name: z.string().describe('The hypervisors and aggregates of the whole maintenance, as they were typed'),
  run: z.string(),
  by: z.string(),
  reason: z.string(),
  state: z.enum(['planned', 'draining', 'running commands', 'empty', 'checking', NEEDS_ATTENTION]),
  stage: z.enum(HOST_STAGES).describe('A finer form of `state`'),
  from: Timestamp.nullable().describe(
    'When the hypervisor must be ready to be switched off. Null if its drain began at once',
  ),
  isRetirement: z
    .literal(true)
    .optional()
    .describe('The hypervisor is to be empty for good at `from`, and the maintenance has no end'),
  until: Timestamp.nullable().describe(
    'When the maintenance of the hypervisor ends. Null if it lasts until its commands finish or an operator ends it',
  ),
  problem: z.string().nullable().describe('Why the maintenance needs attention from an operator'),
  dataLeft: z
    .array(z.string())
    .optional()
    .describe('Why the hypervisor may still hold data, although its stopped servers have been moved'),
  staying: z
    .array(z.string())
    .optional()
    .describe('Servers that are not running and were left on the hypervisor during its maintenance'),
});
/** The maintenance of one hypervisor, as the API shows it. */
export type MaintenanceRecord = RecordOf<typeof MaintenanceSchema>;

export type HostMaintenance = Omit<MaintenanceRecord, 'from' | 'until'> & {
  readonly from: EpochMs | null;
  readonly until: EpochMs | null;
};

/** A host that is still within its time to return has no problem yet. */
export function toHostMaintenance(row: Maintenance, hypervisor: string): HostMaintenance {
  const {
    stage,
    problem = null,
    waitsForOperator,
    askedBack,
    staying,
    dataLeft,
    claimedUntil = 0,
  } = row.hosts[hypervisor]!;
  const end = stage === 'late' || row.until === null ? row.until : Math.max(row.until, claimedUntil);
  const { name, run, by, reason } = row;
  return {
    hypervisor,
    name,
    run,
    by,
    reason,
    state: problem !== null && stage !== 'returning' ? NEEDS_ATTENTION : STATES[stage],
    stage,
    from: row.outage?.from ?? null,
    isRetirement: row.outage?.isFinal,
    until: waitsForOperator || askedBack || isRetirement(row) ? null : end,
    problem: stage === 'returning' ? null : problem,
    staying,
    dataLeft: dataLeft?.map(describeData),
  };
}

export function toMaintenanceRecord(maintenance: HostMaintenance): MaintenanceRecord {
  return formatInstants(maintenance, { from: true, until: true });
}
