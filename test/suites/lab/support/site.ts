/** Test environment of an operator: configuration, command line, daemons and received mails. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Json } from '../../../../src/core/engine/runs/records.ts';
import { isOver, type RunRecord, type RunState } from '../../../../src/core/engine/runs/runs.ts';
import type { DeclaredTable } from '../../../../src/core/engine/table-name.ts';
import { OWNER_MAILS } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { runCommand } from '../../../support/command-hosts.ts';
import { followRuns } from '../../../support/wait-for-progress.ts';
import { ADDRESSES, labDir, openrc, until, witnesses } from './lab.ts';
import { askRedis, type LogLine, readLog, readRow } from './state-folder.ts';

const launcher = new URL('../../../../src/nightshift.js', import.meta.url).pathname;

export interface Said {
  readonly exit: number | null;
  readonly out: string;
  readonly err: string;
}

export interface Mail {
  readonly to: string;
  readonly messageId: string;
  readonly text: string;
}

export interface Daemon {
  /** Kills it without warning. */
  kill(): Promise<void>;
}

export interface SiteOptions {
  /** Job options in addition to the defaults for the lab. */
  readonly options?: Readonly<Record<string, string | number | boolean | object>>;
  readonly knownHosts?: string;
  /** The section `bmc` of the configuration. */
  readonly bmc?: readonly object[];
  /** Sections of the configuration that replace those for the lab's fake hypervisors. */
  readonly sections?: object;
  /** The OS_* settings. Default: those of the lab's administrator. */
  readonly env?: Readonly<Record<string, string>>;
}

/** The lab's hypervisors are fast. More frequent polls would only take the CPU from them. */
const OPTIONS = { pollMs: 600, watchSeconds: 0 };
/** These tests play one night, which has time neither for a trial nor for a notice period. */
export const ONE_NIGHT = { rings: [], owners: false };

const SHOW_EVERY_MS = 4000;

/** Id of the child run in which a campaign reboots a hypervisor. */
export function runOf(campaign: string, hypervisor: string): string {
  return `${campaign}~${hypervisor}`;
}

/** The commands in a mail that match this pattern, each up to the end of its line. Fails if there is none. */
export function commandsIn(text: string, pattern: RegExp): [string, ...string[]] {
  const [first, ...others] = new Set(
    text.match(/\S*nightshift(?:\.js)? .*/g)?.filter((line) => pattern.test(line)),
  );
  if (first === undefined) throw new Error(`No command matches ${pattern} in:\n${text}`);
  return [first, ...others];
}

/** The text of a mail without its line breaks and indentation. Paragraphs become lines. */
export function unwrapped(text = ''): string {
  return text
    .split(/\n{2,}/)
    .map((paragraph) => paragraph.trim().replaceAll(/\s+/g, ' '))
    .filter(Boolean)
    .join('\n');
}

export class Site {
  readonly dir = mkdtempSync(join(tmpdir(), 'nightshift-site-'));
  readonly #state = join(this.dir, 'state');
  readonly #witness = followRuns(this.#state);
  readonly #daemons = new Set<ChildProcess>();
  readonly #credentials: Readonly<Record<string, string>>;

