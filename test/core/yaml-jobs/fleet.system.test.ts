/** Jobs on several hosts, through the command line with a real sshd: faults stay local, and results are true. */
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { eventually } from '../../support/engine.ts';
import type { Site } from '../../support/nightshift.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { startQuickSshd } from '../../support/sshd.ts';

let site: Site;
beforeAll(async () => {
  const sshd = await startQuickSshd();
  site = await openSshSite([sshd], {
    jobs: { job: { armed: true }, other: { armed: true } },
    localCommands: { jobs: ['job'] },
  });
  const at = `address: 127.0.0.1, port: ${sshd.port}, groups: [web], vars: { owner: kim@example.org }`;
  site.write('hosts.yaml', `hosts: { a: { ${at} }, b: { ${at} }, c: { ${at} } }`);
});
afterAll(() => site.close());
beforeEach(() => {
  site.write('trace', '');
  for (const job of ['job', 'other']) site.write(`jobs/${job}.yaml`, 'summary: x\nsteps: [wait: 1s]');
});

const path = (file: string): string => join(site.dir, file);
const traced = (): string[] => readFileSync(path('trace'), 'utf8').split('\n').filter(Boolean);
/** A step that runs shell code, in which `$1` is `word` and `$2` the folder of the site, and then traces `word`. */
const step = (word: string, code = '', more: object = {}) => ({
  script: `${code}\necho "$1" >>"$2/trace"`,
  args: [word, site.dir],
  ...more,
});
const NAME = '{{ target.name }}';

function run(
  targets: object | undefined,
  steps: object[],
  more: object = {},
  ...flags: string[]
): Promise<RunRecord> {
  const job = { summary: 'Try', targets: targets && { from: 'hosts', ...targets }, steps, ...more };
  site.write('jobs/job.yaml', JSON.stringify(job));
  return site.json<RunRecord>('run', 'job', '--go', ...flags);
}
async function cancel({ id }: RunRecord): Promise<void> {
  await site.nightshift('kill', id);
}

describe('a host that hangs', () => {
  it('does not let a hanging host delay other hosts or other jobs', async () => {
    const hang = step(NAME, '[ "$1" != a ] || sleep 600', { name: 'df', timeout: '10s' });
    const first = await run({ maxFailed: 1 }, [hang]);
    expect(first).toMatchObject({
      state: 'needs-decision',
      report: { headline: '2 hosts succeeded and 1 is waiting for a decision.' },
    });

    const other = { summary: 'Try', targets: { from: 'hosts' }, steps: [step(`second ${NAME}`)] };
    site.write('jobs/other.yaml', JSON.stringify(other));
    const second = await site.json<RunRecord>('run', 'other', '--go');
    expect(second.waiting?.for).toContain('"host a"');
    expect(traced()).toEqual(['b', 'c', 'second b', 'second c']);

    await site.nightshift('decide', first.id, '--step', 'df a', '--happened', 'failed');
    expect((await site.json<RunRecord>('resume', first.id)).report?.headline).toBe(
      '2 hosts succeeded and 1 failed.',
    );
    expect((await site.json<RunRecord>('resume', second.id)).state).toBe('succeeded');
    expect(traced().slice(4)).toEqual(['second a']);
  });

  it('counts an unresponsive host toward the maxFailed limit until an operator has made a decision', async () => {
    const ended = await run({}, [step(NAME, 'sleep 600', { timeout: '1s' })]);
    await cancel(ended);

    expect(ended.report?.headline).toBe('1 host is waiting for a decision and 2 are still to do.');
  });
});

it.each([
  [true, false, 'succeeded'],
  [false, true, 'succeeded'],
  [false, false, 'waiting'],
])(
  'if a run (shared: %s) is using a host, another one (shared: %s) ends as %s',
  async (first, second, state) => {
    const asks = [{ ssh: ['true'] }, { wait: '1h', when: { value: NAME, isNot: '' } }];
    const holder = await run({ limit: 1, shared: first }, asks);
    const other = await run({ limit: 1, shared: second }, [step(NAME)]);
    await Promise.all([holder, other].map(cancel));

    expect([holder.state, other.state]).toEqual(['waiting', state]);
  },
);

it("runs on the host that an alert's label names, whatever its port", async () => {
  await run({}, [step(NAME)], {}, '--hosts', 'b:9100');

  expect(traced()).toEqual(['b']);
});

