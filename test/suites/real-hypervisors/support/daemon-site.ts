/** A site's installation: the Nightshift in the cloud's folder `installed`, set up as in the tutorial, with its daemon and its relay. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { openAround } from '../../../support/open-window.ts';
import { labDir, openrc } from '../../lab/support/lab.ts';
import type { LogLine } from '../../lab/support/site.ts';
import { openRelay } from '../../promises/site/relay.ts';
import { note, waitUntil } from './diary.ts';

export const OPERATORS = 'cloud-ops@example.org';
export const NOTICE_HOURS = 0.05;
export const RING_DAYS = 0.0005;
const CAMPAIGN = 'reboot-hypervisors';
const CONSOLE = 'http://127.0.0.1:7460';

export interface Run {
  readonly id: string;
  readonly state: string;
  /** How often a daemon has taken it up. */
  readonly claims: number;
  readonly createdAt: string;
}

interface SitePlan {
  readonly machines: readonly string[];
  /** The host that pings the guests for the option `monitor`. */
  readonly monitor?: string;
  /** A stub of Neutron has no agents, so Nightshift must not ask it. */
  readonly hasNeutron: boolean;
  /** Further changes to the configuration, by path. */
  readonly edits?: Readonly<Record<string, unknown>>;
}

export type Site = Awaited<ReturnType<typeof setUpSite>>;

