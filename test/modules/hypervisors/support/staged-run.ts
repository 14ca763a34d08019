/**
 * A run on a `ConvergedSite` whose world a test changes just before a step, to test the checks that are repeated at the
 * moment of acting. Time is simulated, so a run that waits in vain reaches its own time limit at once.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import drainHypervisor from '../../../../jobs/drain-hypervisor.ts';
import rollServices from '../../../../jobs/roll-services.ts';
import { type SiteWindow, WEEKDAYS } from '../../../../src/common/time/window.ts';
import type { Clients } from '../../../../src/context.ts';
import type { Clock } from '../../../../src/core/engine/clock.ts';
import type { Engine } from '../../../../src/core/engine/engine.ts';
import { type Json, type Trigger } from '../../../../src/core/engine/job.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { clientsOver } from '../../../support/clients.ts';
import { ConvergedSite } from '../../../support/converged-site.ts';
import { type DeathPoint, openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';

const JOBS = { ...REBOOT_JOBS, 'drain-hypervisor': drainHypervisor, 'roll-services': rollServices };
const NIGHTLY: SiteWindow = {
  name: 'nightly',
  times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
  zone: 'UTC',
};
const START_MS = Date.UTC(2026, 10, 24, 22, 30);
/** A run that still waits after so many is left waiting. */
const MOST_WAKE_UPS = 30;

export const KIM = { by: 'kim', why: 'looked at it' };

export class StagedRun extends ConvergedSite {
  readonly hv1 = this.cloud.hosts.get('hv1')!;
  /** Clients in addition to the cloud and its hosts. */
  clients: Partial<Clients> = {};
  /** If this is set, a daemon that dies at this point begins the run. */
  deathAt?: (point: DeathPoint) => boolean;
  /** Awaited before each request to the cloud or to a host. */
  beforeRequest?: (...args: unknown[]) => Promise<unknown>;
  /** Nobody has asked for the run. */
  isScheduled = false;
  /** In place of the command line or the schedule. */
  trigger?: Trigger;
  /** The run was started for a later time, which has now come. */
  isDeferred = false;
  /** Ends the daemon that `deathAt` has started. */
  kill = (): void => {};
  readonly #changes = new Map<string, () => unknown>();
  readonly #deadlines = new Map<AbortController, number>();
  readonly #alarms = new Map<string, number>();
  #nowMs = START_MS;
  #engine: Engine<Clients> | undefined;
  #testBed: TestBed | undefined;
  #id = '';

  get control(): Engine<Clients>['control'] {
    return this.#engine!.control;
  }

  get id(): string {
    return this.#id;
  }

  get now(): Date {
    return new Date(this.#nowMs);
  }

  /** Calls `change` just before the step with this key first begins. The test fails if the step never begins. */
  before(key: string, change: (run: this) => unknown): void {
    this.#changes.set(key, () => change(this));
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    for (const [deadline, atMs] of this.#deadlines) {
      if (atMs > this.#nowMs) continue;
      this.#deadlines.delete(deadline);
      deadline.abort();
    }
  }

  /** Lets time pass until this time of the next morning. */
  passUntil(time: string): void {
    this.pass(Date.parse(`2026-11-25T${time}Z`) - this.#nowMs);
  }

  /** Starts the job at 22:30, in a window that closes at 05:00, and works it as far as it goes. */
  async start(job: keyof typeof JOBS, options: Record<string, Json>): Promise<RunRecord> {
    this.#engine ??= (await this.#openEngine()).engine;
    const trigger = this.trigger ?? ({ kind: this.isScheduled ? 'cron' : 'cli', by: 'kim' } as const);
    const startsAt = this.isDeferred ? this.now : undefined;
    this.#id = await this.#engine.create({ job, options, trigger, acting: true, startsAt });
    if (this.deathAt !== undefined) {
      const { engine, died, die } = await this.#openEngine(this.deathAt);
      this.kill = die;
      void engine.workRunTree(this.#id);
      await died;
    }
    return this.work();
  }

  /** Empties the outbox, and returns the subjects of all mails that the address has got so far. */
  async readSubjects(address: string): Promise<string[]> {
    await this.#engine!.sendMails();
    return this.#testBed!.sent.filter(({ to }) => to.includes(address)).map(({ subject }) => subject);
  }

  async work(): Promise<RunRecord> {
    const engine = this.#engine!;
    await engine.workRunTree(this.#id);
    for (let n = 0; n < MOST_WAKE_UPS && this.#alarms.size > 0; n += 1) {
      const [run, atMs] = [...this.#alarms].toSorted(([, a], [, b]) => a - b)[0]!;
      this.#alarms.delete(run);
      this.pass(Math.max(0, atMs - this.#nowMs));
      await engine.control.wake(run);
      await engine.workRunTree(this.#id);
    }
    expect([...this.#changes.keys()], 'the steps that never began').toEqual([]);
    return (await engine.runs.get(this.#id))!;
  }

  async close(): Promise<void> {
    await this.#testBed?.close();
    this.#testBed = undefined;
  }

  #intercept<Client extends object>(client: Client): Client {
    const { beforeRequest } = this;
    if (beforeRequest === undefined) return client;
    return new Proxy(client, {
      get(target, name) {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== 'function') return member;
        return (...args: unknown[]) => beforeRequest(...args).then(() => member.apply(target, args));
      },
    });
  }

  async #openEngine(deathAt?: (point: DeathPoint) => boolean): Promise<TestEngine<Clients>> {
    if (this.#testBed === undefined) onTestFinished(() => this.close());
    this.#testBed ??= await openTestBed();
    const { cloud, machines, handback, world } = this;
    const clients = clientsOver({
      ...world.clients,
      ...this.clients,
      cloud: this.#intercept(cloud),
      host: (name) => this.#intercept(machines.get(name) ?? cloud.host(name)),
      armed: true,
      window: NIGHTLY,
      handback: {
        write: async (subject, lines) => void handback.set(subject, lines),
        read: async () => undefined,
        clear: async (subject) => void handback.delete(subject),
      },
    });
    return this.#testBed.engine<Clients>(JOBS, {
      deathAt,
      clients,
      clock: this.#createClock(),
      around: (call) => async (script, args, blob) => {
        if (script === 'begin-step' && 'key' in args) await this.#changeBefore(String(args.key));
        return call(script, args, blob);
      },
    });
  }

  async #changeBefore(key: string): Promise<void> {
    const change = this.#changes.get(key);
    this.#changes.delete(key);
    await change?.();
  }

  #createClock(): Clock {
    return {
      now: () => this.now,
      realMs: (ms) => ms,
      alarms: {
        set: (run, ms) => this.#alarms.set(run, this.#nowMs + ms),
        clear: (run) => this.#alarms.delete(run),
      },
      timers: {
        chance: () => 0.5,
        pause: async (ms, signal) => {
          await nextTurn();
          signal.throwIfAborted();
          this.pass(ms);
        },
        after: (ms) => {
          const deadline = new AbortController();
          this.#deadlines.set(deadline, this.#nowMs + ms);
          return deadline.signal;
        },
      },
    };
  }
}

/** What a run has concluded about hv1. */
export function verdictOf({ notes }: RunRecord): string | undefined {
  return notes.find(({ subject }) => subject === 'hypervisor hv1')?.verdict;
}
