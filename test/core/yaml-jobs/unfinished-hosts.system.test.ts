/** Hosts on which a job failed or was interrupted: what runs without them, and when they stop needing attention. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Status } from '../../../src/core/actions/status-schema.ts';
import type { JobHealth } from '../../../src/core/engine/open-failures.ts';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { targetsOfRun } from '../../../src/core/yaml-jobs/targets/target-results.ts';
import { eventually } from '../../support/engine.ts';
import type { Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { startQuickSshd } from '../../support/sshd.ts';

/** Each test has a job of its own, because the health of a job outlasts its runs. */
const JOBS = Array.from({ length: 10 }, (_, i) => `job-${i}`);
const NAME = '{{ target.name }}';

let site: Site;
let port: number;
let job: string;
const unused = [...JOBS];
beforeAll(async () => {
  const sshd = await startQuickSshd();
  port = sshd.port;
  site = await openSshSite([sshd], { jobs: Object.fromEntries(JOBS.map((name) => [name, { armed: true }])) });
  for (const name of JOBS) site.write(`jobs/${name}.yaml`, 'summary: x\nsteps: [wait: 1s]');
});
afterAll(() => site.close());
beforeEach(() => {
  job = unused.shift()!;
  site.write('trace', '');
  site.write('broken', '');
  listHosts('a', 'b');
});

function listHosts(...names: string[]): void {
  const hosts = Object.fromEntries(names.map((name) => [name, { address: '127.0.0.1', port }]));
  site.write('hosts.yaml', JSON.stringify({ hosts }));
}

function define(steps: object[], more: object = {}): void {
  const targets = { from: 'hosts', maxFailed: '100%' };
  site.write(`jobs/${job}.yaml`, JSON.stringify({ summary: 'Try', targets, steps, ...more }));
}

/** Traces `word`, or fails if the file `broken` has it. */
const step = (word: string, more: object = {}) => ({
  ssh: ['sh', '-c', '! grep -qx "$1" "$0/broken" && echo "$1" >>"$0/trace"', site.dir, word],
  ...more,
});
const MIGRATE = () => step('migrate', { name: 'migrate', on: 'a' });
const traced = (): string[] => readFileSync(join(site.dir, 'trace'), 'utf8').split('\n').filter(Boolean);
const run = (...flags: string[]) => site.json<RunRecord>('run', job, '--go', ...flags);
const health = async () => (await site.json<{ health: JobHealth }>('jobs', job)).health.state;
async function needs(): Promise<string[]> {
  const status = await site.json<Status>('status');
  return status.needs.filter((need) => need.run?.startsWith(`${job}~`)).map(({ headline }) => headline);
}

describe('hosts that a run leaves halfway', () => {
  it.each(['cancel', 'kill'])(
    'after %s, they need attention until a retry has succeeded on them',
    async (end) => {
      define([
        step(`stop ${NAME}`),
        { approval: { question: 'Go on?', within: '1h' } },
        step(`start ${NAME}`),
      ]);
      const { id } = await run();
      await site.nightshift(end, id);
      if (end === 'cancel') await site.nightshift('resume', id);

      expect(targetsOfRun(await site.json<RunRecord>('show', id), 'interrupted')).toEqual(['a', 'b']);
      expect((await site.nightshift('show', id)).out).toMatch(/nightshift job retry \S+ --go/);
      expect(await needs()).toEqual([expect.stringContaining('was interrupted on a and b')]);

      define([step(`stop ${NAME}`), MIGRATE(), step(`start ${NAME}`)]);
      expect((await site.nightshift('retry', id)).out).toContain(
        'The step migrate is not limited to these hosts',
      );
      expect(await needs()).toHaveLength(1);
      await site.nightshift('retry', id, '--go');
      expect(traced().slice(2)).toEqual(['stop a', 'stop b', 'migrate', 'start a', 'start b']);
      expect(await needs()).toEqual([]);
    },
  );

  it('a killed run is retried only when its command is known to have ended', async () => {
    const script = 'touch "$0/hangs"; while [ -e "$0/hangs" ] && [ ! -e "$0/done" ]; do sleep 0.2; done';
    define([{ ssh: ['sh', '-c', script, site.dir] }]);
    const running = run('--hosts', 'a');
    await eventually('the command', async () => existsSync(join(site.dir, 'hangs')));
    const [{ id }] = await site.json<[RunRecord]>('runs', '--job', job);
    await site.nightshift('kill', id);
    await running.catch(() => {});

    expect(await site.nightshift('retry', id, '--go')).toMatchObject({ exit: 2 });
    await site.nightshift('cancel', id, '--now');
    await site.nightshift('resume', id);
    site.write('done', '');
    expect((await site.json<RunRecord>('retry', id, '--go')).state).toBe('succeeded');
  });

  it('a host on which only read-only steps have run counts as skipped', async () => {
    site.write('broken', 'migrate');
    define([step(`look ${NAME}`, { effect: 'read' }), MIGRATE(), step(`start ${NAME}`)]);

    expect(targetsOfRun(await run(), 'held')).toEqual(['a', 'b']);
  });
});

describe('a job that has failed on a host', () => {
  it('recovers when it has succeeded on that host, and not on another one', async () => {
    define([step(NAME)]);
    site.write('broken', 'b');
    await run();
    site.write('broken', '');

    expect([(await run('--hosts', 'a')).state, await health()]).toEqual(['succeeded', 'failing']);
    expect([(await run('--hosts', 'b')).state, await health()]).toEqual(['succeeded', 'ok']);
  });

  it('recovers if the host has left the inventory', async () => {
    define([step(NAME)]);
    site.write('broken', 'b');
    await run();
    listHosts('a');

    expect([(await run()).state, await health()]).toEqual(['succeeded', 'ok']);
  });
});

describe('a step for all hosts', () => {
  it('does not run between phases if every host has failed, even within maxFailed', async () => {
    site.write('broken', 'stop a');
    define([step(`stop ${NAME}`), MIGRATE(), step(`start ${NAME}`)]);

    expect((await run('--hosts', 'a')).state).toBe('failed');
    expect(traced()).toEqual([]);
  });

  it('does not run at the end if every host has failed, but the report is still mailed', async () => {
    site.write('broken', 'a\nb');
    define([step(NAME), MIGRATE(), { name: 'tell', mail: { to: 'operators', template: 'report' } }]);
    const { steps } = await run();

    expect(traced()).toEqual([]);
    expect(steps.at(-1)).toMatchObject({ key: 'mail tell', state: 'done' });
  });

  it('runs if one host is left', async () => {
    site.write('broken', 'a');
    define([step(NAME), MIGRATE()]);
    await run();

    expect(traced()).toEqual(['b', 'migrate']);
  });
});
