/** The demo on a terminal, as a visitor uses it: its story, every job that it lists, and every command that it prints. */

import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { zoneName } from '../../../src/common/format.ts';
import { loadState } from '../../../src/simulation/cloud/persistence.ts';
import { NEW_KERNEL, OLD_KERNEL } from '../../../src/simulation/cloud/seed.ts';
import { readMails } from '../../../src/simulation/demo/mails.ts';
import { runCommand } from '../../support/command-hosts.ts';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { eventually } from '../../support/engine.ts';
import { type Demo, demos, ROOT } from './demos.ts';
import { failServiceCheck } from './failed-check.ts';

const { home, demoOnTerminal } = demos();
const env = { PATH: process.env.PATH, HOME: home, ...COMPILE_CACHE };
const GPU_NODE = 'hv13';
const QUICKLY = ['-o', 'pollMs=20', '-o', 'watchSeconds=1'];
const QUICKLY_BY_DAY = ['-o', 'outsideWindow=true', ...QUICKLY];
const REQUIRED_OPTIONS: Readonly<Record<string, readonly string[]>> = {
  'drain-hypervisor': ['-o', 'hypervisor=hv02', '-o', 'reason=repair', '-o', 'until=1h'],
};

function nightshift(...args: readonly string[]) {
  return runCommand({ args: ['-c', join(home, 'demo/nightshift.yaml'), ...args], cwd: ROOT, env });
}

/** What an operator sees on a terminal. The configuration is found without a flag, as in an installation. */
async function onTerminal(line: string, columns = 80): Promise<string> {
  const { exit, out, err } = await runCommand({
    args: line.split(' '),
    cwd: ROOT,
    env: { ...env, NIGHTSHIFT_CONFIG: join(home, 'demo/nightshift.yaml') },
    columns,
  });
  expect(exit, `${line}: ${err}`).toBe(0);
  return out + err;
}

/** The words of `other`, the same output at another width, that `text` splits between two lines or cuts off. */
function findBrokenWords(text: string, other: string): string[] {
  const whole = new Set(other.split(/\s+/));
  const split = [...text.matchAll(/(\S+)\n *(?=(\S+))/g)]
    .filter(([, end = '', start = '']) => whole.has(end + start) && !(whole.has(end) && whole.has(start)))
    .map(([, end, start]) => `${end}|${start}`);
  return [...split, ...(text.match(/\S+…/g) ?? []).filter((word) => !whole.has(word))];
}

/** Without what depends on the day, the size of the cloud and the width of the terminal. */
function wordingOf(text: string): string {
  return text.replaceAll(/\w+day|\S*\d\S*( m?s\b)?/g, '…').replaceAll(/\s+/g, ' ');
}

