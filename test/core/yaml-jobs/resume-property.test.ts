/** Draws jobs and what happens to their runs, and compares the runs and the table of hosts with the hosts themselves. */
// @module-tag slow
import { setImmediate as turn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { listJobHosts } from '../../../src/core/actions/job-hosts.ts';
import { RefusedError } from '../../../src/core/engine/errors.ts';
import { targetsOfRun } from '../../../src/core/yaml-jobs/targets/target-results.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { upTo } from '../../support/property-runs.ts';
import { KIM } from '../engine/support/jobs.ts';
import { type FleetRequest, openWebFleet, request } from './support/web-fleet.ts';

const HOSTS = ['a', 'b', 'c', 'd'];
const Effect = fc.constantFrom('idempotent', 'once');

const Job = fc.record({
  pace: fc.constantFrom('batch', 'pool'),
  places: fc.integer({ min: 1, max: 4 }),
  maxFailed: fc.constantFrom(0, 0, 1, 2),
  effects: fc.record({ fetch: Effect, stop: Effect, migrate: Effect, install: Effect, start: Effect }),
  hasPhases: fc.boolean(),
  startsInFinally: fc.boolean(),
});

const Failure = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.tuple(fc.constantFrom('fetch', 'stop', 'install', 'start'), fc.constantFrom(...HOSTS)),
  },
  { weight: 1, arbitrary: fc.constant(['migrate', 'all']) },
);

const Move = fc.record({
  act: fc.constantFrom('run', 'run on some', 'resume', 'resume', 'resume', 'retry', 'retry all'),
  /** Which of the runs that have not succeeded is meant, counted from the latest. */
  back: fc.constantFrom(0, 0, 0, 1, 2),
  some: fc.subarray(HOSTS, { minLength: 1 }),
  force: fc.constantFrom(false, false, true),
  broken: fc.array(
    Failure.map((words) => words.join(' ')),
    { maxLength: 2 },
  ),
  slow: fc.subarray(HOSTS),
  killAtRequest: fc.option(fc.integer({ min: 1, max: 12 }), { freq: 2 }),
});

type Drawn<Arbitrary> = Arbitrary extends fc.Arbitrary<infer Value> ? Value : never;

function jobOf({ pace, places, maxFailed, effects, hasPhases, startsInFinally }: Drawn<typeof Job>) {
  const start = request('start', effects.start);
  return {
    targets: { [pace]: places, maxFailed },
    steps: [
      request('fetch', effects.fetch),
      request('stop', effects.stop),
      ...(hasPhases ? [request('migrate', effects.migrate, 'all')] : []),
      request('install', effects.install),
      ...(startsInFinally ? [] : [start]),
    ],
    ...(startsInFinally && { finally: [start] }),
  };
}

