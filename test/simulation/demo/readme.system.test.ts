/** The examples of the README and its guides, as printed, against the demo. The tests follow one visitor through several starts. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { loadState } from '../../../src/simulation/cloud/persistence.ts';
import { readMails } from '../../../src/simulation/demo/mails.ts';
import { listenLocally } from '../../../src/simulation/demo/ports.ts';
import { runCommand } from '../../support/command-hosts.ts';
import { type Demo, demos, ROOT } from './demos.ts';

const read = (page: string): string => readFileSync(join(ROOT, page), 'utf8');
const README = read('README.md');
const ANNOUNCEMENTS = read('docs/jobs/watch-announcements.md');
const FLEET_FILES = read('docs/reference/fleet-files.md');
const ownJob = (url: string): string => `summary: Back up the databases
targets: { from: hosts, where: { group: db, tag: prod }, batch: 4 }
steps:
  - { name: dump, ssh: [pg_dump, app] }
  - { name: show, ssh: [echo, "{{ steps.dump.stdout }}"] }
  - { name: ready, wait: { ssh: [pg_isready], stdout: ok, within: 1h } }
  - { name: disk, ssh: [df, -h], effect: read }
  - { name: ping, http: { method: GET, url: "${url}" } }
  - { name: health, wait: { http: "${url}", within: 1s } }
finally:
  - { name: tidy, script: rm /tmp/dump }
`;
const CALLING_JOB = `import { defineJob, z } from 'nightshift';
export default defineJob({
  summary: 'Call a service',
  options: z.object({ url: z.string() }),
  async run(ctx) {
    const call = { method: 'GET', url: ctx.options.url };
    await ctx.step('call', { effect: 'read' }, ({ signal }) => ctx.http(call, { signal, timeoutMs: 5000 }));
  },
});`;
const { home, demo, demoOnTerminal } = demos();
const config = join(home, 'demo/nightshift.yaml');
const nightshift = (...args: string[]) =>
  runCommand({ args, cwd: home, env: { PATH: process.env.PATH, HOME: home } });

function save(file: string, text: string): void {
  mkdirSync(dirname(join(home, file)), { recursive: true });
  writeFileSync(join(home, file), text);
}

/** The arguments of the page's command that has this word, with its files in the folder of the test. */
function printed(word: string, page = README): string[] {
  const commands = page
    .match(/(?<=npm run demo -- |npx nightshift )[^`\n]+/g)!
    .map((line) => line.split(' '));
  return commands
    .find((args) => args.includes(word))!
    .map((arg) => {
      const path = join(home, arg.replace(/^var\//, ''));
      return existsSync(path) ? path : arg;
    });
}

function editAndReload(path: readonly string[], value: unknown) {
  const settings = parseDocument(readFileSync(config, 'utf8'));
  settings.setIn(path, value);
  writeFileSync(config, settings.toString());
  return nightshift('-c', config, 'reload');
}

beforeAll(() => {
  for (const block of [/^cat > (\S+) <<END\n(.*?)^END$/gms, /^```yaml\n# (\S+)\n(.*?)^```/gms])
    for (const [, file, text] of README.matchAll(block)) save(file!, text!);
  save('channel.yaml', /```yaml\n(# channel\.yaml.*?)```/s.exec(ANNOUNCEMENTS)![1]!);
  save('fleet.json', /```json\n(.*?)```/s.exec(FLEET_FILES)![1]!);
});

it('the announcement is understood with the channel file of its guide', async () => {
  const shipped = 'config/ai-factory/release.eml';
  save(shipped, readFileSync(new URL(`../../../${shipped}`, import.meta.url), 'utf8'));

  const { out } = await nightshift(...printed('announcement', ANNOUNCEMENTS));

  expect(out).toMatch(/download +https:\/\/files\.vendor\.example\/ai-factory-3\.1\.0\.tar\.gz/);
});

describe.skipIf(!existsSync('/usr/bin/script'))('a visitor with the files of the README', () => {
  let running: Demo;
  let url: string;

  beforeAll(async () => {
    running = demoOnTerminal(...printed('--feed'), ...printed('--jobs'));
    [, url = ''] = await running.says(/(http:[\d/.:]+)\/api\/v1\/jobs\/[^]*\[J/);
  });

  it('sees the mail that the owner in the patch list would get', () => {
    expect(running.screen().join('\n')).toMatch(/To: maria@lab\.example.*lims-web.*CVE-2024-6387/s);
  });

  it('finds no warning in the report to operators', async () => {
    const mails = await readMails(join(home, 'demo/mail'));
    const report = mails.find(({ messageId }) => messageId.startsWith('<patch-compliance~'));

    expect(report?.subject).toContain('nothing to do');
    expect(report?.text).not.toMatch(/warning/i);
  });

  it('is told that this mail has only gone to a folder', async () => {
    const { out } = await nightshift('-c', config, 'why', 'maria@lab.example');

    expect(out).toContain('It was not sent, but written to the mail folder');
  });

  it('runs the job from the command line and over HTTP', async () => {
    const curl = /curl .*\n.*/.exec(running.screen().join('\n'))![0];

    const { exit, out } = await nightshift(...printed('restart-nginx'));
    await promisify(execFile)('sh', ['-c', curl], { env: { PATH: process.env.PATH } });

    expect(exit, out).toBe(0);
    await running.says(/restart-nginx: .*4 hosts/);
    await running.says(/restart-nginx \(dry run\): /);
  });

  it('edits the configuration and reloads it, and can still sign in', async () => {
    const { exit, err } = await editAndReload(['operators', 'mail'], ['night@lab.example']);

    expect({ exit, err }).toEqual({ exit: 0, err: '' });
    expect(await (await fetch(`${url}/sign-in`)).text()).toContain('already filled in');
  });

  it('reaches no real machine, neither with a relay nor over SSH', async () => {
    let connections = 0;
    using real = await listenLocally(createServer().on('connection', () => (connections += 1)));
    const settings = readFileSync(config, 'utf8');
    save('real.yaml', `hosts: { real: { address: 127.0.0.1, port: ${real.port} } }`);

    await editAndReload(['inventories', 'real', 'file'], join(home, 'real.yaml'));
    const login = await nightshift('-c', config, 'hosts', 'real');
    const relay = await editAndReload(['mail'], {
      smtp: `smtp://127.0.0.1:${real.port}`,
      from: 'a@lab.example',
    });
    writeFileSync(config, settings);

    expect(login.out + login.err).toContain('jump host');
    expect(relay).toMatchObject({ exit: 78, err: expect.stringContaining('cannot be used with --feed') });
    expect(connections).toBe(0);
  });

  it('runs a job of her own at once, and is told which steps were left out', async () => {
    let connections = 0;
    using real = await listenLocally(createServer().on('connection', () => (connections += 1)));
    save('own/backup.yaml', ownJob(`http://127.0.0.1:${real.port}/`));
    save('own/call.ts', CALLING_JOB);
    await running.interrupt();
    running = demoOnTerminal('--jobs', join(home, 'own'));
    await running.says(/run backup --go --follow[^]*jobs\/backup\/runs/);

    const { exit, out } = await nightshift('-c', config, 'run', 'backup', '--go', '--follow');

    expect({ exit, connections }, out).toEqual({ exit: 0, connections: 0 });
    expect(running.screen().join('\n')).not.toContain('Pakiti');
    expect(out).toMatch(/disk db04\.example\.org .*\/dev\/sda3.*4 hosts reached the end/s);
    expect(out).not.toMatch(/succeeded/i);
    expect(out.match(/(?<=The step )\w+(?= was not run)/g)?.toSorted()).toEqual([
      'dump',
      'health',
      'ping',
      'ready',
      'show',
      'tidy',
    ]);
  });

  it('sends no request from a job in TypeScript either', async () => {
    const { exit, out } = await nightshift('-c', config, 'run', 'call', '-o', `url=${url}`, '--follow');

    expect(exit, out).toBe(1);
    expect(out).toContain('demo sends no HTTP requests');
  });

  it('has the fleet patched by a new start, which keeps the edits and the jobs', async () => {
    await running.interrupt();
    const job = readFileSync(join(home, 'my-jobs/restart-nginx.yaml'), 'utf8');
    save('demo/jobs/check-services.yaml', job);

    const { exit, out, err } = await demo(...printed('--fleet', FLEET_FILES)).ended;

    expect({ exit, err }, out).toEqual({ exit: 0, err: '' });
    expect(out).toMatch(/hv01 is back in service.*All 2 hypervisors are patched/s);
    expect(loadState(join(home, 'demo/cloud.json'))!.state.hypervisors).toMatchObject({
      hv01: { boots: 1 },
      hv02: { boots: 1 },
    });
    expect(readFileSync(join(home, 'demo/practice.yaml'), 'utf8')).toContain('night@lab.example');
    expect(readFileSync(join(home, 'demo/jobs/check-services.yaml'), 'utf8')).toBe(job);
  });
});
