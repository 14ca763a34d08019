/** File format `fleet/1`: a snapshot of a fleet, with its schema and validation. */
import { z } from 'zod';
import { DataFileError, parseJson } from '../../../common/data-file.ts';
import { withJsonLines } from '../../../common/json-fault-lines.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { toIso } from '../../../common/time/instant.ts';
import { parseIso } from '../../../common/time/parse-iso.ts';
import { issuesOf, zodMessage } from '../../../common/validation-messages.ts';
import { referenceFaults } from './fleet-references.ts';
import { describeUnknownKeys } from './unknown-keys.ts';

/** Values of `pinned` for a server that stays because its owner prefers it. Files store them, so never reword them. */
export const STAYS_BY_PREFERENCE = {
  cold: 'may only be migrated cold, as its owner prefers',
  stop: 'may only be stopped, as its owner prefers',
} as const;

export interface NumaCell {
  readonly vcpus: number;
  readonly ramMb: number;
}

const Text = z.string().min(1);
const Amount = z.number().nonnegative();
const Ratio = z.number().positive().default(1);
const Reserved = Amount.default(0);
const Texts = z.array(Text).default([]);
const USUAL_TIME = z.regexes.datetime({});
/** Other spellings are rewritten, so that `Date.parse` can read every time of a fleet. */
const Instant = z
  .preprocess(
    (given) =>
      typeof given !== 'string' || USUAL_TIME.test(given) ? given : (toIso(parseIso(given.trim())) ?? given),
    z.iso.datetime({
      error: ({ input }) =>
        `${JSON.stringify(input)} is not a valid time in ISO 8601, such as 2026-11-24T03:00:00Z`,
    }),
  )
  .exactOptional();

const Hypervisor = z.object({
  name: Text,
  vcpus: Amount,
  ramMb: Amount,
  diskGb: Amount,
  /** As in Placement: the capacity is floor((total − reserved) × ratio). */
  cpuRatio: Ratio,
  ramRatio: Ratio,
  diskRatio: Ratio,
  reservedVcpus: Reserved,
  reservedRamMb: Reserved,
  reservedDiskGb: Reserved,
  /** The part of the reserved amounts that is allocated to no listed server, such as allocations that Nova has leaked. */
  unlisted: z.object({ vcpus: Reserved, ramMb: Reserved, diskGb: Reserved }).exactOptional(),
  /** Hypervisors that are disabled or down take no servers, keep the ones they have, and never count as empty. */
  enabled: z.boolean().default(true),
  up: z.boolean().default(true),
  az: Text.exactOptional(),
  rack: Text.exactOptional(),
  /** Servers never leave their cell. */
  cell: Text.exactOptional(),
  aggregates: Texts,
  traits: Texts,
  /** NUMA cells. Ratios do not apply to them. */
  numa: z.array(z.object({ vcpus: Amount, ramMb: Amount })).exactOptional(),
  /** Amounts of the fleet's extra resources, in the order of `extraResources`. */
  extra: z.array(Amount).exactOptional(),
  /** CPU traits. A server can only move to hypervisors that have all traits of its current one. */
  cpu: Texts,
  /** As in Nova's `cpu_info`. The model, the memory and the devices for guests decide its kind. */
  cpuInfo: z.object({ vendor: Text.optional(), model: Text, features: Texts }).exactOptional(),
  devices: z.array(Text).exactOptional(),
  kernel: z.object({ running: Text, next: Text }).exactOptional(),
  disabledReason: z.string().exactOptional(),
});

