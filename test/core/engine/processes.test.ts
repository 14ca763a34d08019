/** Real daemon processes that are killed, suspended or shut down complete every run and repeat no finished step. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Engine, Timings } from '../../../src/core/engine/engine.ts';
import type { Job } from '../../../src/core/engine/job.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import {
  type Daemon,
  type Effect,
  effectsIn,
  leaveOf,
  newWorld,
  startDaemon,
  stepsOptions,
  timesEach,
} from './support/daemons.ts';
import { CLI, KIM } from './support/jobs.ts';
import { type RedisServer, redisServer } from './support/redis-server.ts';
import { type Wire, wireTo } from './support/wire.ts';

const QUICK = { leaseMs: 300, renewMs: 75, reconcileMs: 100, graceMs: 200 };
/** With a lease that only a daemon that is really stopped loses, even on a busy machine. */
const STEADY = { ...QUICK, leaseMs: 3000, renewMs: 200 };

describe('daemons in separate processes', () => {
  let server: RedisServer;
  let testBed: TestBed;
  let control: Engine;
  let world: string;
  let daemons: Daemon[];

  beforeEach(async () => {
    server = await redisServer();
    testBed = await openTestBed({ url: server.socket });
    world = newWorld(join(testBed.stateDir, 'world'));
    const steps: Job<typeof stepsOptions> = {
      summary: 'Elsewhere',
      options: stepsOptions,
      run: async () => {},
    };
    const patient: Job = { ...steps, options: z.object({}) };
    control = (await testBed.engine({ steps, patient })).engine;
    daemons = [];
  });
  afterEach(async () => {
    for (const daemon of daemons) daemon.signal('SIGKILL');
    await Promise.all(daemons.map(({ ended }) => ended));
    await testBed.close();
    await server.remove();
  });

  async function daemon(timings: Partial<Timings>, url = server.socket): Promise<Daemon> {
    const started = await startDaemon({ stateDir: testBed.stateDir, url, timings, world });
    daemons.push(started);
    return started;
  }

  function create(options: z.input<typeof stepsOptions>): Promise<string> {
    return control.create({ job: 'steps', ...CLI, options });
  }

  function effectsOf(run: string): Effect[] {
    return effectsIn(world).filter((effect) => effect.run === run);
  }

  /** The daemon that executes the run, once the run has had an effect. */
  async function ownerOf(run: string): Promise<Daemon> {
    const pid = await eventually('a first effect', async () => effectsOf(run).at(-1)?.pid);
    const owner = daemons.find((one) => one.pid === pid);
    if (owner === undefined) throw new Error(`no daemon of this test has the process id ${pid}`);
    return owner;
  }

  async function succeeded(run: string): Promise<void> {
    await eventually(`${run} to succeed`, async () => (await control.runs.get(run))?.state === 'succeeded');
  }

  /** Decides as a person would after checking the effects. */
  async function decideWhatWaits(run: string): Promise<void> {
    const record = await control.runs.get(run);
    const step = record?.steps.find(({ state }) => state === 'unknown')?.key;
    if (record?.state !== 'needs-decision' || step === undefined) return;
    const happened = effectsOf(run).some((effect) => effect.step === step) ? 'yes' : 'no';
    await control.control.decide(run, { step, happened, ...KIM });
  }

  it('daemons that are killed at random still complete every step, and never repeat a step of the type `once` or `verify`', async () => {
    const kills = 20;
    const runs = await Promise.all([1, 2, 3, 4].map(() => create({ steps: 40, stepMs: 120 })));
    await daemon(QUICK);
    for (let kill = 0; kill < kills; kill += 1) {
      const next = daemon(QUICK);
      await sleep(Math.random() * 400);
      daemons[kill]?.signal('SIGKILL');
      await next;
      for (const run of runs) await decideWhatWaits(run);
    }

    for (const run of runs) {
      await eventually(`${run} to succeed`, async () => {
        await decideWhatWaits(run);
        return (await control.runs.get(run))?.state === 'succeeded';
      }).catch(async (error: unknown) => {
        const { state, claims, owner, error: why, steps = [] } = (await control.runs.get(run)) ?? {};
        const facts = JSON.stringify({ state, claims, owner, why, lastSteps: steps.slice(-2) });
        throw new Error(`${run} has not succeeded: ${facts}`, { cause: error });
      });
    }

    const times = [...timesEach(effectsIn(world))];
    expect(times).toHaveLength(runs.length * 40);
    const moreThan = (effects: RegExp, most: number): [string, number][] =>
      times.filter(([step, n]) => effects.test(step) && n > most);
    expect(moreThan(/ (once|verify) /, 1)).toEqual([]);
    expect(moreThan(/ (read|idempotent) /, 1 + kills)).toEqual([]);
    const again = times.reduce((sum, [, n]) => sum + n - 1, 0);
    expect(again).toBeLessThanOrEqual(kills * runs.length);
    console.log(`${kills} kills, ${times.length} steps, ${again} repeated`);
  });

  it('a daemon that wakes up after its lease has expired repeats no finished step', async () => {
    await Promise.all([daemon(STEADY), daemon(STEADY)]);
    const run = await create({ steps: 30, stepMs: 60, effects: ['idempotent'] });
    const frozen = await ownerOf(run);

    frozen.signal('SIGSTOP');
    const before = effectsOf(run);
    await eventually('the other to go on', async () => effectsOf(run).length > before.length + 5);
    frozen.signal('SIGCONT');
    await succeeded(run);

    const after = effectsOf(run).slice(before.length);
    expect(after.filter(({ pid }) => pid === frozen.pid).length).toBeLessThanOrEqual(1);
    const again = [...timesEach(effectsOf(run)).values()].filter((n) => n > 1);
    expect(again.length).toBeLessThanOrEqual(1);
    expect(again.every((n) => n === 2)).toBe(true);
    const record = await control.runs.get(run);
    expect(record?.claims).toBe(2);
    expect(record?.steps.map(({ state }) => state)).toEqual(Array.from({ length: 30 }, () => 'done'));
    const fresh = await create({ steps: 2, stepMs: 2 });
    await succeeded(fresh);
  });

  describe('when a daemon has lost its lease', () => {
    let wire: Wire;

    beforeEach(async () => {
      wire = await wireTo(server.socket);
    });
    afterEach(() => wire.close());

    it.each<{ how: string; lose: (owner: Daemon) => void; wake: (owner: Daemon) => void }>([
      { how: 'frozen', lose: (owner) => owner.signal('SIGSTOP'), wake: (owner) => owner.signal('SIGCONT') },
      { how: 'cut off from Redis', lose: () => wire.cut(), wake: () => {} },
    ])(
      'a daemon that was $how makes no changes while another daemon executes its run',
      async ({ lose, wake }) => {
        const first = await daemon(STEADY, wire.socket);
        const run = await control.create({ job: 'patient', ...CLI });
        const seen = ({ pid }: Daemon, ...what: string[]): Promise<unknown> =>
          eventually(`${pid}: ${what.join(' or ')}`, async () =>
            effectsOf(run).some((effect) => effect.pid === pid && what.includes(effect.step)),
          );
        await seen(first, 'begins');
        const second = await daemon(STEADY);

        lose(first);
        await seen(second, 'begins');
        writeFileSync(leaveOf(world, first.pid), '');
        wake(first);
        await seen(first, 'acts', 'stops');
        writeFileSync(leaveOf(world, second.pid), '');
        await succeeded(run);

        expect(effectsOf(run).filter(({ step }) => step === 'acts')).toHaveLength(1);
      },
    );
  });

  it('a daemon takes over the runs of a killed daemon, using the default timings', async () => {
    await Promise.all([daemon({}), daemon({})]);
    const run = await create({ steps: 60, stepMs: 200, effects: ['idempotent'] });
    const owner = await ownerOf(run);

    owner.signal('SIGKILL');
    const killed = Date.now();
    const next = await eventually('the take-over', async () =>
      effectsOf(run).find(({ pid }) => pid !== owner.pid),
    );

    console.log(`taken over ${next.at - killed} ms after SIGKILL`);
    expect((await control.runs.get(run))?.claims).toBe(2);
  });

  it('three daemons on one Redis execute each of fifty runs exactly once', async () => {
    await Promise.all([daemon({}), daemon({}), daemon({})]);

    const runs = await Promise.all(Array.from({ length: 50 }, () => create({ steps: 4, stepMs: 10 })));
    for (const run of runs) await succeeded(run);

    const times = [...timesEach(effectsIn(world)).values()];
    expect(times).toHaveLength(200);
    expect(times.every((n) => n === 1)).toBe(true);
    const claims = await Promise.all(runs.map(async (run) => (await control.runs.get(run))?.claims));
    expect(claims.every((n) => n === 1)).toBe(true);
    expect(new Set(effectsIn(world).map(({ pid }) => pid)).size).toBeGreaterThan(1);
  });

  it('a daemon hands over its runs immediately when it shuts down', async () => {
    // The lease outlasts the test, so the run ends only if it is handed over.
    const timings = { leaseMs: 3_600_000 };
    await Promise.all([daemon(timings), daemon(timings)]);
    const run = await create({ steps: 20, stepMs: 200, effects: ['idempotent'] });
    const leaving = await ownerOf(run);

    leaving.signal('SIGTERM');
    expect(await leaving.ended).toBe(0);
    await succeeded(run);

    expect(effectsOf(run).some(({ pid }) => pid !== leaving.pid)).toBe(true);
    expect((await control.runs.get(run))?.claims).toBe(2);
  });

  it('a daemon that is shutting down finishes a non-repeatable (`once`) step, and accepts no new runs meanwhile', async () => {
    await Promise.all([daemon({}), daemon({})]);
    const run = await create({ steps: 2, stepMs: 3000, effects: ['once'] });
    await eventually('the first step', async () => (await control.runs.get(run))?.steps.length === 1);
    const owner = (await control.runs.get(run))?.owner ?? '';
    const leaving = daemons.find(({ pid }) => owner.includes(`.${pid}.`));

    leaving?.signal('SIGTERM');
    const others = await Promise.all(Array.from({ length: 6 }, () => create({ steps: 1, stepMs: 2 })));
    for (const other of others) await succeeded(other);
    expect(await leaving?.ended).toBe(0);
    await succeeded(run);

    expect(effectsOf(run).map(({ pid, step }) => `${pid === leaving?.pid} ${step}`)).toEqual([
      'true once 0',
      'false once 1',
    ]);
    const pids = effectsIn(world)
      .filter((effect) => effect.run !== run)
      .map(({ pid }) => pid);
    expect(pids).not.toContain(leaving?.pid);
  });
});
