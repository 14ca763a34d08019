/**
 * A seeded campaign with faults on a model cloud. All decisions are made by the product's code; their execution is
 * modelled. Unlike Nova, the model obeys a bad assignment, so that the audit sees it: it refuses a target only by an
 * injected fault, or if something that the scheduler could not know has changed that target.
 */

import { z } from 'zod';
import { pickIndex, type Random, randomFrom } from '../../../src/common/random.ts';
import { parallelRulesOf } from '../../../src/modules/hypervisors/campaign/planning/campaign-rules.ts';
import { migrationQueues } from '../../../src/modules/hypervisors/drain/migration-queues.ts';
import { mayDivert, migrationsOfSoleDrain } from '../../../src/modules/hypervisors/drain/parallel-limits.ts';
import { campaignSettings } from '../../../src/modules/hypervisors/options/campaign-options.ts';
import { DEFAULT_CLASSES } from '../../../src/modules/hypervisors/options/drain-options.ts';
import { checkParallelDrain } from '../../../src/modules/hypervisors/planner/parallel/parallel-check.ts';
import { nextDrain } from '../../../src/modules/hypervisors/planner/parallel/parallel-scheduler.ts';
import type {
  AssignedDrain,
  ParallelRules,
} from '../../../src/modules/hypervisors/planner/parallel/parallel-state.ts';
import { NONE_AVOIDED } from '../plan-input.ts';
import { type AuditedHost, type AuditedServer, CampaignAudit } from './audit.ts';
import { between, optionsFor, randomLimits } from './limits.ts';
import { ModelCloud } from './model-cloud.ts';

const Options = z.object(campaignSettings);

/** A process yields the number of seconds until it continues. */
type Process<Result = void> = Generator<number, Result>;

interface ModelRun {
  readonly drain: AssignedDrain | undefined;
  readonly since: number;
  /** Hypervisors that have changed unforeseeably since it started. */
  readonly changed: Set<string>;
  queuesLeft: number;
  hasFailed: boolean;
}

export class ModelCampaign {
  readonly audit: CampaignAudit;
  /** `objections`: started drains that the product's checker rejects. */
  readonly counts = { rebooted: 0, besideOthers: 0, migrations: 0, faults: 0, objections: 0 };
  readonly #random: Random;
  readonly #cloud: ModelCloud;
  readonly #rules: ParallelRules;
  readonly #decide: typeof nextDrain;
  readonly #runs = new Map<string, ModelRun>();
  readonly #queue: Set<string>;
  readonly #failed: string[] = [];
  readonly #attempted: string[] = [];
  readonly #due: { readonly at: number; readonly process: Process }[] = [];
  #now = 0;