/** Follows the tutorial up to the start of the daemon, without its canary. */
export async function setUpSite(plan: SitePlan) {
  const home = mkdtempSync(join(labDir, 'site-'));
  const config = join(home, 'nightshift.yaml');
  const logs = join(home, 'state/logs');
  const env = { HOME: home, PATH: `${join(labDir, 'installed/bin')}:${process.env.PATH}`, TZ: 'UTC' };
  const relay = await openRelay(note);
  let daemon: ChildProcess | undefined;

  /** Runs a command, and returns its output. Exit code 3 only says that something needs attention. */
  function nightshift(...args: string[]): Promise<string> {
    return new Promise((resolve, reject) =>
      execFile('nightshift', ['-c', config, ...args], { env, cwd: home }, (error, out, err) => {
        note(`$ nightshift ${args.join(' ')}\n${out}${err}`);
        if (error === null || error.code === 3) resolve(out);
        else reject(new Error(`nightshift ${args.join(' ')} ended with ${error.code}:\n${out}${err}`));
      }),
    );
  }

  giveCredentials(home, plan);
  const [token] = /(?<=only once\):\s+)\S+/.exec(await nightshift('init', '--ssh-user', 'nightshift')) ?? [];
  editConfig(config, relay.port, plan);
  const hostKey = join(labDir, 'ssh/host_key.pub');
  const keyInfo = execFileSync('ssh-keygen', ['-lf', hostKey], { encoding: 'utf8' });
  await nightshift('hosts', ...plan.machines, '--fingerprint', keyInfo.split(' ')[1] ?? '');
  if (plan.monitor !== undefined)
    appendFileSync(join(home, '.ssh/known_hosts'), `${plan.monitor} ${readFileSync(hostKey, 'utf8')}`);
  await nightshift('check-config', '--connect');

  async function get<T>(path: string): Promise<T> {
    const response = await fetch(`${CONSOLE}/api/v1${path}`, {
      headers: { authorization: `Bearer ${token}` },
    });
    if (!response.ok) throw new Error(`GET ${path} gave ${response.status}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  /** The newest comes first. */
  async function campaigns(): Promise<Run[]> {
    return (await get<{ runs: Run[] }>(`/runs?job=${CAMPAIGN}`)).runs;
  }

  async function startDaemon(): Promise<void> {
    const log = openSync(join(labDir, 'log/daemon.log'), 'a');
    daemon = spawn('nightshift', ['-c', config, 'daemon'], { env, cwd: home, stdio: ['ignore', log, log] });
    await waitUntil('the daemon answers', campaigns);
  }

  async function stopDaemon(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (daemon?.kill(signal)) await once(daemon, 'exit');
    note(`the daemon has ended on ${signal}`);
  }

  /** The ids of the runs that have worked on the machine, the oldest first. */
  function runsOn(machine: string): string[] {
    const files = existsSync(logs) ? readdirSync(logs).toSorted() : [];
    return files.filter((file) => file.endsWith(`~${machine}.ndjson`)).map((file) => file.slice(0, -7));
  }

  function logOf(run: string): LogLine[] {
    const lines = readFileSync(join(logs, `${run}.ndjson`), 'utf8').split('\n');
    return lines.slice(0, -1).map((line) => JSON.parse(line) as LogLine);
  }

  async function close(): Promise<void> {
    await stopDaemon('SIGTERM');
    await relay.close();
    if (existsSync(logs)) cpSync(logs, join(labDir, 'log/nightshift'), { recursive: true });
  }

  const mailsTo = (address: string) => relay.mails.filter(({ to }) => to === address);
  const handback = () => readdirSync(join(home, 'state/handback'));
  return { nightshift, get, campaigns, startDaemon, stopDaemon, runsOn, logOf, mailsTo, handback, close };
}

export function hasEnded({ state }: Run): boolean {
  return ['succeeded', 'failed', 'cancelled'].includes(state);
}

/** Waits for the end of a scheduled campaign that had not ended yet. */
export async function nextCampaign(site: Site): Promise<void> {
  const lastEnded = async () => (await site.campaigns()).find(hasEnded)?.id;
  const earlier = await lastEnded();
  await waitUntil('a campaign has ended', async () => (await lastEnded()) !== earlier);
}

/** Waits for the end of the campaign that has last worked on the machine. */
export async function campaignOn(site: Site, machine: string): Promise<void> {
  const campaign = lastRunOn(site, machine).replace(`~${machine}`, '');
  await waitUntil(`${campaign} has ended`, async () => hasEnded(await site.get<Run>(`/runs/${campaign}`)));
}

export function lastRunOn(site: Site, machine: string): string {
  return site.runsOn(machine).at(-1) ?? '';
}

/** What the tutorial expects an operator to have: an SSH key and a `clouds.yaml`. */
function giveCredentials(home: string, { hasNeutron }: SitePlan): void {
  cpSync(join(labDir, 'ssh/id_ed25519'), join(home, '.ssh/id_ed25519'));
  const { OS_AUTH_URL, OS_USERNAME, OS_PASSWORD, OS_PROJECT_NAME } = openrc();
  const auth = {
    auth_url: OS_AUTH_URL,
    username: OS_USERNAME,
    password: OS_PASSWORD,
    project_name: OS_PROJECT_NAME,
    user_domain_id: 'default',
    project_domain_id: 'default',
  };
  writeFileSync(
    join(home, 'clouds.yaml'),
    JSON.stringify({ clouds: { lab: { auth, has_network: hasNeutron } } }),
  );
}

/** Makes the tutorial's edits to what `init` has written, and turns its nights into minutes. */
function editConfig(file: string, relayPort: number, plan: SitePlan): void {
  const document = parseDocument(readFileSync(file, 'utf8'));
  const { open, startBy, backBy } = openAround(new Date());
  const edits = {
    dryRun: false,
    operators: { mail: [OPERATORS] },
    mail: { smtp: `smtp://127.0.0.1:${relayPort}`, from: 'nightshift@example.org' },
    'windows.nightly': { open, startBy, backBy },
    [`jobs.${CAMPAIGN}.armed`]: true,
    [`jobs.${CAMPAIGN}.schedule`]: '* * * * *',
    [`jobs.${CAMPAIGN}.options.ringDays`]: RING_DAYS,
    // From the guide to servers that cannot move.
    site: { name: 'Example Cloud', contact: 'support@example.org' },
    'http.publicUrl': CONSOLE,
    [`jobs.${CAMPAIGN}.options.owners`]: { ask: true, otherwise: 'restart', noticeHours: NOTICE_HOURS },
    ...(plan.monitor && { [`jobs.${CAMPAIGN}.options.monitor`]: { on: plan.monitor } }),
    ...plan.edits,
  };
  for (const [path, value] of Object.entries(edits)) document.setIn(path.split('.'), value);
  writeFileSync(file, String(document));
  note(String(document));
}