/** Returns the acts that have taken place, and those that were refused because of a later run. */
async function play(
  testBed: TestBed,
  job: Drawn<typeof Job>,
  moves: readonly Drawn<typeof Move>[],
): Promise<string[]> {
  const fleet = await openWebFleet(testBed, HOSTS, jobOf(job));
  const { hosts, engine } = fleet;
  const runs: string[] = [];
  const happened: string[] = [];
  const requests: FleetRequest[] = [];
  /** By run: the latest run at the time when somebody has last confirmed that it may overwrite others. */
  const mayOverwrite = new Map<string, number>();
  const installedBy = new Map<string, FleetRequest>();
  let lastFullVersion = '';

  async function begin({ act, back, some, force }: Drawn<typeof Move>): Promise<string> {
    const version = String(runs.length + 2);
    const unfinished = (await engine.runs.briefs(runs)).filter(({ state }) => state !== 'succeeded');
    const old = unfinished.at(-1 - back) ?? unfinished[0];
    if (act === 'run on some') return fleet.start({ version, onlyHosts: some });
    if (act === 'run' || old === undefined) {
      lastFullVersion = version;
      return fleet.start({ version });
    }
    const id = await (act === 'resume'
      ? fleet.resume(old.id, force)
      : fleet.retry(old.id, { held: act === 'retry all', force }));
    mayOverwrite.set(id, force ? runs.length : (mayOverwrite.get(id) ?? runs.indexOf(old.id)));
    happened.push(act);
    return id;
  }

  for (const move of moves) {
    const id = await begin(move).catch((error: unknown) => {
      if (!(error instanceof RefusedError)) throw error;
      if (error.message.includes('The later run')) happened.push('overtaken');
    });
    if (id === undefined) continue;
    if (!runs.includes(id)) runs.push(id);
    const finished = targetsOfRun(await fleet.get(id), 'done');
    const before = requests.length;
    const overwritten: string[] = [];
    fleet.onRequest = async (sent) => {
      requests.push(sent);
      if (sent.step === 'install') {
        const earlier = installedBy.get(sent.host);
        const isLater = earlier && runs.indexOf(earlier.run) > (mayOverwrite.get(id) ?? Infinity);
        if (isLater && earlier.version !== sent.version) overwritten.push(sent.host);
        installedBy.set(sent.host, sent);
      }
      if (requests.length - before === move.killAtRequest) happened.push((await fleet.kill(id)) && 'kill');
      for (let turns = move.slow.includes(sent.host) ? 40 : 1; turns > 0; turns -= 1) await turn();
    };
    let run = await fleet.work(id, ...move.broken);
    // The operator knows whether a request has arrived.
    while (run.state === 'needs-decision') {
      const { key } = run.steps.findLast(({ state }) => state === 'unknown')!;
      const last = requests.findLast(
        (one) => one.run === id && [`${one.step} ${one.host}`, one.step].includes(key),
      );
      const isStale = key.startsWith('start') && !hosts.get(key.slice(-1))!.isRunning;
      await engine.control.decide(id, { ...KIM, step: key, happened: last && !isStale ? 'yes' : 'no' });
      run = await fleet.work(id, ...move.broken);
    }

    const sent = requests.slice(before);
    expect(
      sent.filter(({ host }) => finished.includes(host)),
      'requests to finished hosts',
    ).toEqual([]);
    expect(overwritten, 'hosts on which a later run was overwritten').toEqual([]);
    if (run.state === 'succeeded') {
      const stopped = sent.filter(({ host }) => hosts.get(host)?.isRunning === false);
      expect(stopped, 'hosts that a successful run has left stopped').toEqual([]);
    }
    const table = await listJobHosts(engine, 'deploy');
    for (const [name, host] of hosts) {
      const { last, lacks } = table.find((row) => row.name === name) ?? {};
      if (last === undefined) expect(host, name).toEqual({ version: '0', isRunning: true });
      if (last?.outcome === 'succeeded')
        expect(host, name).toEqual({ version: last.options.version, isRunning: true });
      expect(last?.outcome, name).not.toBe('running');
      const hasNeverHadIt = !requests.some(
        (one) => one.step === 'install' && one.host === name && one.version === lastFullVersion,
      );
      const isForced = moves.some(({ force }) => force);
      if (lastFullVersion !== '' && hasNeverHadIt && !isForced)
        expect(lacks, `what ${name} lacks`).toBeDefined();
    }
  }
  await engine.close();
  return happened;
}

it('changes no finished host, leaves none stopped after a success, and keeps the table equal to the hosts', async () => {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const happened = new Set<string>();

  await fc.assert(
    fc.asyncProperty(Job, fc.array(Move, { minLength: 4, maxLength: 8 }), async (job, moves) => {
      for (const act of await play(testBed, job, moves)) happened.add(act);
    }),
    { numRuns: upTo(200) },
  );

  expect([...happened].toSorted()).toEqual(['kill', 'overtaken', 'resume', 'retry', 'retry all']);
}, 600_000);