it('starts the local steps of a job with a workDir in that folder of the state directory', async () => {
  await run(undefined, [{ local: ['touch', 'manifests.yaml'] }], { workDir: 'reports' });

  expect(globSync('**/manifests.yaml', { cwd: site.dir })).toEqual(['state/work/reports/manifests.yaml']);
});

it('starts the next host in a worker pool while a slow host is still running', async () => {
  const slow = step(NAME, '[ "$1" != a ] || until grep -q c "$2/trace"; do sleep 0.1; done');

  expect((await run({ pool: 2 }, [slow])).state).toBe('succeeded');
  expect(traced()).toEqual(['b', 'c', 'a']);
});

describe('phases', () => {
  const targets = { except: { name: 'c' } };

  it("finishes a phase on all hosts before starting a run-once step, and passes that step's output to later phases", async () => {
    await run(targets, [
      step(`stop ${NAME}`),
      step('sync', 'echo 7', { name: 'sync', on: 'c' }),
      step(`start {{ steps.sync.stdout }} ${NAME}`),
    ]);

    expect(traced()).toEqual(['stop a', 'stop b', 'sync', 'start 7 a', 'start 7 b']);
  });

  it('if a later phase cannot run, still runs the cleanup steps on every host where work has started', async () => {
    const steps = [step(`stop ${NAME}`), step('sync', 'exit 3', { on: 'c' }), step(`start ${NAME}`)];
    const ended = await run(targets, steps, { finally: [step(`back ${NAME}`)] });

    expect(traced()).toEqual(['stop a', 'stop b', 'back a', 'back b']);
    expect(ended).toMatchObject({
      state: 'failed',
      report: { headline: 'The step script-2 failed. 2 hosts were interrupted.' },
    });
  });

  it('runs each step of a YAML job as a separate phase if stepByStep is set', async () => {
    await run({ ...targets, stepByStep: true }, [step(`1 ${NAME}`), step(`2 ${NAME}`)]);

    expect(traced()).toEqual(['1 a', '1 b', '2 a', '2 b']);
  });
});

describe('the result of a run', () => {
  it('a job with keepGoing continues after a failed step, but its run fails at the end', async () => {
    const ended = await run({ limit: 1 }, [step('', 'exit 3', { name: 'dump' }), step('start')], {
      keepGoing: true,
      onError: [step('{{ run.error }}')],
    });

    expect(traced()).toEqual(['start', 'the step dump failed. Exit code 3: no output']);
    expect(ended.state).toBe('failed');
  });

  it.each([
    [false, 'failed'],
    [true, 'succeeded'],
  ])(
    'the setting mayDoNothing (%s) decides whether a run succeeds when no host matches or every step fails',
    async (mayDoNothing, state) => {
      const none = await run({ where: { group: 'webs' } }, [step('x')], { mayDoNothing });
      const broken = await run({ limit: 1 }, [step('x', 'exit 1', { onError: 'continue' })], {
        mayDoNothing,
      });

      expect([none.state, broken.state]).toEqual([state, state]);
      expect(none.report?.lines).toEqual(['', 'No host has the group "webs". Did you mean "web"?']);
    },
  );

  it('reports that the work was not completed if an approval in a called job was declined', async () => {
    site.write('jobs/other.yaml', 'summary: x\nsteps: [approval: { question: Now?, within: 1h }]');
    const { id } = await run(undefined, [{ name: 'call', job: { name: 'other' } }]);
    await site.nightshift('approve', `${id}~call`, 'approval-1', '--answer', 'no', '--reason', 'too late');

    expect((await site.json<RunRecord>('resume', id)).report?.headline).toBe(
      'The remaining steps were skipped.',
    );
  });
});

it('passes outsideWindow to a called job only if the calling run has that option', async () => {
  site.write('jobs/other.yaml', JSON.stringify({ summary: 'x', steps: [step('called', '', { on: 'a' })] }));
  const optionsOfChild = async (...flags: string[]) => {
    const { id } = await run(undefined, [{ name: 'call', job: { name: 'other' } }], {}, ...flags);
    return (await site.json<RunRecord>('show', `${id}~call`)).options;
  };

  expect(await optionsOfChild('-o', 'outsideWindow=true')).toEqual({ outsideWindow: true });
  expect(await optionsOfChild()).not.toMatchObject({ outsideWindow: true });
});