describe.skipIf(!existsSync('/usr/bin/script'))('the demo on a terminal', () => {
  let demo: Demo;
  let shown: string;

  beforeAll(async () => {
    demo = demoOnTerminal('--hypervisors', '13', '--servers', '26', '--pace', '600');
    await demo.says(/\/api\/v1\/jobs\/[^]*\[J/);
    shown = demo.screen().join('\n');
    await nightshift('run', 'restart-libvirt', '--go');
    await failServiceCheck(home, (args) => runCommand({ args, cwd: ROOT, env }));
    await eventually('the question', async () => (await nightshift('status')).out.includes('May libvirt'));
    return () => demo.interrupt();
  });

  it('the demo has a valid configuration without warnings, a Ceph host and a verified release', async () => {
    expect(await nightshift('check-config', '--connect')).toMatchObject({ exit: 0, err: '' });
    expect((await nightshift('status')).out).toMatch(/May libvirt on hv\d+ be restarted now\?/);
    expect((await nightshift('--json', 'hypervisors')).out).toContain('Ceph OSDs');
    expect(shown).not.toContain('unexpectedly');
    expect((await nightshift('releases')).out).toMatch(/2\.4\.0.*verified/i);
  });

  it('the demo has played two nights, and commands use the same clock as the demo', async () => {
    const { out } = await nightshift('--json', 'hypervisors');

    const ages = (JSON.parse(out) as { bootedAt?: string }[]).map(
      ({ bootedAt = '' }) => (Date.now() - Date.parse(bootedAt)) / 86_400_000,
    );
    expect(new Set(ages.filter((days) => days < 14).map(Math.floor))).toEqual(new Set([0, 1]));
  });

  it('a visitor can patch hv01 as the tutorial says', async () => {
    const tutorial = readFileSync(join(ROOT, 'docs/getting-started.md'), 'utf8');
    const steps = [...tutorial.matchAll(/^npx nightshift -c \S+ (.+)\n```\n\n```text\n([^`]+)/gm)];
    async function follow(step: number, ...more: readonly string[]): Promise<void> {
      const [, command = '', sample = ''] = steps[step]!;
      const { exit, out, err } = await nightshift(...command.split(' '), ...more);
      expect(exit, out + err).toBe(0);
      for (const line of sample.trim().split('\n'))
        expect.soft(wordingOf(out + err)).toContain(wordingOf(line));
    }
    await follow(0);
    await follow(1);
    const kernel = () => loadState(join(home, 'demo/cloud.json'))!.state.hypervisors['hv01']!.boot.kernel;
    expect(kernel()).toBe(OLD_KERNEL);

    await follow(2, ...QUICKLY);

    expect(kernel()).toBe(NEW_KERNEL);
    const subjects = async () => (await readMails(join(home, 'demo/mail'))).map(({ subject }) => subject);
    await expect
      .poll(subjects, { interval: 500 })
      .toContainEqual(expect.stringContaining('1 hypervisor patched, nothing to do'));
    expect((await nightshift('why', 'hv01')).out).toContain('hv01 is patched');
  });

  it('the demo prints only commands that work, and its curl command starts a job', async () => {
    const [status = ''] = /(?<= {2})nightshift -c .*/.exec(shown) ?? [];
    const [curl = ''] = /curl .*\n.*/.exec(shown) ?? [];

    const answers = [
      await runCommand({ args: status.split(' ').slice(1), cwd: ROOT, env }),
      await promisify(execFile)('sh', ['-c', curl], { env }),
    ];

    expect(answers).toMatchObject([
      { exit: 0, err: '' },
      { stdout: expect.stringContaining('"kind":"http"') },
    ]);
    await demo.says(/reboot-hypervisors \(dry run\): 1 hypervisor needs a reboot\..* would take 1 night/);
  });

  it('a visitor can have the owners of the GPU servers asked during the day', async () => {
    const owners = { ask: true, gatherMinutes: 0, noticeHours: 0 };
    const options = { owners, outsideWindow: true, pollMs: 20, watchSeconds: 1, waitPollSeconds: 10 };
    const given = Object.entries(options).flatMap(([name, value]) => [
      '-o',
      `${name}=${JSON.stringify(value)}`,
    ]);

    await nightshift('run', 'reboot-hypervisors', ...given, '--go', '--follow');

    await expect.poll(() => onTerminal('status', 400), { interval: 1000 }).toMatch(/owners have until/);

    expect(await onTerminal(`why ${GPU_NODE}`)).toMatch(/approve hv\d+ gpu-\d+/);
  });

  it('lists the servers that each hypervisor has after the night', async () => {
    const listed = JSON.parse((await nightshift('--json', 'hypervisors')).out) as { servers?: number }[];

    const { servers } = loadState(join(home, 'demo/cloud.json'))!.state;
    expect(listed.filter((one) => one.servers === undefined)).toEqual([]);
    expect(listed.reduce((sum, one) => sum + one.servers!, 0)).toBe(Object.keys(servers).length);
  });

  it('everyday commands fit 80 and 120 columns, break no word, and show times in the zone of the site', async () => {
    const settings = parseDocument(readFileSync(join(home, 'demo/nightshift.yaml'), 'utf8'));
    const zone = zoneName(new Date(), String(settings.get('timezone')));
    const [, blocked, server] = /approve (hv\d+) (\S+)/.exec(await onTerminal(`why ${GPU_NODE}`)) ?? [];
    const about = ['hv02', blocked, server, 'patching', 'check-services'].map((name) => `why ${name}`);
    const [night] = JSON.parse((await nightshift('--json', 'runs', '--job', 'reboot-hypervisors')).out) as [
      { id: string },
    ];
    await onTerminal('run reboot-hypervisors');
    // The name of the job now stands for that dry run.
    const runs = ['hv02', blocked, night.id, 'reboot-hypervisors'].map((name) => `show ${name}`);

    for (const line of ['status', 'runs', 'jobs', 'hypervisor list', 'log hv02', ...about, ...runs]) {
      const texts = [await onTerminal(line, 80), await onTerminal(line, 120)] as const;
      for (const [columns, text, other] of [
        [80, ...texts],
        [120, texts[1], texts[0]],
      ] as const) {
        const problems = {
          // What apt has printed keeps its layout.
          tooLong: text.split('\n').filter((row) => row.length > columns && !row.includes('  Setting up ')),
          brokenWords: findBrokenWords(text, other),
          otherZones: (text.match(/\d\d:\d\d(:[\d.]+Z| (UTC|GMT)[+-]?\d*)/g) ?? []).filter(
            (time) => !time.endsWith(` ${zone}`),
          ),
        };

        expect(problems, `${line}\n${text}`).toEqual({ tooLong: [], brokenWords: [], otherZones: [] });
      }
    }
  });

  it('an operator finds what is unpatched and why, and records the answer of an owner, without an id', async () => {
    const status = await onTerminal('status');
    const [, waiting] = /^Waiting for others\n +(hv\d+) /m.exec(status) ?? [];
    const [command = '', blocked, server = ''] =
      /approve (hv\d+) (gpu-\d+) --answer yes/.exec(await onTerminal(`why ${waiting}`)) ?? [];

    expect(await onTerminal('why patching')).toMatch(new RegExp(`^Due.*\n[^]*${blocked}`, 'm'));
    expect(await onTerminal(`why ${blocked}`)).toContain(server);
    expect(await onTerminal(`__complete -- approve ${blocked} gpu`)).toContain(server);
    expect((await nightshift('why', 'hv0l')).err).toContain('did you mean "hv01"?');
    expect(await nightshift('approve', blocked!)).toMatchObject({
      exit: 2,
      err: expect.stringContaining(command),
    });
    // The name of the server is enough to find its run.
    expect(await nightshift('approve', server)).toMatchObject({
      exit: 2,
      err: expect.stringContaining(command),
    });
    const other = (await onTerminal(`why ${blocked}`, 400))
      .match(/gpu-\d+/g)!
      .find((name) => name !== server)!;
    await onTerminal(command.replace(server, other));
    await expect
      .poll(() => onTerminal(`why ${other}`, 200), { interval: 1000 })
      .toMatch(/agreed to a restart/);
    // Now only one question is open.
    expect(await onTerminal(command.replace(` ${server}`, ''))).toContain(`May ${server} be restarted?`);
    await expect
      .poll(() => onTerminal(`why ${blocked}`, 200), { interval: 1000 })
      .toMatch(/Their owners have agreed|is patched/);

    // The daemon would wait for the window.
    await nightshift('run', 'reboot-hypervisors', '--hosts', blocked!, ...QUICKLY_BY_DAY, '--go', '--follow');

    await expect
      .poll(() => onTerminal(`why ${blocked}`, 200), { interval: 1000 })
      .toContain(`${blocked} is patched`);
    expect(await onTerminal(`why ${server}`, 200)).toContain(
      `Nightshift shut it down for the reboot of ${blocked}.`,
    );
    expect(status).not.toMatch(/~\d{8}T|[\da-f]{8}-[\da-f]{4}/);
  });

  it('the demo can preview every job that it lists', async () => {
    const jobs = (await nightshift('jobs')).out.match(/^[a-z]+(-[a-z]+)+(?= {2})/gm) ?? [];
    const failures = [];
    for (const job of jobs) {
      const { exit, out, err } = await nightshift('run', job, ...(REQUIRED_OPTIONS[job] ?? []));
      if (exit !== 0) failures.push(`${job}: ${err}${out}`);
    }

    expect(jobs).toEqual(expect.arrayContaining(['reboot-hypervisors', 'restart-nova-compute']));
    expect(failures).toEqual([]);
  });

  it("the demo's example jobs run on the simulated cloud", async () => {
    expect(await nightshift('run', 'list-kernels')).toMatchObject({ exit: 0, err: '' });
    expect(await nightshift('run', 'restart-nova-compute', '--go', '--follow')).toMatchObject({ exit: 0 });
  });

  it('continues a run after an operator answers its question', async () => {
    const [{ id, questions }] = JSON.parse(
      (await nightshift('--json', 'runs', '--state', 'needs-attention')).out,
    ) as [{ id: string; questions: [{ key: string }] }];

    await nightshift('approve', id, questions[0].key, '--answer', 'yes');

    await expect
      .poll(async () => JSON.parse((await nightshift('--json', 'show', id)).out) as object, {
        interval: 1000,
      })
      .toMatchObject({ state: 'succeeded' });
  });
});
