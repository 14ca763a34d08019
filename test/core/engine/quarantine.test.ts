/** A run that keeps killing its daemons is quarantined, and continues where it stopped when resumed. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Engine } from '../../../src/core/engine/engine.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { type Daemon, effectsIn, newWorld, startDaemon, timesEach } from './support/daemons.ts';
import { CLI, jobOf, KIM } from './support/jobs.ts';
import { type RedisServer, redisServer } from './support/redis-server.ts';

const TIMINGS = { leaseMs: 1500, renewMs: 75, reconcileMs: 100, graceMs: 200 };
const MOST_LOSSES = 2;

/**
 * The job `poison` completes one step, then kills every process that executes it until its world contains
 * `cured`.
 */
describe('a run that crashes its daemons', () => {
  let server: RedisServer;
  let testBed: TestBed;
  let control: Engine;
  let world: string;
  let daemons: Daemon[];

  beforeEach(async () => {
    server = await redisServer();
    testBed = await openTestBed({ url: server.socket });
    world = newWorld(join(testBed.stateDir, 'world'));
    control = (await testBed.engine({ poison: jobOf(async () => {}), steps: jobOf(async () => {}) })).engine;
    daemons = [];
  });
  afterEach(async () => {
    for (const daemon of daemons) daemon.signal('SIGKILL');
    await Promise.all(daemons.map(({ ended }) => ended));
    await testBed.close();
    await server.remove();
  });

  async function daemon(): Promise<Daemon> {
    const options = { stateDir: testBed.stateDir, url: server.socket, timings: TIMINGS, world };
    const started = await startDaemon({ ...options, mostLosses: MOST_LOSSES });
    daemons.push(started);
    return started;
  }

  /** Starts daemons one after another while the run keeps killing them; returns how many it killed. */
  async function feed(run: string): Promise<number> {
    for (let killed = 0; ; killed += 1) {
      const fed = await daemon();
      const spared = eventually('the quarantine, or its death', async () => {
        const state = await control.runs.state(run);
        return (state === 'quarantined' || state === 'succeeded') && 'spared';
      });
      const end = await Promise.race([spared, fed.ended]);
      if (end === 'spared') return killed;
      spared.catch(() => {});
      expect(end).toBe('SIGKILL');
    }
  }

  it('quarantines a run that keeps crashing daemons, keeps its completed steps, and leaves the last daemon running', async () => {
    const run = await control.create({ job: 'poison', ...CLI });

    const killed = await feed(run);

    expect(killed).toBe(MOST_LOSSES + 1);
    const record = await control.runs.get(run);
    expect(record?.error).toBe(`the run lost its process ${killed} times in a row without completing a step`);
    expect(record?.steps.map(({ key, state }) => `${key} ${state}`)).toEqual([
      'once before done',
      'poison begun',
    ]);
    const other = await control.create({ job: 'poison', ...CLI, options: { name: 'harmless' } });
    await eventually('another run', async () => (await control.runs.state(other)) === 'succeeded');
  });

  it('a quarantined run continues where it stopped when it is resumed after its job was fixed', async () => {
    const run = await control.create({ job: 'poison', ...CLI });
    await feed(run);
    appendFileSync(world, 'cured\n');

    await control.control.resume(run, KIM);
    await eventually('it to succeed', async () => (await control.runs.state(run)) === 'succeeded');

    const effects = timesEach(effectsIn(world).filter((effect) => effect.run === run));
    expect([...effects]).toEqual([
      [`${run} once before`, 1],
      [`${run} after`, 1],
    ]);
  });

  it('a quarantined run that is resumed without a fix is quarantined again after the same number of crashes', async () => {
    const run = await control.create({ job: 'poison', ...CLI });
    await feed(run);
    await control.control.resume(run, KIM);
    const last = daemons.at(-1);
    expect(await last?.ended).toBe('SIGKILL');

    // Including the one that quarantined it.
    expect((await feed(run)) + 1).toBe(MOST_LOSSES + 1);
    expect(await control.runs.state(run)).toBe('quarantined');
  });
});
