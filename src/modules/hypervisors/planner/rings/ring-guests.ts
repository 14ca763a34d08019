/**
 * A ring tests a kernel only with the guests that run on it, and a rebooted hypervisor is empty. This follows which
 * hypervisors have a kernel, and says whose drain would give it guests.
 */
import { memoizeWeakly } from '../../../../common/memoize.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Fleet, Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { listHostTypes } from '../../../openstack/fleet/host-types.ts';
import {
  canMigrateTo,
  hasNewerCpu,
  type MigrationRules,
} from '../../../openstack/fleet/migration-compatibility.ts';
import type { RebootRecords } from '../../tables/reboots.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';

/** A hypervisor that could be drained tonight, and has running servers. */
export interface GuestSource {
  readonly name: string;
  /** Some of its servers are started again on it after its reboot. */
  readonly keepsGuests: boolean;
  /** Its servers fit elsewhere only after the reboot of this hypervisor. */
  readonly after?: string | undefined;
}

export interface GuestInput {
  readonly fleet: Fleet;
  readonly records: RebootRecords;
  readonly machines: WatchedMachines;
  readonly reach: MigrationRules;
}

const groupByHost = memoizeWeakly((servers: Fleet['servers']) =>
  Map.groupBy(servers, ({ hypervisor }) => hypervisor),
);

export class KernelGuests {
  /** Since when guests have been running on the kernel without a crash. Undefined if none are. */
  readonly since: EpochMs | undefined;
  readonly #input: GuestInput;
  /** The hypervisors that have the kernel or get it tonight, and can take guests. */
  readonly #targets: Hypervisor[];
  readonly #sources: Map<string, GuestSource>;
  #areComing = false;

  constructor(input: GuestInput, verified: readonly Hypervisor[], sources: readonly GuestSource[]) {
    const { fleet, records, machines } = input;
    const occupied = new Set(
      fleet.servers.flatMap(({ status, hypervisor }) => (status === 'ACTIVE' ? [hypervisor] : [])),
    );
    const times = verified
      .filter(({ name, up }) => up && occupied.has(name))
      .map(({ name }) => {
        const { crashes = [], guestsSince = records[name]!.at } = machines[name]?.boot ?? {};
        return Math.max(guestsSince, ...crashes.map(({ noticedAt }) => noticedAt));
      });
    this.since = times.length === 0 ? undefined : Math.min(...times);
    this.#input = input;
    this.#targets = verified.filter(({ up, disabled }) => up && disabled === undefined);
    this.#sources = new Map(sources.map((source) => [source.name, source]));
  }

  /** A hypervisor that starts tonight brings the first guests. */
  get areComing(): boolean {
    return this.#areComing;
  }

  /** Whether the kernel has no guests in sight, and another hypervisor would bring some while this one would not. */
  prefersAnotherTo(name: string): boolean {
    if (this.since !== undefined || this.#areComing || this.#bringsGuests(name)) return false;
    return this.#sources.keys().some((other) => this.#bringsGuests(other));
  }

  /** Whether the kernel's first guests would migrate from this hypervisor. */
  firstMigrateFrom(name: string): boolean {
    if (this.since !== undefined || this.#areComing) return false;
    return this.#bringsGuests(name) && !this.#sources.get(name)?.keepsGuests;
  }

  take(name: string): void {
    if (this.since !== undefined || this.#areComing) return;
    this.#areComing = this.#bringsGuests(name);
    this.#sources.delete(name);
    this.#targets.push(...this.#input.fleet.hypervisors.filter((hypervisor) => hypervisor.name === name));
  }

  /** Drains prefer the hypervisors that are already rebooted, but keep servers in their zone, of their host type and off newer CPUs. */
  #bringsGuests(name: string): boolean {
    const source = this.#sources.get(name);
    if (source === undefined) return false;
    if (source.after !== undefined && this.#targets.every((to) => to.name !== source.after)) return false;
    if (source.keepsGuests) return true;
    const { fleet, reach } = this.#input;
    const from = fleet.hypervisors.find((hypervisor) => hypervisor.name === name)!;
    const types = listHostTypes(groupByHost(fleet.servers).get(name) ?? [], from);
    return this.#targets.some(
      (to) =>
        to.zone === from.zone &&
        canMigrateTo(from, to, reach) &&
        !hasNewerCpu(to, from, reach) &&
        types.every(({ includes }) => includes(to)),
    );
  }
}
