/** Control commands reach the right daemon and Redis, even with a broken configuration or another environment. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { runCommand } from '../../support/command-hosts.ts';
import { eventually } from '../../support/engine.ts';
import { BINARY, openSite, type Running, type Site } from '../../support/nightshift.ts';
import { redisServer } from '../engine/support/redis-server.ts';

interface Shell {
  readonly cwd: string;
  readonly uid?: number;
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs a command in a shell unrelated to the service: no variables, another directory, perhaps another user. */
async function typed({ env = {}, ...shell }: Shell, ...args: readonly string[]) {
  const child = spawn(process.execPath, [BINARY, ...args], {
    ...shell,
    env: { PATH: '/usr/bin:/usr/sbin:/bin', ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [out, err] = ['', ''];
  child.stdout.setEncoding('utf8').on('data', (text: string) => (out += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (err += text));
  const [exit] = (await once(child, 'close')) as [number | null];
  return { exit, out, err };
}

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'ns-typed-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

const ELSEWHERE =
  /^The configuration has \d+ errors? that did not affect this command\. See: nightshift (-c \S+ )?check-config\n$/;

describe('a running daemon whose configuration was broken after its start', () => {
  let site: Site;
  let service: Running;
  let id: string;
  beforeEach(async () => {
    site = await openSite({ settings: 'engine: { reconcileMs: 200, leaseMs: 2000, renewMs: 200 }' });
    service = site.start('daemon');
    await service.says('nightshift is ready');
    id = await site.ping({ restMs: 600_000 });
    mkdirSync(join(site.dir, 'jobs'));
    site.write('jobs/slip.yaml', 'steps: [{ wiat: 1m }]\n');
    site.write('jobs/broken.ts', "import './nowhere.ts';\n");
    const text = readFileSync(join(site.dir, 'nightshift.yaml'), 'utf8');
    site.write('nightshift.yaml', text.replace(/jobsDir: .*/, 'jobsDir: jobs'));
    appendFileSync(
      join(site.dir, 'nightshift.yaml'),
      '\nprometheus: { url: "https://prom.example.org", token: env:NOT_SET }\nalertmanager: { urll: x }\n',
    );
  });
  afterEach(() => site.close());

  const config = () => join(site.dir, 'nightshift.yaml');
  const daemon = () => new RegExp(`1 daemon received the request: \\S+:${service.child.pid}\\.`);

  it('an operator can run the freeze, thaw and cancel commands from another directory and without environment variables', async () => {
    const shell = { cwd: folder() };

    const frozen = await typed(shell, '-c', config(), 'freeze', '--reason', 'storage');
    const mode = await site.redis.hget('{nightshift}:meta', 'mode');
    const thawed = await typed(shell, '-c', config(), '--json', 'thaw');
    const cancelled = await typed(shell, '-c', config(), 'cancel', id);

    expect(frozen).toMatchObject({ exit: 0, err: expect.stringMatching(ELSEWHERE) });
    expect(frozen.out).toMatch(daemon());
    expect(mode).toBe('freeze');
    expect(JSON.parse(thawed.out)).toMatchObject({ mode: '', daemons: { silent: [] } });
    expect(cancelled).toMatchObject({ exit: 0, out: expect.stringMatching(daemon()) });
    expect(readdirSync(shell.cwd)).toEqual([]);
  });

  it('lets an operator inspect and kill a run although the configuration is no longer valid YAML', async () => {
    appendFileSync(config(), 'windows: { nightly: {\n');

    const listed = await site.nightshift('runs');
    const shown = await site.nightshift('show', id);
    const logged = await site.nightshift('log', id);
    const killed = await site.nightshift('kill', id);

    expect(listed).toMatchObject({ exit: 0, out: expect.stringContaining(id) });
    expect(shown).toMatchObject({ exit: 0, out: expect.stringContaining('rest 1') });
    expect(logged).toMatchObject({ exit: 0, out: expect.stringContaining('rest 1') });
    expect(killed).toMatchObject({ exit: 0, err: expect.stringMatching(ELSEWHERE) });
  });

  it('does not connect to a different Redis when the Redis setting has been removed from the configuration', async () => {
    const text = readFileSync(config(), 'utf8');
    site.write('nightshift.yaml', text.replace('stateDir: state', 'statedir: state'));

    const { exit, out, err } = await site.nightshift('freeze');

    expect({ exit, out }).toEqual({ exit: 78, out: '' });
    expect(err).toContain('statedir: unknown key, did you mean `stateDir`?');
    expect(err).toContain('cannot tell which Redis to use, so nothing was done');
    expect(existsSync(join(site.dir, 'var'))).toBe(false);
  });

  it('continues a run when an operator resumes it', async () => {
    await site.nightshift('kill', id);

    const { exit, out } = await site.nightshift('resume', id);

    expect(exit).toBe(0);
    expect(out).toMatch(daemon());
  });
});

it('a command does not claim to have notified a daemon that is not responding', async () => {
  const site = await openSite();
  onTestFinished(() => site.close());
  // What a daemon leaves behind that was just killed.
  await site.redis.zadd('{nightshift}:nodes', Date.now() + 3_600_000, 'rack7.12.0a1b2c3d');

  const { exit, out } = await site.nightshift('freeze');

  expect(exit).toBe(0);
  expect(out).toContain('\n1 daemon did not respond and may have stopped: rack7:12.\n');
  expect(out).not.toContain('received the request');
});

it('records the user of each command, even if one process runs several commands', async () => {
  const site = await openSite();
  onTestFinished(() => site.close());
  await site.ping();

  const env = { PATH: process.env.PATH, SUDO_USER: 'alex' };
  const other = await runCommand({ args: ['-c', 'nightshift.yaml', '--json', 'halt'], cwd: site.dir, env });

  expect(JSON.parse(other.out)).toMatchObject({ why: 'alex: no reason given' });
  expect(await site.json('freeze')).toMatchObject({ why: 'kim: no reason given' });
});

it('queues a run that no daemon can execute, and shows the reason', async () => {
  const site = await openSite();
  onTestFinished(() => site.close());
  const id = await site.ping({ trouble: 'for good' });
  appendFileSync(join(site.dir, 'nightshift.yaml'), '\nalertmanager: { urll: x }\n');

  const { exit, err } = await site.nightshift('resume', id);

  expect(exit).toBe(78);
  expect(err).toContain('alertmanager.urll: unknown key, did you mean `url`?');
  expect(err).toContain(`${id} will continue when a daemon is running.`);
  expect(await site.json<RunRecord>('show', id)).toMatchObject({ state: 'queued' });
});

describe('commands in an installation that has no state yet', () => {
  const inFolder = (cwd: string, ...args: string[]) =>
    runCommand({ args, cwd, env: { PATH: process.env.PATH } });

  it('reports that a new installation has no runs, and creates no files', async () => {
    const cwd = folder();

    const [listed, json] = [await inFolder(cwd, 'runs'), await inFolder(cwd, 'runs', '--json')];

    const where = `${join(cwd, 'var/nightshift')} (no configuration file found)`;
    expect(listed).toEqual({
      exit: 0,
      out: `There are no runs, because no state was found in ${where}\n`,
      err: '',
    });
    expect(JSON.parse(json.out)).toEqual([]);
    expect(readdirSync(cwd)).toEqual([]);
  });

  it('says where it has looked for a configuration if a command fails, and names an unread one', async () => {
    const cwd = folder();
    const without = await inFolder(cwd, 'freeze');
    writeFileSync(join(cwd, 'nightshift.yaml'), 'dryRun: true\n');

    const unread = await inFolder(cwd, 'run', 'hello');
    const named = await inFolder(cwd, '-c', 'nightshift.yaml', 'run', 'hello');

    expect(without.err).toContain('looked for ./config/nightshift.yaml and /etc/nightshift/nightshift.yaml');
    expect(unread.err).toContain('./nightshift.yaml was not read. To use it, add: -c nightshift.yaml');
    expect(named).toMatchObject({ exit: 2, err: expect.not.stringContaining('No configuration') });
  });

  it('gives no advice about the configuration if a file on the command line is at fault', async () => {
    const { exit, err } = await inFolder(folder(), 'announcement', 'read', 'missing.eml');

    expect(exit).toBe(2);
    expect(err).toMatch(/missing\.eml[^]*nothing was done\.\n$/);
  });

  it('refuses a freeze in an installation that has no state yet, because the freeze would have no effect', async () => {
    const cwd = folder();

    const { exit, err } = await inFolder(cwd, 'freeze');

    expect(exit).toBe(2);
    expect(err).toContain(`there is no Nightshift data in ${join(cwd, 'var/nightshift')}`);
    expect(readdirSync(cwd)).toEqual([]);
  });

  it('does not write to an unused Redis when listing runs', async () => {
    const cwd = folder();
    const server = await redisServer();
    onTestFinished(() => server.remove());

    const { exit, out } = await runCommand({ args: ['runs'], cwd, env: { REDIS_URL: server.socket } });

    const redis = new Redis(server.socket);
    const keys = await redis.keys('*').finally(() => redis.disconnect());
    expect({ exit, out }).toEqual({
      exit: 0,
      out: expect.stringContaining('There are no runs, because no state was found in Redis ('),
    });
    expect(keys).toEqual([]);
    expect(readdirSync(cwd)).toEqual([]);
  });
});

/** Standard users on Debian. */
const [SERVICE, NOBODY] = [1, 65_534];
const maySwitch =
  process.getuid?.() === 0 &&
  spawnSync(process.execPath, ['--check', BINARY], { uid: NOBODY, cwd: '/', env: {} }).status === 0;

describe.skipIf(!maySwitch)('a service with its own user and environment', () => {
  let dir: string;
  let config: string;
  /** Without a compile cache, each start of the service compiles all sources again. */
  let cache: string;
  beforeAll(() => {
    cache = mkdtempSync(join(tmpdir(), 'ns-cache-'));
    chownSync(cache, SERVICE, SERVICE);
    return () => rmSync(cache, { recursive: true });
  });
  beforeEach(() => {
    dir = folder();
    config = join(dir, 'nightshift.yaml');
    chmodSync(dir, 0o755);
    mkdirSync(join(dir, 'state'), { mode: 0o700 });
    chownSync(join(dir, 'state'), SERVICE, SERVICE);
  });

  /** Starts the service; returns a function that stops it. */
  async function serve(env: Readonly<Record<string, string>>): Promise<() => Promise<void>> {
    const child = spawn(process.execPath, [BINARY, '-c', config, 'daemon'], {
      uid: SERVICE,
      gid: SERVICE,
      cwd: '/',
      env: { PATH: '/usr/bin:/usr/sbin:/bin', XDG_CACHE_HOME: cache, ...env },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const ended = once(child, 'close');
    const end = async (): Promise<void> => {
      child.kill('SIGTERM');
      await ended;
    };
    onTestFinished(end);
    let said = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (said += text));
    await eventually(`the daemon to work; it said: ${said}`, async () =>
      said.includes('nightshift is ready'),
    );
    return end;
  }

  function owners(): number[] {
    const files = readdirSync(join(dir, 'state'), { recursive: true, encoding: 'utf8' });
    return [...new Set(files.map((file) => statSync(join(dir, 'state', file)).uid))];
  }

  it("root can reach the service's Redis without REDIS_URL, and other users are told which account to switch to", async () => {
    const server = await redisServer('--requirepass', 'hunter2', '--unixsocketperm', '777');
    onTestFinished(() => server.remove());
    chmodSync(server.dir, 0o755);
    writeFileSync(
      config,
      `stateDir: state\nredis: { url: env:OUR_REDIS }\nhttp: { listen: '127.0.0.1:0' }\n`,
    );
    await serve({ OUR_REDIS: `${server.socket}?password=hunter2` });

    const root = await typed({ cwd: '/' }, '-c', config, 'freeze');
    const nobody = await typed({ cwd: '/', uid: NOBODY }, '-c', config, 'freeze');

    expect(root).toMatchObject({ exit: 0, out: expect.stringContaining('1 daemon received the request: ') });
    expect(nobody).toMatchObject({
      exit: 2,
      err: expect.stringMatching(/is not readable by .* sudo -u \w+ /),
    });
    expect(owners()).toEqual([SERVICE]);
  });

  it('lets the service use its private Redis after root has started that Redis', async () => {
    writeFileSync(config, `stateDir: state\nhttp: { listen: '127.0.0.1:0' }\n`);
    const end = await serve({});
    await end();

    const frozen = await typed({ cwd: '/' }, '-c', config, 'freeze');
    await serve({});
    const thawed = await typed({ cwd: '/' }, '-c', config, 'thaw');

    expect(frozen.out).toContain(`No daemon is connected to this Redis (private, on ${join(dir, 'state')}`);
    expect(thawed.out).toContain('1 daemon received the request: ');
    expect(owners()).toEqual([SERVICE]);
  });
});
