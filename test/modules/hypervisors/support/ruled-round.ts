/**
 * A round with the settings of `init`, which the real rings and the real rules of harm decide. There is no daemon and no
 * cloud: tables are maps, a story says what each reboot and each guest shows, and the first stop ends the round.
 * Guests are read when the daemon and its runs would read them.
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
import { WATCHED_FOR_MS } from '../../../../src/modules/hypervisors/harm/lost-servers/judge-servers.ts';
import { expectSigns, repeatCheck } from '../../../../src/modules/hypervisors/harm/signs/judge-signs.ts';
import {
  recordLivingGuests,
  recordSigns,
} from '../../../../src/modules/hypervisors/harm/signs/steps/record-signs.ts';
import { NO_FINDINGS } from '../../../../src/modules/hypervisors/harm/steps/inspect.ts';
import { recordFindings } from '../../../../src/modules/hypervisors/harm/steps/record-harm.ts';
import { findTrial, type KnownHosts } from '../../../../src/modules/hypervisors/harm/trial/find-trial.ts';
import {
  listGuestsToRead,
  listHourlyGuests,
  READ_EVERY_MS,
  type Watched,
} from '../../../../src/modules/hypervisors/harm/trial/guests-to-read.ts';
import { targetBreaker, targetOfBreaker } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { type Update } from '../../../../src/modules/hypervisors/names/update.ts';
import type { Ring } from '../../../../src/modules/hypervisors/options/start-limit-options.ts';
import { parseStopRules, type StopRules } from '../../../../src/modules/hypervisors/options/stop-rules.ts';
import { limitByAllRings } from '../../../../src/modules/hypervisors/planner/rings/image-rings.ts';
import { withRingsFirst } from '../../../../src/modules/hypervisors/planner/rings/kind-rings.ts';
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
  'dies' | 'hangs' | 'loses its port' | 'has a port down in Neutron' | 'is cut off' | 'does not boot';

export interface Story {
  /** The letter of each name is its kind. */
  readonly hosts: readonly string[];
  readonly guestsOnEach: number;
  updateOf(host: string): Update;
  /** The guests of such a host are restarted in place. */
  restartsGuests?(host: string): boolean;
  hasHeartbeat?(): boolean;
  afterReboot?(host: string): HostFault | undefined;
  afterArrival?(
    host: string,
    isUpdated: boolean,
  ): { readonly fault: GuestFault; readonly afterHours?: number } | undefined;
  /** Asked once a day for each guest. Returns after how many hours it hangs, if it does. */
  hangsByItself?(): number | undefined;
  /** Default: those of `init`. */
  readonly rings?: readonly Ring[];
  /** An operator sets this after the first night. */
  readonly editedRingDays?: number;
  /** For how many days the story goes on after the last night. Default: 1. */
  readonly daysAfterRound?: number;
  /** Called with the number of guests of each reading after their first. Each guest costs Nova one request. */
  countReadings?(guests: number): void;
}

export interface RoundResult {
  /** The hosts that have got the update, in their order. */
  readonly reached: readonly string[];
  readonly nights: number;
  readonly stops: readonly string[];
}

const OPTIONS = {
  rings: [{ hypervisors: 2 }, { perKind: 2 }, { hypervisors: 10 }, 'all'],
  ringDays: 0.9,
};
const MOST_NIGHTS = 12;
const LOOK_EVERY_MS = 5 * MINUTE_MS;
const HOST_FAILS_AFTER_MS = 6 * HOUR_MS;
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
};

/** `lookedAt`: when the daemon has last passed over the guest, because it was not in the sample. */
type Ailment = { readonly fault: GuestFault; readonly from: number; lookedAt?: number };

export function nameHosts(sizes: Readonly<Record<string, number>>): string[] {
  return Object.entries(sizes).flatMap(([kind, length]) => Array.from({ length }, (_, i) => kind + (i + 1)));
}

export function playRound(story: Story): Promise<RoundResult> {
  return new Round(story).play();
}

