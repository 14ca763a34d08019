/** Schedules and later runs on the command line. */
// @module-tag slow
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { InvalidField } from '../../../src/core/actions/action.ts';
import { parseStartTime } from '../../../src/core/actions/start-run.ts';
import { Engine } from '../../../src/core/engine/engine.ts';
import { openRedis } from '../../../src/core/engine/redis/redis.ts';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { eventually } from '../../support/engine.ts';
import { openSite, type Site } from '../../support/nightshift.ts';

const NOON = new Date('2026-11-24T12:00:00Z');

/** A daemon on a machine whose clock is behind. */
async function daemonBehind(site: Site, behindMs: number): Promise<Engine> {
  return Engine.open<object>({
    redis: await openRedis({ stateDir: join(site.dir, 'state'), onError: () => {} }),
    stateDir: join(site.dir, 'of-another-machine'),
    jobs: new Map(),
    clientsFor: () => Promise.resolve({}),
    deliver: () => Promise.resolve(),
    log: { info: () => {}, warn: () => {}, error: () => {} },
    mailHost: 'nightshift.test',
    clock: { now: () => new Date(Date.now() - behindMs), realMs: (ms) => ms, isReal: true },
  });
}

it('names a daemon whose schedules are paused, and gives the reason', async () => {
  const site = await openSite();
  onTestFinished(() => site.close());
  site.write('night.yaml', 'stateDir: state\njobs: { reboot-hypervisors: { schedule: "30 22 * * *" } }\n');
  const daemon = await daemonBehind(site, 300_000);
  await daemon.start();

  const { out } = await site.nightshift('-c', 'night.yaml', 'schedule');
  await daemon.close();
  const after = await site.nightshift('-c', 'night.yaml', 'schedule');

  expect(out.split('\n')[0]).toMatch(
    /^Daemon \S+ has paused its schedules\. Its clock is 300 s behind the Redis server's clock\. Correct the clocks of the daemon and the Redis server; the schedules then resume automatically\.$/,
  );
  expect(out).toContain('reboot-hypervisors');
  expect(after.out).not.toContain('Daemon');
});

describe('a job with a required option', () => {
  let site: Site;
  beforeAll(async () => {
    site = await openSite();
    mkdirSync(join(site.dir, 'jobs'));
    site.write(
      'jobs/dump.yaml',
      'summary: Dump\noptions: { db: { type: string, required: true } }\nsteps: [wait: 1s]',
    );
  });
  afterAll(() => site.close());
  const configure = (dump: object) =>
    site.write(
      'nightshift.yaml',
      JSON.stringify({
        dryRun: false,
        stateDir: 'state',
        jobsDir: 'jobs',
        operators: { mail: ['ops@example.org'] },
        jobs: { dump },
      }),
    );

  it('can have named schedules, each of which needs a value for that option', async () => {
    const nova = { schedule: '0 3 * * *', options: { db: 'nova' } };
    configure({ schedules: { nova, cinder: { schedule: '0 4 * * *' } } });
    expect(await site.nightshift('check-config')).toMatchObject({
      exit: 78,
      err: expect.stringContaining('jobs.dump.schedules.cinder'),
    });

    configure({ schedules: { nova } });
    expect(await site.json('schedule', '--next', '1')).toMatchObject({
      ahead: [{ job: 'dump', schedule: 'nova' }],
    });
  });

  it('fails at its later start time, without a step, if the job is no longer armed by then', async () => {
    configure({ armed: true });
    const { id } = await site.json<RunRecord>('run', 'dump', '-o', 'db=nova', '--at', '1s', '--go');
    configure({ armed: false });
    const run = await eventually('the start time', async () => {
      await site.nightshift('resume', id);
      const seen = await site.json<RunRecord>('show', id);
      return seen.state !== 'waiting' && seen;
    });

    expect(run).toMatchObject({ state: 'failed', steps: [] });
  });
});

it.each([
  ['22:00', '2026-11-24T21:00:00.000Z'],
  ['Thu 09:30', '2026-11-26T08:30:00.000Z'],
  ['8h', '2026-11-24T20:00:00.000Z'],
])('reads the start time %s in the time zone of the site', (text, instant) => {
  expect(parseStartTime(text, NOON, 'Europe/Berlin').toISOString()).toBe(instant);
});

it.each(['2026-11-27', 'tomorrow', '2026-11-24T09:00', 'soon'])('refuses the start time %s', (text) => {
  expect(() => parseStartTime(text, NOON, 'Europe/Berlin')).toThrow(InvalidField);
});
