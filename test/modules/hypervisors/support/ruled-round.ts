/**
 * A round with the settings of `init`, which the real rings and the real rules of harm decide. There is no daemon and no
 * cloud: tables are maps, a story says what each reboot and each guest shows, and the first stop ends the round.
 */

import { memoize } from '../../../../src/common/memoize.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Breaker } from '../../../../src/core/breakers/breakers.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import type { StepScope } from '../../../../src/core/context.ts';
import { silenceCause } from '../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import { decideStops } from '../../../../src/modules/hypervisors/harm/breakers/decide-stops.ts';
import {
  endCause,
  openBreaker,
} from '../../../../src/modules/hypervisors/harm/breakers/steps/change-breakers.ts';
import {
  beginWatch,
  changeBoot,
  recordChanges,
} from '../../../../src/modules/hypervisors/harm/crashed-machines/steps/watch-machine.ts';
import { expectSigns, repeatCheck } from '../../../../src/modules/hypervisors/harm/signs/judge-signs.ts';
import {
  recordLivingGuests,
  recordSigns,
} from '../../../../src/modules/hypervisors/harm/signs/steps/record-signs.ts';
import { NO_FINDINGS } from '../../../../src/modules/hypervisors/harm/steps/inspect.ts';
import { recordFindings } from '../../../../src/modules/hypervisors/harm/steps/record-harm.ts';
import { findTrial, type KnownHosts } from '../../../../src/modules/hypervisors/harm/trial/find-trial.ts';
import { listGuestsToRead } from '../../../../src/modules/hypervisors/harm/trial/guests-to-read.ts';
import { targetBreaker, targetOfBreaker } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { type Update } from '../../../../src/modules/hypervisors/names/update.ts';
import { parseStopRules, type StopRules } from '../../../../src/modules/hypervisors/options/stop-rules.ts';
import {
  limitByRollout,
  withRingsFirst,
} from '../../../../src/modules/hypervisors/planner/rings/kind-rings.ts';
import { applyStartRules } from '../../../../src/modules/hypervisors/planner/start-rules.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { type RebootNeed } from '../../../../src/modules/hypervisors/tables/reboot-need.ts';
import { REBOOTS, type RebootRecord } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { type Sign } from '../../../../src/modules/hypervisors/tables/signs-of-life.ts';
import { listKinds } from '../../../../src/modules/hypervisors/tables/steps/read-kinds.ts';
import {
  WATCHED_MACHINES,
  type WatchedMachine,
} from '../../../../src/modules/hypervisors/tables/watched-machines.ts';
import {
  type CheckedServer,
  WATCHED_SERVERS,
  type WatchedServer,
} from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { ANYWHERE } from '../../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { hypervisor, needsNone, server } from '../../../support/builders.ts';
import { NOW } from './watched-machines.ts';

export type HostFault = 'fails its checks' | 'crashes' | 'keeps stalling';
export type GuestFault =
  | 'dies'
  | 'hangs'
  | 'loses its port'
  | 'has a port down in Neutron'
  | 'is cut off'
  | 'does not boot';

export interface Story {
  /** The letter of each name is its kind. */
  readonly hosts: readonly string[];
  readonly guestsOnEach: number;
  updateOf(host: string): Update;
  /** The guests of such a host are restarted in place. */
  restartsGuests?(host: string): boolean;
  hasHeartbeat?(): boolean;
  afterReboot?(host: string): HostFault | undefined;
  /** `isLate`: it shows after six hours. */
  afterArrival?(
    host: string,
    isUpdated: boolean,
  ): { readonly fault: GuestFault; readonly isLate?: boolean } | undefined;
  /** Asked once a day for each guest. */
  hangsByItself?(): boolean;
}

export interface RoundResult {
  /** The hosts that have got the update, in their order. */
  readonly reached: readonly string[];
  readonly nights: number;
  readonly stops: readonly string[];
}