class Round {
  readonly #story: Story;
  #rules: StopRules;
  readonly #guests: Guest[];
  readonly #seen: KnownHosts;
  readonly #kinds: Watched['kinds'];
  readonly #servers = new Map<string, WatchedServer>();
  readonly #machines = new Map<string, WatchedMachine>();
  readonly #records = new Map<string, RebootRecord>();
  readonly #breakers = new Map<string, Breaker>();
  readonly #lateFaults = new Map<string, HostFault>();
  /** By guest. */
  readonly #ailments = new Map<string, Ailment>();
  readonly #scope: StepScope;
  #now = NOW;
  #countedAt = NOW;

  constructor(story: Story) {
    const { hosts, guestsOnEach: length } = story;
    this.#story = story;
    this.#rules = parseStopRules({ ...OPTIONS, rings: story.rings ?? OPTIONS.rings }, hosts.length);
    this.#seen = new Map(hosts.map((name) => [name, { kind: name[0]!, up: true, aggregates: [] }]));
    this.#kinds = listKinds(this.#seen);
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
    const { daysAfterRound = 1, editedRingDays } = this.#story;
    let nights = 0;
    for (let day = 0; day < Math.max(1, nights + daysAfterRound - 1) || this.#goesOn(day); day += 1) {
      await this.#review(() => false);
      if (this.#isStopped()) break;
      if (this.#goesOn(day)) {
        nights += 1;
        await this.#playNight();
      }
      if (day === 0 && editedRingDays !== undefined) await this.#editRingDays(editedRingDays);
      for (const { id } of this.#guests) {
        const hours = this.#story.hangsByItself?.();
        if (hours !== undefined)
          this.#ailments.set(id, { fault: 'hangs', from: this.#now + hours * HOUR_MS });
      }
      await this.#passUntil(NOW + (day + 1) * DAY_MS);
    }
    return { reached: [...this.#records.keys()], nights, stops: this.#listStops() };
  }

  #goesOn(day: number): boolean {
    return day < MOST_NIGHTS && this.#listWaiting().length > 0;
  }

  async #playNight(): Promise<void> {
    const startedAt = this.#now;
    for (const host of this.#planNight()) {
      if (!this.#story.restartsGuests?.(host)) await this.#drain(host);
      await this.#passUntil(this.#now + MINUTE_MS);
      if (this.#isStopped()) return;
      await this.#reboot(host);
    }
    await this.#passUntil(this.#now + MINUTE_MS);
    await this.#review(({ since }) => since >= startedAt);
  }

  async #editRingDays(ringDays: number): Promise<void> {
    this.#rules = { ...this.#rules, ringDays };
    for (const name of this.#machines.keys())
      await changeBoot(this.#scope, name, { trial: findTrial(name, this.#rules, this.#seen) });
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
      limitByAllRings(this.#rules, {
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
    const updated = [...this.#machines.keys()].filter((name) => name[0] === host[0] && name !== host);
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
    const at = this.#now;
    const hasStoppedServers = this.#story.restartsGuests?.(name) || undefined;
    const verdict = fault === 'fails its checks' ? 'failed' : 'done';
    this.#records.set(name, {
      ...update,
      at,
      verdict,
      hasStoppedServers,
      why: '',
      run: name,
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
    await beginWatch(this.#scope, name, {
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
    const isHung = this.#faultOf(id) === 'hangs' && !isRestart;
    const before = guest.signs.filter((sign) => sign !== 'heartbeat' || !isHung);
    const { fault, afterHours = 0 } = this.#story.afterArrival?.(host, boot !== undefined) ?? {};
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
    if (fault === undefined) this.#ailments.delete(id);
    else this.#ailments.set(id, { fault, from: since + afterHours * HOUR_MS });
    await this.#observe(row);
  }

  #faultOf(id: string): GuestFault | undefined {
    const ailment = this.#ailments.get(id);
    return ailment !== undefined && ailment.from <= this.#now ? ailment.fault : undefined;
  }

  async #observe(row: CheckedServer): Promise<void> {
    const [now, fault] = [this.#now, this.#faultOf(row.id)];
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

  #watched(servers = [...this.#servers.values()]): Watched {
    return {
      servers,
      listed: servers.map(({ id, hypervisor }) => ({ id, hypervisor, status: 'ACTIVE' })),
      machines: Object.fromEntries(this.#machines),
      kinds: this.#kinds,
      now: this.#now,
    };
  }

  /** What a run does before its plan and before its report, and when the daemon has found a silent guest. */
  async #review(isOfThisRun: (guest: WatchedServer) => boolean): Promise<void> {
    const guests = listGuestsToRead(this.#watched(), isOfThisRun);
    this.#story.countReadings?.(guests.length);
    for (const row of guests) await this.#observe({ ...row, signs: repeatCheck(row.signs, this.#now) });
    await recordLivingGuests(this.#scope);
  }

  /** The daemon stores no reading of a healthy guest, so time jumps from one look at an ailing guest or host to the next. */
  async #passUntil(end: number): Promise<void> {
    while (!this.#isStopped()) {
      const hosts = [...this.#lateFaults].map(([name, fault]) => ({
        at: this.#records.get(name)!.at + HOST_FAILS_AFTER_MS,
        take: () => this.#strikeHost(name, fault),
      }));
      const guests = [...this.#ailments].map(([id, ailment]) => ({
        at: this.#findNextLook(id, ailment),
        take: () => this.#lookAt(id, ailment),
      }));
      const count = { at: this.#countedAt + READ_EVERY_MS, take: async () => this.#countHourlyReadings() };
      const steps = [...hosts, ...guests, ...(this.#story.countReadings ? [count] : [])];
      const [next] = steps.filter(({ at }) => at < end).toSorted((a, b) => a.at - b.at);
      this.#now = Math.max(this.#now, next?.at ?? end);
      if (next === undefined) return;
      await next.take();
    }
  }

  #countHourlyReadings(): void {
    this.#countedAt += READ_EVERY_MS;
    this.#story.countReadings?.(listHourlyGuests(this.#watched()).length);
  }

  /** Nova shows a dead guest at the daemon's next turn. Signs are read at each full hour after their stored reading. */
  #findNextLook(id: string, { fault, from, lookedAt = 0 }: Ailment): number {
    const { since = -Infinity, signs } = this.#servers.get(id) ?? {};
    const turnAfter = (at: number): number => Math.ceil(at / LOOK_EVERY_MS) * LOOK_EVERY_MS;
    if (signs === undefined || Math.max(from, lookedAt) - since >= WATCHED_FOR_MS) return Infinity;
    if (fault === 'dies') return turnAfter(from);
    if (signs.state !== 'alive' || !signs.expected.includes(LACKING[fault])) return Infinity;
    const first = turnAfter(signs.readAt + READ_EVERY_MS);
    return (
      first + Math.max(0, Math.ceil((Math.max(from, lookedAt + 1) - first) / READ_EVERY_MS)) * READ_EVERY_MS
    );
  }

  async #lookAt(id: string, ailment: Ailment): Promise<void> {
    ailment.lookedAt = this.#now;
    if (ailment.fault === 'dies') await this.#observe(this.#servers.get(id) as CheckedServer);
    else if (this.#isSampled(id)) await this.#review(() => false);
  }

  /** Each kind has its own sample, so the others need not be computed. */
  #isSampled(id: string): boolean {
    const [kind] = this.#servers.get(id)!.hypervisor;
    const servers = [...this.#servers.values()].filter(({ hypervisor }) => hypervisor[0] === kind);
    return listHourlyGuests(this.#watched(servers)).some((guest) => guest.id === id);
  }

  async #strikeHost(name: string, fault: HostFault): Promise<void> {
    this.#lateFaults.delete(name);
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
  const set = (key: string, row: unknown): void => {
    if (row === undefined) rows.delete(key);
    else rows.set(key, row);
  };
  return {
    get: (key: string) => rows.get(key),
    all: () => new Map(rows),
    set,
    setUnlessOlder: set,
    update: (key: string, change: (row: unknown) => unknown) => set(key, change(rows.get(key))),
    delete: (key: string) => set(key, undefined),
  };
}