describe('choosing hosts', () => {
  it('retries a run only on the hosts that failed', async () => {
    const { id } = await run({ maxFailed: '100%' }, [
      step(NAME, '[ "$1" != b ] || [ -e "$2/repaired" ] || exit 1'),
    ]);
    site.write('repaired', '');

    expect((await site.json<RunRecord>('retry', id, '--go')).report?.headline).toBe('1 host succeeded.');
    expect(traced()).toEqual(['a', 'c', 'b']);
  });

  it('the --hosts flag limits a run to the named hosts, and nothing starts if one of them is not a target of the job', async () => {
    await run({}, [step(NAME)], {}, '--hosts', 'c,a');
    const before = await site.json('runs');
    const { exit, err } = await site.nightshift('run', 'job', '--go', '--hosts', 'a,x');

    expect(traced()).toEqual(['a', 'c']);
    expect([exit, err]).toEqual([2, expect.stringContaining('the targets of job do not include x')]);
    expect(await site.json('runs')).toEqual(before);
  });
});

it.each([
  ['refuse', { exit: 2, err: expect.stringContaining('the job allows one run at a time') }],
  ['queue', { exit: 3, out: expect.stringContaining('only one run of this job is allowed at a time') }],
])('prevents overlapping runs of a job whose `overlap` setting is %s', async (overlap, expected) => {
  const first = await run(undefined, [{ wait: '1h' }], { overlap });
  const second = await site.nightshift('run', 'job', '--go');
  for (const open of await site.json<RunRecord[]>('runs', '--state', 'waiting')) await cancel(open);

  expect(first.state).toBe('waiting');
  expect(second).toMatchObject(expected);
});

it("runs a job that copies a file, loops over a list, compares numbers and waits for a target's URL", async () => {
  const service = createServer((_, response) => response.end());
  await once(service.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void service.close());
  const content = 'a {{ b }}\r\nü\n\n';
  site.write('jobs/site.conf', content);

  const ended = await run({ limit: 1 }, [
    { copy: { from: 'site.conf', to: path(`${NAME}.conf`), mode: '0640' } },
    {
      ssh: ['touch', '{{ item }}'],
      cwd: site.dir,
      forEach: ['9', '10'],
      when: { value: '{{ item }}', greaterThan: 9 },
    },
    {
      wait: { http: `http://{{ target.address }}:${(service.address() as AddressInfo).port}/`, within: '1m' },
    },
    { mail: { to: '{{ target.vars.owner }}', subject: '{{ run.date }}', text: '{{ run.url }}' } },
  ]);

  expect([ended.state, ended.error]).toEqual(['succeeded', undefined]);
  expect([readFileSync(path('a.conf'), 'utf8'), statSync(path('a.conf')).mode & 0o777]).toEqual([
    content,
    0o640,
  ]);
  expect([existsSync(path('9')), existsSync(path('10'))]).toEqual([false, true]);
});

it('warns in check-config about unknown groups and about commands that are probably mistakes', async () => {
  site.write(
    'jobs/job.yaml',
    `summary: x
targets: { from: hosts, except: { group: dbs } }
steps:
  - ssh: [su, nobody, "--command=echo {{ run.by }}"]
  - { ssh: [sh], stdin: "echo {{ run.by }}" }
  - ssh: [df, "|", grep, /var/*.gz]
  - ssh: [find, /var, -name, "*.gz"]`,
  );
  const { exit, err } = await site.nightshift('check-config');

  expect(exit).toBe(0);
  expect(err.match(/steps\[\d\][^:]+/g)).toEqual([
    'steps[0].ssh[2]',
    'steps[1].stdin',
    'steps[2].ssh[1]',
    'steps[2].ssh[3]',
  ]);
  expect(err).toContain('job: No host has the group "dbs".');
});

it('disables only the job whose file is invalid, and notifies the operators when the daemon starts', async () => {
  site.write('jobs/other.yaml', 'summary: x\nsteps: [{ wait: soon }]');
  onTestFinished(() => rmSync(path('jobs/other.yaml')));
  expect((await run({ limit: 1 }, [step(NAME)])).state).toBe('succeeded');

  const daemon = site.start('daemon');
  onTestFinished(async () => {
    daemon.child.kill();
    await daemon.ended;
  });
  await daemon.says('The job other is disabled');
  await eventually('the mail', async () =>
    globSync(path('state/mail/**/*.eml')).some((file) =>
      /other has failed.*The job other is disabled/s.test(
        readFileSync(file, 'utf8').replaceAll(/=\r?\n/g, ''),
      ),
    ),
  );
  expect((await site.nightshift('jobs')).out).toContain('Disabled, because the job file has errors');
});
