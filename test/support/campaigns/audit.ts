/** An observer of campaigns that judges what happens in the cloud, event by event. It imports nothing. */

export interface AuditedHost {
  readonly name: string;
  readonly zone: string;
  readonly rack: string;
  readonly ramMb: number;
  readonly vcpus: number;
}

export interface AuditedServer {
  readonly id: string;
  readonly host: string;
  readonly ramMb: number;
  readonly vcpus: number;
  readonly running: boolean;
  /** The zone that it must stay in. */
  readonly zone: string | undefined;
  /** Its anti-affinity group. */
  readonly group: string | undefined;
  readonly cluster: string | undefined;
}

export interface AuditedLimits {
  readonly hypervisors: number;
  readonly perZone: number;
  readonly perRack: number;
  readonly servers: number;
  readonly zones?: number | undefined;
  readonly migrations?: number | undefined;
  readonly perTarget?: number | undefined;
  /** Migrations into and out of one rack. */
  readonly perUplink?: number | undefined;
  readonly budgetPerZone?: number | undefined;
}

interface Transfer {
  readonly server: AuditedServer;
  readonly from: AuditedHost;
  readonly to: AuditedHost;
}

export class CampaignAudit {
  /** The first violation of each rule. */
  readonly violations = new Map<string, string>();
  /** The highest count seen for each rule. */
  readonly peaks = new Map<string, number>();
  readonly #limits: AuditedLimits;
  readonly #hosts: ReadonlyMap<string, AuditedHost>;
  readonly #servers: Map<string, AuditedServer>;
  readonly #transfers = new Map<string, Transfer>();
  readonly #out = new Set<AuditedHost>();
  readonly #abandoned = new Set<string>();
  /** A budget limits hypervisors, so the second try of a drain does not use it up further. */
  readonly #attempted = new Set<AuditedHost>();

  constructor(hosts: readonly AuditedHost[], servers: readonly AuditedServer[], limits: AuditedLimits) {
    this.#hosts = new Map(hosts.map((host) => [host.name, host]));
    this.#servers = new Map(servers.map((server) => [server.id, server]));
    this.#limits = limits;
  }

  disabled(name: string): void {
    const host = this.#hosts.get(name)!;
    const { hypervisors, perZone, perRack, zones, budgetPerZone } = this.#limits;
    const inZone = ({ zone }: AuditedHost): boolean => zone === host.zone;
    this.#attempted.add(host);
    this.#atMost('budget', name, [...this.#attempted].filter(inZone).length, budgetPerZone);
    const out = [...this.#out.add(host)];
    // One drain at a time is always allowed, however many hypervisors have failed.
    if (out.length - this.#abandoned.size === 1) return;
    this.#atMost('hypervisors', name, out.length, hypervisors);
    this.#atMost('perZone', name, out.filter(inZone).length, perZone);
    this.#atMost('perRack', name, out.filter(({ rack }) => rack === host.rack).length, perRack);
    this.#atMost('zones', name, new Set(out.map(({ zone }) => zone)).size, zones);
  }

  enabled(name: string): void {
    this.#out.delete(this.#hosts.get(name)!);
  }

  /** Its run has ended and left it disabled. */
  abandoned(name: string): void {
    this.#abandoned.add(name);
  }

  rebooted(name: string): void {
    this.#atMost('guests at reboot', name, this.#bookedOn(name).filter(({ running }) => running).length, 0);
  }

  created(server: AuditedServer): void {
    this.#servers.set(server.id, server);
  }

  deleted(id: string): void {
    this.#servers.delete(id);
  }

  migrationBegan(id: string, target: string): void {
    const server = this.#servers.get(id)!;
    const [from, to] = [this.#hosts.get(server.host)!, this.#hosts.get(target)!];
    const all = [...this.#transfers.set(id, { server, from, to }).values()];
    const check = (rule: string, count: number, limit: number | undefined): void =>
      this.#atMost(rule, `${id} from ${from.name} to ${target}`, count, limit);
    const shares = (kind: 'group' | 'cluster') => (other: AuditedServer) =>
      server[kind] !== undefined && other[kind] === server[kind];
    const there = this.#bookedOn(target);

    check('target out of service', Number(this.#out.has(to)), 0);
    check('pinned zone', Number(server.zone !== undefined && server.zone !== to.zone), 0);
    for (const kind of ['ramMb', 'vcpus'] as const)
      check(
        'capacity',
        there.reduce((sum, one) => sum + one[kind], 0),
        to[kind],
      );
    check('anti-affinity', there.filter(shares('group')).length, 1);
    for (const kind of ['group', 'cluster'] as const)
      check(`${kind} members moving`, all.map((one) => one.server).filter(shares(kind)).length, 1);
    check('servers', all.filter((one) => one.from === from).length, this.#limits.servers);
    check('perTarget', all.filter((one) => one.to === to).length, this.#limits.perTarget);
    check('migrations', all.length, this.#limits.migrations);
    for (const { rack } of [from, to]) {
      const crossing = all.filter((one) => (one.from.rack === rack) !== (one.to.rack === rack));
      check('uplink', crossing.length, this.#limits.perUplink);
    }
  }

  migrationEnded(id: string, { moved }: { readonly moved: boolean }): void {
    const transfer = this.#transfers.get(id);
    if (transfer !== undefined && moved)
      this.#servers.set(id, { ...transfer.server, host: transfer.to.name });
    this.#transfers.delete(id);
  }

  #bookedOn(name: string): AuditedServer[] {
    return [...this.#servers.values()].filter(
      ({ id, host }) => host === name || this.#transfers.get(id)?.to.name === name,
    );
  }

  #atMost(rule: string, event: string, count: number, limit = Number.POSITIVE_INFINITY): void {
    this.peaks.set(rule, Math.max(count, this.peaks.get(rule) ?? 0));
    if (count > limit && !this.violations.has(rule))
      this.violations.set(rule, `${event}: ${count}, allowed ${limit}`);
  }
}