const OPTIONS = {
  rings: [{ hypervisors: 2 }, { perKind: 2 }, 'all'],
  ringDays: 0.9,
  breaker: { percent: 5 },
};
const MOST_NIGHTS = 12;
const LACKING = {
  hangs: 'heartbeat',
  'loses its port': 'ports',
  'has a port down in Neutron': 'ports',
  'is cut off': 'tunnels',
  'does not boot': 'packets',
} as const;

type Guest = {
  readonly id: string;
  readonly signs: readonly Sign[];
  host: string;
  fault?: GuestFault | undefined;
};

export function nameHosts(sizes: Readonly<Record<string, number>>): string[] {
  return Object.entries(sizes).flatMap(([kind, length]) => Array.from({ length }, (_, i) => kind + (i + 1)));
}

export function playRound(story: Story): Promise<RoundResult> {
  return new Round(story).play();
}

class Round {
  readonly #story: Story;
  readonly #rules: StopRules;
  readonly #guests: Guest[];
  readonly #seen: KnownHosts;
  readonly #servers = new Map<string, WatchedServer>();
  readonly #machines = new Map<string, WatchedMachine>();
  readonly #records = new Map<string, RebootRecord>();
  readonly #breakers = new Map<string, Breaker>();
  readonly #lateFaults = new Map<string, HostFault>();
  readonly #scope: StepScope;
  #now = NOW;

