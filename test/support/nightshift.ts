/** Runs the command line in a folder of its own, on a private Redis. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { messageOf } from '../../src/common/errors.ts';
import { openRedis } from '../../src/core/engine/redis/redis.ts';
import type { Ended } from './command-host.ts';
import { runCommand } from './command-hosts.ts';
import { COMPILE_CACHE } from './compile-cache.ts';
import { eventually } from './engine.ts';

export const BINARY = join(import.meta.dirname, '../../src/nightshift.js');
const JOBS = join(import.meta.dirname, '../core/cli/jobs');

export interface Running {
  readonly child: ChildProcess;
  readonly ended: Promise<Ended>;
  /** Resolves once it has said this, on either stream. */
  readonly says: (words: string | RegExp) => Promise<void>;
}

export interface Site {
  readonly dir: string;
  /** The private Redis that all commands of the site share; it does not stop between them. */
  readonly redis: Redis;
  /** File that the job `send-ping` of the site appends to. */
  readonly pings: () => string[];
  /** Starts a command in a process of its own and leaves it to the test. */
  readonly start: (...args: readonly string[]) => Running;
  /** Runs a command to its end. */
  readonly nightshift: (...args: readonly string[]) => Promise<Ended>;
  /** The JSON that a command answers with; fails when standard output holds anything else. */
  readonly json: <T>(...args: readonly string[]) => Promise<T>;
  /** Runs a command on a terminal of 80 columns; what it shows, without control sequences. */
  readonly onTerminal: (...args: readonly string[]) => Promise<string>;
  /** Starts a run of the job `send-ping`; returns its id. */
  readonly ping: (options?: Readonly<Record<string, string | number>>) => Promise<string>;
  readonly write: (file: string, text: string) => void;
  close(): Promise<void>;
}

/** `settings`: lines of YAML beside the site's own; `env`: beside an environment that knows of no cloud. */
export async function openSite({
  settings = '',
  env = {},
  binary = BINARY,
}: {
  settings?: string;
  env?: Readonly<Record<string, string>>;
  /** The program that `start` runs, if it is that of another release. */
  binary?: string;
} = {}): Promise<Site> {
  const dir = mkdtempSync(join(tmpdir(), 'ns-cli-'));
  const write = (file: string, text: string): void => writeFileSync(join(dir, file), text);
  write(
    'nightshift.yaml',
    `dryRun: false
stateDir: state
http: { listen: '127.0.0.1:0' }
jobsDir: ${JOBS}
jobs:
  send-ping: { armed: true, options: { file: ${join(dir, 'pings')} } }
${settings}`,
  );
  const access = await openRedis({ stateDir: join(dir, 'state'), onError: () => {} });
  const redis = access.connect();
  const running = new Map<ChildProcess, Promise<Ended>>();
  const environment = {
    PATH: process.env.PATH,
    HOME: dir,
    ...COMPILE_CACHE,
    NIGHTSHIFT_CONFIG: 'nightshift.yaml',
    SUDO_USER: 'kim',
    ...env,
  };

  function run(program: string, args: readonly string[]): Running {
    const child = spawn(program, args, { cwd: dir, env: environment, stdio: ['ignore', 'pipe', 'pipe'] });
    let [out, err] = ['', ''];
    child.stdout.setEncoding('utf8').on('data', (text: string) => (out += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (err += text));
    const ended = once(child, 'close').then(([exit]) => {
      running.delete(child);
      return { exit: exit as number | null, out, err };
    });
    running.set(child, ended);
    return {
      child,
      ended,
      says: async (words) => {
        await eventually(`"${words}"`, async () => new RegExp(words).test(out + err)).catch(
          (error: unknown) => {
            throw new Error(`${messageOf(error)}; it said:\n${out}${err}`);
          },
        );
      },
    };
  }
  const start = (...args: readonly string[]): Running => run(process.execPath, [binary, ...args]);
  const nightshift = (...args: readonly string[]): Promise<Ended> =>
    runCommand({ args, cwd: dir, env: environment });

  return {
    dir,
    redis,
    write,
    start,
    pings: () => readFileSync(join(dir, 'pings'), 'utf8').trim().split('\n'),
    nightshift,
    async json<T>(...args: readonly string[]) {
      return JSON.parse((await nightshift('--json', ...args)).out) as T;
    },
    async onTerminal(...args) {
      const command = ['stty cols 80; exec', process.execPath, BINARY, ...args].join(' ');
      const { out } = await run('/usr/bin/script', ['-qec', command, '/dev/null']).ended;
      return out.replaceAll('\r\n', '\n');
    },
    async ping(options = {}) {
      const given = Object.entries(options).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
      const { out } = await nightshift('--json', 'run', 'send-ping', '--go', ...given);
      return (JSON.parse(out) as { id: string }).id;
    },
    async close() {
      const left = [...running];
      for (const [child] of left) child.kill('SIGKILL');
      await Promise.all(left.map(([, ended]) => ended));
      const server = Number(readFileSync(join(dir, 'state/redis/redis.pid'), 'utf8'));
      await redis.quit();
      // Redis may notice later than we do that the others are gone, and then it is not the last one's to stop.
      await eventually('the private Redis to end', async () => {
        await access.close();
        return !isAlive(server);
      });
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