const Server = z.object({
  id: Text,
  /** Name of its hypervisor. */
  hypervisor: Text,
  vcpus: Amount,
  ramMb: Amount,
  diskGb: Amount,
  movable: z.boolean().default(true),
  /** Why it cannot be moved. */
  pinned: Text.exactOptional(),
  /** With `pinned`: whether a device or the like prevents its live migration. Without it, the words of `pinned` decide. */
  hasDevice: z.boolean().exactOptional(),
  /** Its drain policy, if it has one: `ask`, `stop` … */
  drain: Text.exactOptional(),
  /** The zone that it must stay in. */
  az: Text.exactOptional(),
  requiredTraits: Texts,
  /** Aggregate that it requires. Isolated aggregates take only servers that require them. */
  aggregate: Text.exactOptional(),
  /** Number of distinct NUMA cells that it needs, with an equal share of vCPU and memory on each. */
  numa: z.int().positive().exactOptional(),
  /** Indexes of the cells that it uses now. */
  cells: z.array(z.int().nonnegative()).exactOptional(),
  locked: z.boolean().default(false),
  status: Text.default('ACTIVE'),
  /** With the status ERROR: the state of its domain in libvirt. Default: shut off. */
  guest: z.enum(['running', 'shut off', 'missing']).exactOptional(),
  /** With the status VERIFY_RESIZE: the hypervisor that it came from. */
  resizedFrom: Text.exactOptional(),
  project: Text.exactOptional(),
  /** ISO 8601 in UTC. */
  createdAt: Instant,
  lastMovedAt: Instant,
  /** Its disk is on the hypervisor and must be copied as well. */
  localDisk: z.boolean().default(false),
  /** Rate at which it writes memory ÷ bandwidth of the migration; below 1. */
  dirtyRatio: Amount.lt(1).default(0),
  /** Cost of moving it. Default: its memory in MiB. */
  cost: Amount.exactOptional(),
  extra: z.array(Amount).exactOptional(),
});

const Group = z.object({
  id: Text,
  policy: z.enum(['anti-affinity', 'affinity', 'soft-anti-affinity', 'soft-affinity']),
  maxPerHost: z.int().positive().default(1),
  /** Server ids. */
  members: z.array(Text),
});

const File = z.object({
  format: z.literal('fleet/1'),
  name: Text,
  /** ISO 8601 in UTC. */
  takenAt: Instant,
  /** Names of the resources in `extra`. */
  extraResources: Texts,
  isolatedAggregates: Texts,
  migrationGbps: z.number().positive().default(10),
  hypervisors: z.array(Hypervisor),
  servers: z.array(Server),
  groups: z.array(Group).default([]),
});

/** A hypervisor with everything that determines what can be placed on it. Units: vCPU, MiB, GiB. */
export interface FleetHypervisor extends RecordOf<typeof Hypervisor> {
  readonly extra: readonly number[];
}

export interface FleetServer extends RecordOf<typeof Server> {
  readonly cost: number;
  readonly extra: readonly number[];
}

export type FleetGroup = RecordOf<typeof Group>;

/** The content of a file, with the defaults that `parseFleet` fills in. */
export interface FleetFile extends RecordOf<typeof File> {
  readonly hypervisors: readonly FleetHypervisor[];
  readonly servers: readonly FleetServer[];
}

/**
 * Parses a fleet file and fills in defaults: no extra resources, and the memory of a server as the cost of moving it.
 * Throws `DataFileError` with all faults and their positions; `place` names the file in messages. `warn` hears of
 * the keys that are ignored, because a later release may have written them. A valid fleet may
 * still violate placement rules: see `fleetWarnings`.
 */
export function parseFleet(text: string, place: string, warn?: (warning: string) => void): FleetFile {
  const given = parseJson(text, place);
  const { data, error } = File.safeParse(given, { error: zodMessage });
  const faults = [...issuesOf(error), ...referenceFaults(given)];
  if (data === undefined || faults.length > 0) throw new DataFileError(place, withJsonLines(text, faults));
  for (const warning of warn ? describeUnknownKeys(given, data) : []) warn?.(`${place}: ${warning}`);
  const noExtra = data.extraResources.map(() => 0);
  return {
    ...data,
    hypervisors: data.hypervisors.map((each) => ({ ...each, extra: each.extra ?? noExtra })),
    servers: data.servers.map((each) => ({
      ...each,
      cost: each.cost ?? each.ramMb,
      extra: each.extra ?? noExtra,
    })),
  };
}