  constructor({
    options = {},
    bmc,
    sections,
    env = openrc(),
    knownHosts = join(labDir, 'ssh/known_hosts'),
  }: SiteOptions = {}) {
    this.#credentials = env;
    const config = {
      dryRun: false,
      operators: { mail: ['ops@example.org'] },
      stateDir: this.#state,
      http: { listen: '127.0.0.1:0' },
      ssh: { user: 'root', key: `file:${join(labDir, 'ssh/id_ed25519')}`, knownHosts, addresses: ADDRESSES },
      mail: { folder: join(this.dir, 'mail') },
      bmc,
      jobs: {
        'drain-hypervisor': { armed: true },
        'reboot-hypervisors': { armed: true, options: { ...OPTIONS, ...ONE_NIGHT, ...options } },
        'defragment-hypervisors': { armed: true, options: OPTIONS },
      },
      ...sections,
    };
    // JSON is valid YAML.
    writeFileSync(join(this.dir, 'nightshift.yaml'), JSON.stringify(config, null, 2));
    witnesses.add(this.#witness);
  }

  /** Runs the command line interface. */
  async nightshift(...args: string[]): Promise<Said> {
    return await runCommand({ args: ['-c', this.#config, ...args], cwd: process.cwd(), env: this.#env });
  }

  /** Runs a command that must succeed, and parses its JSON output. */
  async ask<T>(...args: string[]): Promise<T> {
    const { exit, out, err } = await this.nightshift('--json', ...args);
    // Every command says on one line if work is frozen or halted.
    const isQuiet = /^(?:(?:Frozen|Halted) since .*\n)?$/.test(err);
    // A failed expectation would not end a wait.
    if (!isQuiet || (exit !== 0 && exit !== 3))
      throw new Error(`nightshift ${args.join(' ')} ended with ${exit}:\n${out}${err}`);
    return JSON.parse(out) as T;
  }

  async show(run: string): Promise<RunRecord> {
    return await this.ask('show', run);
  }

  /**
   * Waits until a run is in this state and returns it. To leave the CPU to the cloud, `show` is repeated only when
   * the run logs something outside a step, or after a while.
   */
  async reached(run: string, state: RunState): Promise<RunRecord> {
    let last = { events: -1, at: 0 };
    let seen: RunRecord;
    await until(() => expect(this.log(run)).not.toEqual([]), { what: `${run} has begun` });
    return await until(
      async () => {
        const events = this.log(run).filter(({ step }) => step === undefined).length;
        if (events !== last.events || performance.now() - last.at > SHOW_EVERY_MS) {
          seen = await this.show(run);
          last = { events, at: performance.now() };
        }
        if (seen.state !== state && isOver(seen.state))
          throw new Error(
            `${run} has ended as ${seen.state} instead of ${state}: ${seen.error ?? seen.headline}`,
          );
        expect(seen.state).toBe(state);
        return seen;
      },
      { what: `${run} is ${state}`, mayFail: true },
    );
  }

  /** Runs a command in a shell, exactly as shown in a mail or on a page. */
  async type(commandLine: string): Promise<Said> {
    return await this.#finish(spawn('sh', ['-c', commandLine], { env: this.#env, stdio: 'pipe' }));
  }

  /** Starts a daemon. */
  async daemon(): Promise<Daemon> {
    const child = this.#start(['daemon']);
    this.#daemons.add(child);
    child.once('exit', () => this.#daemons.delete(child));
    let said = '';
    await new Promise<void>((works, fails) => {
      child.stderr?.on('data', (text) => {
        said += text;
        if (said.includes('nightshift is ready')) works();
      });
      child.once('exit', (code) => fails(new Error(`the daemon ended with ${code}: ${said}`)));
    });
    return { kill: () => end(child, 'SIGKILL') };
  }

  /** Starts a run on the running daemon and returns its id. */
  async start(...args: string[]): Promise<string> {
    const { id } = await this.ask<RunRecord>('run', 'reboot-hypervisors', '--go', ...args);
    return id;
  }

  async latestCampaign(): Promise<string> {
    return (await this.ask<RunRecord[]>('runs', '--job', 'reboot-hypervisors'))[0]!.id;
  }

  /** Waits for the campaign that the daemon starts by itself once a waiting hypervisor is ready. */
  async campaignAfter(earlier: string): Promise<string> {
    return await until(async () => {
      const latest = await this.latestCampaign();
      expect(latest).not.toBe(earlier);
      return latest;
    });
  }

  /** Waits for a log line of this step with this message and returns it. */
  async logged(run: string, step: string | RegExp, message: string): Promise<LogLine> {
    return await until(() => {
      const fits = (said = '') => (typeof step === 'string' ? said === step : step.test(said));
      const line = this.log(run).find((each) => fits(each.step) && each.message === message);
      expect(line, `"${String(step)}" ${message}`).toBeDefined();
      return line as LogLine;
    });
  }

  /** The run's log so far. */
  log(run: string): LogLine[] {
    return readLog(this.#state, run);
  }

  /** Received mails, by file name. */
  mails(): Mail[] {
    const folder = join(this.dir, 'mail');
    if (!existsSync(folder)) return [];
    const files = readdirSync(folder).filter((file) => file.endsWith('.eml'));
    return files.toSorted().map((file) => readMail(readFileSync(join(folder, file), 'utf8')));
  }

  mailsTo(address: string): Mail[] {
    return this.mails().filter(({ to }) => to.includes(address));
  }

  /** Contents of the hand-back files, one for each thing that is held. */
  handback(): string[] {
    const folder = join(this.dir, 'state/handback');
    const files = existsSync(folder) ? readdirSync(folder).toSorted() : [];
    return files.map((file) => readFileSync(join(folder, file), 'utf8'));
  }

  /** An owner gets one question a day, and a test cannot wait that long. */
  async forgetWhenOwnersWereMailed(): Promise<void> {
    await askRedis(this.#state, (redis) => redis.del(`{nightshift}:table:${OWNER_MAILS.name}`));
  }

  async row<Row extends Json>(table: DeclaredTable<Row>, key: string): Promise<Row | undefined> {
    return await readRow(this.#state, table, key);
  }

  /** Kills the private Redis and deletes its data. No daemon may be running, or it would restart it. */
  loseRedis(): void {
    const pid = this.#redis();
    if (pid === undefined) throw new Error('there is no private Redis to lose');
    process.kill(pid, 'SIGKILL');
    rmSync(join(this.dir, 'state/redis'), { recursive: true });
  }

  /** Stops everything that is still running. Throws if the private Redis has outlived its last user. */
  async close(): Promise<void> {
    witnesses.delete(this.#witness);
    await Promise.all([...this.#daemons].map((daemon) => end(daemon, 'SIGTERM')));
    const left = this.#redis();
    if (left !== undefined) process.kill(left, 'SIGKILL');
    for (const kept of ['state/logs', 'mail'].map((folder) => join(this.dir, folder)))
      if (existsSync(kept)) cpSync(kept, join(labDir, 'log/nightshift'), { recursive: true });
    rmSync(this.dir, { recursive: true, force: true });
    if (left !== undefined) throw new Error(`the private Redis, process ${left}, outlived its last user`);
  }

  #redis(): number | undefined {
    const file = join(this.dir, 'state/redis/redis.pid');
    if (!existsSync(file)) return undefined;
    const pid = Number(readFileSync(file, 'utf8'));
    return existsSync(`/proc/${pid}`) ? pid : undefined;
  }

  get #config(): string {
    return join(this.dir, 'nightshift.yaml');
  }

  get #env(): NodeJS.ProcessEnv {
    const { REDIS_URL: _, ...env } = process.env;
    return { ...env, ...this.#credentials };
  }

  #start(args: readonly string[]): ChildProcess {
    return spawn(process.execPath, [launcher, '-c', this.#config, ...args], {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  }

  async #finish(child: ChildProcess): Promise<Said> {
    let [out, err] = ['', ''];
    child.stdout?.on('data', (text) => (out += text));
    child.stderr?.on('data', (text) => (err += text));
    const [exit] = (await once(child, 'close')) as [number | null];
    return { exit, out, err };
  }
}

async function end(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, 'exit');
  child.kill(signal);
  await exit;
}

function readMail(raw: string): Mail {
  const [, head = '', body = ''] = /^([\s\S]*?)\r?\n\r?\n([\s\S]*)$/.exec(raw) ?? [];
  // Of a mail with an HTML part, the text part is the first.
  const plain = /^--.*\r?\n(?:.+\r?\n)+\r?\n([\s\S]*?)\r?\n----_/.exec(body)?.[1] ?? body;
  return {
    to: /^To: (.*)/m.exec(head)?.[1] ?? '',
    messageId: /^Message-ID:\s+(\S+)/im.exec(head)?.[1] ?? '',
    text: decode(plain.replaceAll(/=\r?\n/g, '')).replaceAll('\r\n', '\n'),
  };
}

/** Decodes quoted-printable. */
function decode(printable: string): string {
  const bytes = printable.replaceAll(/=([0-9A-F]{2})/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return Buffer.from(bytes, 'latin1').toString('utf8');
}