  constructor(seed: number, decide = nextDrain) {
    this.#random = randomFrom(seed);
    this.#decide = decide;
    this.#cloud = new ModelCloud(this.#random);
    const limits = randomLimits(this.#random);
    const headroom = { hypervisors: Number(this.#random() < 0.15) };
    const options = Options.parse({ ...optionsFor(limits), headroom, classes: DEFAULT_CLASSES.slice(0, 1) });
    this.#rules = parallelRulesOf({ options });
    this.audit = new CampaignAudit(this.#cloud.hosts, [...this.#cloud.servers.values()], limits);
    this.#queue = new Set(this.#cloud.hosts.filter(() => this.#random() < 0.85).map(({ name }) => name));
  }

  play(): this {
    this.#resume(this.#otherActors());
    this.#startDrains();
    for (let next = this.#due.pop(); next !== undefined; next = this.#due.pop()) {
      this.#now = next.at;
      this.#resume(next.process);
    }
    if (this.#queue.size > 0)
      this.audit.violations.set('progress', `${this.#queue.size} never had their turn`);
    return this;
  }

  #resume(process: Process): void {
    const { done, value } = process.next();
    if (done) return;
    this.#due.push({ at: this.#now + value, process });
    this.#due.sort((a, b) => b.at - a.at);
  }

  #fault(probability: number): boolean {
    const happens = this.#random() < probability;
    this.counts.faults += Number(happens);
    return happens;
  }

  #startDrains(): void {
    for (;;) {
      const [first, ...rest] = this.#queue;
      const underWay = [...this.#runs.values()].flatMap(({ drain }) => drain ?? []);
      if (first === undefined || underWay.length < this.#runs.size) return;
      const fleet = this.#cloud.fleet((name) => this.#runs.get(name)?.since !== this.#now);
      const state = {
        fleet,
        underWay,
        failed: this.#failed,
        attempted: this.#attempted,
        pending: this.#queue,
        avoided: NONE_AVOIDED,
      };
      const next = this.#decide([first, ...rest], state, this.#rules);
      if (next.is === 'wait') return;
      this.#queue.delete(next.name);
      if (next.is === 'held' || this.#cloud.disabled.has(next.name)) continue;
      const drain = next.is === 'parallel' ? next.drain : undefined;
      if (drain && checkParallelDrain(drain, state, this.#rules).length > 0) this.counts.objections += 1;
      this.counts.besideOthers += Number(underWay.length > 0);
      this.#resume(this.#drainAndReboot(next.name, drain));
    }
  }

  *#drainAndReboot(name: string, drain: AssignedDrain | undefined): Process {
    const run: ModelRun = { drain, since: this.#now, changed: new Set(), queuesLeft: 0, hasFailed: false };
    const running = () => this.#cloud.bookedOn(name).filter((one) => one.running);
    this.#runs.set(name, run);
    this.#cloud.disabled.add(name);
    this.audit.disabled(name);
    yield 2;
    const guests = running()
      .filter(({ id, host }) => host === name && (drain === undefined || id in drain.moves))
      .map(({ id, ramMb, group, cluster = null }) => ({
        id,
        ramMb,
        diskGb: 0,
        cluster,
        groups: group ? [group] : [],
      }));
    const queues = migrationQueues(guests).values();
    for (let slots = drain?.atOnce ?? migrationsOfSoleDrain(this.#rules.limits); slots > 0; slots -= 1)
      this.#resume(
        this.#migrateAll(
          queues.flatMap((queue) => queue),
          run,
        ),
      );
    while (run.queuesLeft > 0) yield 10;

    const isEmpty = running().length === 0;
    if (isEmpty) {
      this.counts.rebooted += 1;
      yield between(this.#random, 60, 400);
    }
    if (isEmpty && this.#fault(0.04)) {
      this.#failed.push(name);
      this.audit.abandoned(name);
    } else {
      this.#cloud.disabled.delete(name);
      this.audit.enabled(name);
    }
    this.#attempted.push(name);
    this.#runs.delete(name);
    this.#startDrains();
  }

  *#migrateAll(queue: Iterable<{ readonly id: string }>, run: ModelRun): Process {
    run.queuesLeft += 1;
    for (const { id } of queue) {
      const server = this.#cloud.servers.get(id);
      if (server === undefined || run.hasFailed) continue;
      const assigned = this.#cloud.hosts.find(({ name }) => name === run.drain?.moves[id]);
      const isRefused =
        assigned &&
        (this.#fault(0.05) || (run.changed.has(assigned.name) && !this.#cloud.accepts(assigned, server)));
      const moved =
        (yield* this.#migrate(server, isRefused ? undefined : assigned)) ||
        (yield* this.#migrate(server, this.#divert(server, run)));
      if (!moved) run.hasFailed = true;
      if (this.#random() < 0.3) this.#startDrains();
    }
    run.queuesLeft -= 1;
  }

  /** It may be ten times as slow, and may fail. */
  *#migrate(server: AuditedServer, to: AuditedHost | undefined): Process<boolean> {
    if (to === undefined) return false;
    this.counts.migrations += 1;
    this.#cloud.migrating.set(server.id, to.name);
    this.audit.migrationBegan(server.id, to.name);
    yield (server.ramMb / 200) * (this.#fault(0.05) ? 10 : 1);
    const moved = !this.#fault(0.05);
    this.#cloud.migrating.delete(server.id);
    if (moved) this.#cloud.servers.set(server.id, { ...server, host: to.name });
    this.audit.migrationEnded(server.id, { moved });
    return moved;
  }

  #divert(server: AuditedServer, { drain }: ModelRun): AuditedHost | undefined {
    const linked = ({ name, rack }: AuditedHost) => ({ name, aggregates: [rack], traits: [] });
    const from = linked(this.#cloud.hosts.find(({ name }) => name === server.host)!);
    const possible = this.#cloud.hosts
      .filter((to) => drain === undefined || mayDivert(drain, { from, to: linked(to) }, this.#rules.limits))
      .filter((to) => this.#cloud.accepts(to, server));
    const target = possible[pickIndex(this.#random, possible.length)];
    if (target !== undefined) this.#changed(target.name);
    return target;
  }

  /** Users create and delete servers, and operators disable hypervisors. */
  *#otherActors(): Process {
    const cloud = this.#cloud;
    do {
      yield between(this.#random, 50, 500);
      const made = cloud.create();
      if (made !== undefined) {
        this.audit.created(made);
        this.#changed(made.host);
      }
      const id = [...cloud.servers.keys()][pickIndex(this.#random, 2 * cloud.servers.size)];
      if (id !== undefined && !cloud.migrating.has(id) && cloud.servers.delete(id)) this.audit.deleted(id);
      const { name } = cloud.hosts[pickIndex(this.#random, cloud.hosts.length)]!;
      if (!cloud.disabled.has(name) && this.#fault(0.05)) {
        cloud.disabled.add(name);
        this.#changed(name);
      }
    } while (this.#runs.size > 0);
  }

  #changed(name: string): void {
    for (const { changed } of this.#runs.values()) changed.add(name);
  }
}