  constructor(story: Story) {
    const { hosts, guestsOnEach: length } = story;
    this.#story = story;
    this.#rules = parseStopRules(OPTIONS, hosts.length);
    this.#seen = new Map(hosts.map((name) => [name, { kind: name[0]!, up: true, aggregates: [] }]));
    this.#guests = hosts.flatMap((host) =>
      Array.from({ length }, (_, i): Guest => {
        const own: Sign[] = story.hasHeartbeat?.() === false ? [] : ['heartbeat'];
        return { id: `${host}-${i}`, host, signs: [...own, 'packets', 'ports', 'tunnels'] };
      }),
    );
    const tables = new Map<unknown, Map<string, unknown>>([
      [WATCHED_SERVERS, this.#servers],
      [WATCHED_MACHINES, this.#machines],
      [REBOOTS, this.#records],
      [BREAKERS, this.#breakers],
      [LAST_SEEN, new Map(this.#seen)],
    ]);
    const table = memoize((declared: unknown) => asTable(tables.get(declared) ?? new Map()));
    this.#scope = { table, now: () => new Date(this.#now), log: { warn: () => {} } } as unknown as StepScope;
  }

  async play(): Promise<RoundResult> {
    let nights = 0;
    for (; nights < MOST_NIGHTS && this.#listWaiting().length > 0 && !this.#isStopped(); nights += 1) {
      this.#now = NOW + nights * DAY_MS;
      const startedAt = this.#now;
      for (const host of this.#planNight()) {
        if (!this.#story.restartsGuests?.(host)) await this.#drain(host);
        if (!this.#isStopped()) await this.#reboot(host);
      }
      await recordLivingGuests(this.#scope);
      if (!this.#isStopped()) await this.#passDay(startedAt);
    }
    return { reached: [...this.#records.keys()], nights, stops: this.#listStops() };
  }

  #listStops(): string[] {
    return [...this.#breakers].flatMap(([name, { state }]) => (state === 'open' ? name : []));
  }

  /** The round goes on beside a stopped target. */
  #isStopped(): boolean {
    return this.#listStops().some((name) => targetOfBreaker(name) === undefined);
  }

  #listWaiting(): string[] {
    return this.#story.hosts.filter((name) => !this.#records.has(name));
  }

  #guestsOn(host: string): Guest[] {
    return this.#guests.filter((guest) => guest.host === host);
  }

  #planNight(): string[] {
    const story = this.#story;
    const ready = this.#listWaiting();
    const occupied = new Set(this.#guests.map(({ host }) => host));
    const needOf = (name: string): RebootNeed => {
      if (this.#records.has(name)) return { ...needsNone(), running: story.updateOf(name).kernel };
      const { kernel, brings } = story.updateOf(name);
      const running = brings?.previousKernel ?? 'old';
      return {
        need: 'yes',
        why: '',
        bootId: 'old',
        running,
        next: running,
        kernelAfterUpdate: kernel,
        brings,
      };
    };
    const hypervisors = story.hosts.map((name) =>
      hypervisor(name, {
        zone: name[0]!,
        hardware: { model: name[0]!, cpuTraits: 0, ramGib: 512, devices: [] },
      }),
    );
    const createRule = (order: readonly string[]) =>
      limitByRollout(this.#rules, {
        fleet: {
          takenAt: '',
          hypervisors,
          servers: Array.from(occupied, (host) => server(host, host)),
          groups: [],
        },
        needs: Object.fromEntries(story.hosts.map((name) => [name, needOf(name)])),
        records: Object.fromEntries(this.#records),
        machines: Object.fromEntries(this.#machines),
        sources: ready
          .filter((name) => occupied.has(name))
          .map((name) => ({ name, keepsGuests: story.restartsGuests?.(name) === true })),
        ready: order,
        lost: [],
        underWay: [],
        claims: {},
        reach: ANYWHERE,
        now: this.#now,
        zone: 'UTC',
      });
    const queue = withRingsFirst(
      ready.map((name) => ({ name })),
      createRule(ready),
    );
    return applyStartRules(queue, [createRule(queue.map(({ name }) => name))], Infinity).order.map(
      ({ name }) => name,
    );
  }

  /** Guests go to the updated host of their kind that was emptied last. Until there is one, they spread over the others. */
  async #drain(host: string): Promise<void> {
    const alike = this.#story.hosts.filter((name) => name[0] === host[0] && name !== host);
    const updated = [...this.#machines.keys()].filter((name) => alike.includes(name));
    const isOpen = (name: string): boolean => !this.#breakers.has(targetBreaker(name));
    for (const [index, guest] of this.#guestsOn(host).entries()) {
      if (this.#isStopped()) return;
      guest.host = updated.findLast(isOpen) ?? alike.at(-1 - (index % alike.length))!;
      await this.#arrive(guest, false);
    }
  }

  async #reboot(name: string): Promise<void> {
    const [rules, hosts] = [this.#rules, this.#seen];
    const [update, fault] = [this.#story.updateOf(name), this.#story.afterReboot?.(name)];
    const at = (this.#now += MINUTE_MS);
    const hasStoppedServers = this.#story.restartsGuests?.(name) || undefined;
    const verdict = fault === 'fails its checks' ? 'failed' : 'done';
    this.#records.set(name, {
      ...update,
      at,
      verdict,
      hasStoppedServers,
      why: '',
      run: name,
      errors: 0,
      took: [],
    });
    if (verdict === 'failed') {
      const reboots = Array.from(this.#records, ([host, record]) => ({ ...record, name: host }));
      const tables = {
        breakers: Object.fromEntries(this.#breakers),
        machines: Object.fromEntries(this.#machines),
      };
      for (const stop of decideStops(name, { ...tables, rules, hosts, reboots, now: at }))
        await openBreaker(this.#scope, stop.breaker, stop);
      return;
    }
    const trial = findTrial(name, rules, hosts);
    beginWatch(this.#scope, name, {
      ...update,
      trial,
      kind: 'hypervisor',
      bootId: 'new',
      services: [],
      run: name,
    });
    if (fault !== undefined) this.#lateFaults.set(name, fault);
    if (hasStoppedServers) for (const guest of this.#guestsOn(name)) await this.#arrive(guest, true);
  }

  async #arrive(guest: Guest, isRestart: boolean): Promise<void> {
    const { id, host } = guest;
    const boot = this.#machines.get(host)?.boot;
    const before = guest.signs.filter((sign) => sign !== 'heartbeat' || guest.fault !== 'hangs' || isRestart);
    const { fault, isLate } = this.#story.afterArrival?.(host, boot !== undefined) ?? {};
    const since = (this.#now += 1000);
    const signs = expectSigns(before, { isRestart }, since);
    const row = {
      id,
      name: id,
      work: isRestart ? 'restarted' : 'moved',
      hypervisor: host,
      since,
      run: host,
      signs,
    } as const;
    this.#servers.set(id, row);
    if (boot && boot.guestsSince === undefined && !boot.lacksLivingGuests)
      await changeBoot(this.#scope, host, { guestsSince: since });
    guest.fault = fault;
    await this.#observe(row, isLate ? undefined : fault);
  }

  async #observe(row: CheckedServer, fault: GuestFault | undefined): Promise<void> {
    const now = this.#now;
    if (fault === 'dies') {
      const loss = {
        ...row,
        symptom: { kind: 'stopped', at: now, isQemuLost: true },
        noticedAt: now,
      } as const;
      await recordFindings(this.#scope, { ...NO_FINDINGS, losses: [loss], watchedCount: this.#servers.size });
      return;
    }
    const lacking = row.signs.expected.filter((sign) => fault !== undefined && sign === LACKING[fault]);
    const isPortUnconfirmed = fault === 'has a port down in Neutron' || undefined;
    const state = lacking.length > 0 ? 'missing' : 'alive';
    await recordSigns(this.#scope, [
      { ...row, signs: { ...row.signs, state, lacking, isPortUnconfirmed, readAt: now } },
    ]);
  }

  /** One reading stands for all of that day, and for the one with which the campaign has ended. */
  async #passDay(startedAt: number): Promise<void> {
    this.#now += 6 * HOUR_MS;
    for (const [name, fault] of this.#lateFaults) await this.#strikeHost(name, fault);
    this.#lateFaults.clear();
    for (const guest of this.#guests) if (this.#story.hangsByItself?.()) guest.fault ??= 'hangs';
    const faults = new Map(this.#guests.map(({ id, fault }) => [id, fault]));
    for (const row of this.#servers.values())
      if (faults.get(row.id) === 'dies') await this.#observe(row as CheckedServer, 'dies');
    const watched = {
      servers: [...this.#servers.values()],
      listed: this.#guests.map(({ id, host }) => ({ id, hypervisor: host, status: 'ACTIVE' })),
      machines: Object.fromEntries(this.#machines),
      kinds: listKinds(this.#seen),
      now: this.#now,
    };
    for (const row of listGuestsToRead(watched, ({ since }) => since >= startedAt))
      await this.#observe({ ...row, signs: repeatCheck(row.signs, this.#now) }, faults.get(row.id));
  }

  async #strikeHost(name: string, fault: HostFault): Promise<void> {
    const kinds =
      fault === 'crashes'
        ? (['crashed'] as const)
        : (['fell-silent', 'stayed-up', 'fell-silent', 'stayed-up'] as const);
    for (const kind of kinds) {
      const { boot, silence } = this.#machines.get(name)!;
      const outage = { kind: 'down', at: (this.#now += MINUTE_MS) } as const;
      await recordChanges(this.#scope, [
        {
          kind,
          name,
          run: name,
          boot,
          outage,
          guests: [],
          silence: kind === 'stayed-up' ? silence : undefined,
        },
      ]);
      if (kind === 'stayed-up') await endCause(this.#scope, silenceCause(name));
    }
  }
}

/** Unlike `memoryScope`, it converts no rows, which would take most of the time. */
function asTable(rows: Map<string, unknown>) {
  const set = (key: string, row: unknown): void =>
    void (row === undefined ? rows.delete(key) : rows.set(key, row));
  return {
    get: (key: string) => rows.get(key),
    all: () => new Map(rows),
    set,
    setUnlessOlder: set,
    update: (key: string, change: (row: unknown) => unknown) => set(key, change(rows.get(key))),
    delete: (key: string) => set(key, undefined),
  };
}
