/** A small random cloud in memory, without APIs, for campaigns that must take milliseconds. */
import { pickIndex, type Random } from '../../../src/common/random.ts';
import type { Fleet } from '../../../src/modules/openstack/fleet/cloud.ts';
import { group, hypervisor, server } from '../builders.ts';
import type { AuditedHost, AuditedServer } from './audit.ts';
import { between } from './limits.ts';

export class ModelCloud {
  readonly hosts: readonly AuditedHost[];
  readonly servers = new Map<string, AuditedServer>();
  /** The target of each server that is migrating. */
  readonly migrating = new Map<string, string>();
  readonly disabled = new Set<string>();
  readonly #random: Random;
  #created = 0;

  constructor(random: Random) {
    this.#random = random;
    const zones = between(random, 1, 3);
    const racks = zones * between(random, 1, 3);
    this.hosts = Array.from({ length: between(random, 6, 16) }, (_, i) => ({
      name: `hv${i}`,
      zone: `az${i % zones}`,
      rack: `rack-${i % racks}`,
      ramMb: between(random, 3, 6) * 16_384,
      vcpus: between(random, 2, 4) * 8,
    }));
    for (let left = this.hosts.length * between(random, 2, 5); left > 0; left -= 1) this.create();
  }

  /** Creates a server on a random hypervisor, if that accepts it. */
  create(): AuditedServer | undefined {
    const random = this.#random;
    const host = this.hosts[pickIndex(random, this.hosts.length)]!;
    const made = {
      id: `vm${this.#created++}`,
      host: host.name,
      ramMb: 4096 * between(random, 1, 6),
      vcpus: between(random, 1, 6),
      running: random() < 0.92,
      zone: random() < 0.5 ? host.zone : undefined,
      group: random() < 0.2 ? `group${pickIndex(random, 4)}` : undefined,
      cluster: random() < 0.12 ? `cluster${pickIndex(random, 2)}` : undefined,
    };
    if (!this.accepts(host, made)) return undefined;
    this.servers.set(made.id, made);
    return made;
  }

  /** Nova's filters. */
  accepts(host: AuditedHost, one: AuditedServer): boolean {
    const there = this.bookedOn(host.name);
    const used = usageOf([one, ...there]);
    return (
      !this.disabled.has(host.name) &&
      (one.zone ?? host.zone) === host.zone &&
      used.ramMb <= host.ramMb &&
      used.vcpus <= host.vcpus &&
      (one.group === undefined || there.every((other) => other.group !== one.group))
    );
  }

  /** As in Placement, a migrating server counts on both hypervisors. */
  bookedOn(name: string): AuditedServer[] {
    return [...this.servers.values()].filter(
      ({ id, host }) => host === name || this.migrating.get(id) === name,
    );
  }

  /** `shownDisabled`: a run disables its hypervisor some time after it has started. */
  fleet(shownDisabled: (name: string) => boolean): Fleet {
    const all = [...this.servers.values()];
    return {
      takenAt: '2026-11-24T22:00:00Z',
      hypervisors: this.hosts.map(({ name, zone, rack, ramMb, vcpus }) =>
        hypervisor(name, {
          zone,
          aggregates: [rack],
          capacity: { ramMb, vcpus, diskGb: 0 },
          used: usageOf(this.bookedOn(name)),
          ...(this.disabled.has(name) && shownDisabled(name) && { disabled: '' }),
        }),
      ),
      servers: all.map(({ id, host, ramMb, vcpus, zone = null, running, cluster }) =>
        server(id, host, {
          size: { ramMb, vcpus, diskGb: 0 },
          zone,
          status: this.migrating.has(id) ? 'MIGRATING' : running ? 'ACTIVE' : 'SHUTOFF',
          metadata: cluster === undefined ? {} : { 'nightshift:cluster': cluster },
        }),
      ),
      groups: [...Map.groupBy(all, (one) => one.group)].flatMap(([name, members]) =>
        name === undefined
          ? []
          : [
              group(
                name,
                members.map(({ id }) => id),
              ),
            ],
      ),
    };
  }
}

function usageOf(servers: readonly AuditedServer[]) {
  const sum = (kind: 'ramMb' | 'vcpus'): number => servers.reduce((total, one) => total + one[kind], 0);
  return { ramMb: sum('ramMb'), vcpus: sum('vcpus'), diskGb: 0 };
}
