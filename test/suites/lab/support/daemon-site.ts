/** A site's installation: set up with `init` as in the tutorial, with its daemon and its relay. */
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
import type { Status } from '../../../../src/core/actions/status-schema.ts';
import type { Json } from '../../../../src/core/engine/runs/records.ts';
import { isOver, type RunRecord, type RunSummary } from '../../../../src/core/engine/runs/runs.ts';
import type { DeclaredTable } from '../../../../src/core/engine/table-name.ts';
import type { HypervisorStatus } from '../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import type { RuleEvidence } from '../../../../src/modules/hypervisors/outlook/standing-rule/rule-evidence.ts';
import type { MaintenanceRecord } from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import { COMPILE_CACHE } from '../../../support/compile-cache.ts';
import { openAround } from '../../../support/open-window.ts';
import { freePort } from '../../../support/ports.ts';
import { type Event, followRuns, type Patience, type Witness } from '../../../support/wait-for-progress.ts';
import { openRelay } from '../../promises/site/relay.ts';
import { note, waitUntil } from './diary.ts';
import { ADDRESSES, labDir, NETWORK_AGENTS, openrc, witnesses } from './lab.ts';
import { kindOf, ofKind } from './mail-kinds.ts';
import { readLog, readRow } from './state-folder.ts';

export const OPERATORS = 'cloud-ops@example.org';
export const NOTICE_HOURS = 0.05;
export const RING_DAYS = 0.0005;
const CAMPAIGN = 'reboot-hypervisors';
/** The path of the campaign's options, for `edits`. */
export const OPTIONS = `jobs.${CAMPAIGN}.options`;
const INSTALLED = join(labDir, 'installed/bin/nightshift');
/** The whole cloud has installed the package. The other clouds run the checkout. */
const PROGRAM = existsSync(INSTALLED)
  ? INSTALLED
  : new URL('../../../../src/nightshift.js', import.meta.url).pathname;

interface SitePlan {
  readonly machines: readonly [string, ...string[]];
  /** Default: `nightshift`, who has the sudo rules of the manual. */
  readonly sshUser?: string;
  /** The option `monitor`. */
  readonly monitor?: { readonly on: string; readonly run?: readonly string[] };
  /** A stub of Neutron has no agents, so Nightshift must not ask it. */
  readonly hasNeutron: boolean;
  /** Further changes to the configuration, by path. `undefined` keeps what `init` has written. */
  readonly edits?: Readonly<Record<string, unknown>>;
}

export type Site = Awaited<ReturnType<typeof setUpSite>>;

/** Follows the tutorial up to the start of the daemon, without its canary. */
export async function setUpSite(plan: SitePlan) {
  const home = mkdtempSync(join(labDir, 'site-'));
  const config = join(home, 'nightshift.yaml');
  const state = join(home, 'state');
  const logs = join(state, 'logs');
  const address = `127.0.0.1:${await freePort()}`;
  const env = { ...COMPILE_CACHE, HOME: home, PATH: process.env.PATH, TZ: 'UTC' };
  const relay = await openRelay(note);
  let daemon: ChildProcess | undefined;
  const watchDaemon: Witness = () => (): Event[] => {
    const end = daemon?.signalCode ?? daemon?.exitCode ?? undefined;
    return end === undefined
      ? []
      : [{ text: `The daemon has ended with ${end}. See daemon.log.`, isFailure: true }];
  };
  const ownWitnesses = [followRuns(state), watchDaemon];

  /** Runs a command, and returns its output. Exit code 3 only says that something needs attention. */
  function nightshift(...args: string[]): Promise<string> {
    return new Promise((resolve, reject) =>
      execFile(PROGRAM, ['-c', config, ...args], { env, cwd: home }, (error, out, err) => {
        note(`$ nightshift ${args.join(' ')}\n${out}${err}`);
        if (error === null || error.code === 3) resolve(out);
        else reject(new Error(`nightshift ${args.join(' ')} ended with ${error.code}:\n${out}${err}`));
      }),
    );
  }

  giveCredentials(home, plan);
  const [token] =
    /(?<=only once\):\s+)\S+/.exec(await nightshift('init', '--ssh-user', plan.sshUser ?? 'nightshift')) ??
    [];
  editConfig(config, { relayPort: relay.port, address }, plan);
  const hostKey = join(labDir, 'ssh/host_key.pub');
  const keyInfo = execFileSync('ssh-keygen', ['-lf', hostKey], { encoding: 'utf8' });
  await nightshift('hosts', ...plan.machines, '--fingerprint', keyInfo.split(' ')[1] ?? '');
  if (plan.monitor !== undefined) {
    const [host, port] = ADDRESSES[plan.monitor.on]?.split(':') ?? [];
    const name = port === undefined ? plan.monitor.on : `[${host}]:${port}`;
    appendFileSync(join(home, '.ssh/known_hosts'), `${name} ${readFileSync(hostKey, 'utf8')}`);
  }
  await nightshift('check-config', '--connect', '--hypervisor', plan.machines[0]);
  for (const witness of ownWitnesses) witnesses.add(witness);

  async function get<T>(path: string): Promise<T> {
    const response = await fetch(`http://${address}/api/v1${path}`, {
      headers: { authorization: `Bearer ${token}` },
    });
    if (!response.ok) throw new Error(`GET ${path} gave ${response.status}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  /** The newest comes first. */
  async function campaigns(): Promise<RunSummary[]> {
    return (await get<{ runs: RunSummary[] }>(`/runs?job=${CAMPAIGN}`)).runs;
  }

  async function startDaemon(): Promise<void> {
    const log = openSync(join(labDir, 'log/daemon.log'), 'a');
    daemon = spawn(PROGRAM, ['-c', config, 'daemon'], { env, cwd: home, stdio: ['ignore', log, log] });
    // fetch throws a TypeError while nothing listens.
    await waitUntil('the daemon answers', campaigns, { isExpected: (error) => error instanceof TypeError });
  }

  async function stopDaemon(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    if (daemon?.kill(signal)) await once(daemon, 'exit');
    daemon = undefined;
    note(`the daemon has ended on ${signal}`);
  }

  /** The ids of the runs that have worked on the machine, the oldest first. */
  function runsOn(machine: string): string[] {
    const files = existsSync(logs) ? readdirSync(logs).toSorted() : [];
    return files.filter((file) => file.endsWith(`~${machine}.ndjson`)).map((file) => file.slice(0, -7));
  }

  async function close(): Promise<void> {
    for (const witness of ownWitnesses) witnesses.delete(witness);
    await stopDaemon('SIGTERM');
    await relay.close();
    if (existsSync(logs)) cpSync(logs, join(labDir, 'log/nightshift'), { recursive: true });
  }

  const hypervisors = async () =>
    (await get<{ hypervisors: HypervisorStatus[] }>('/hypervisors')).hypervisors;
  const mailsTo = (address: string) => relay.mails.filter(({ to }) => to === address);
  return {
    nightshift,
    get,
    campaigns,
    startDaemon,
    stopDaemon,
    runsOn,
    mailsTo,
    close,
    show: (run: string) => get<RunRecord>(`/runs/${run}`),
    logOf: (run: string) => readLog(state, run),
    row: <Row extends Json>(table: DeclaredTable<Row>, key: string) => readRow(state, table, key),
    handback: () => readdirSync(join(state, 'handback')),
    /** What `status` lists as needing attention. */
    needs: async () => (JSON.parse(await nightshift('status', '--json')) as Status).needs,
    hypervisors,
    obstaclesOf: async (machine: string) =>
      (await hypervisors()).find(({ name }) => name === machine)?.obstacles.map(({ code }) => code),
    /** The stage of each hypervisor that is in a maintenance. */
    async stages(): Promise<Record<string, string>> {
      const { drains } = await get<{ drains: MaintenanceRecord[] }>('/drains');
      return Object.fromEntries(drains.map(({ hypervisor, stage }) => [hypervisor, stage]));
    },
    evidence: async () => (await get<RuleEvidence>('/security-updates/evidence')).updates,
    async openBreakers(): Promise<string[]> {
      const { breakers } = await get<{ breakers: { name: string; state: string }[] }>('/breakers');
      return breakers.flatMap((breaker) => (breaker.state === 'open' ? [breaker.name] : [])).toSorted();
    },
    /** The kinds of the mails to operators. A campaign outlasts several starts of the short schedule, which is left out. */
    operatorMails: (since = 0) =>
      mailsTo(OPERATORS)
        .filter(({ at }) => at > since)
        .map(kindOf)
        .filter((kind) => kind !== 'skipped'),
  };
}

/** Sets up a site for hosts of the lab on which `installDebian` has run. */
export async function setUpLabSite(plan: Pick<SitePlan, 'machines' | 'monitor' | 'edits'>): Promise<Site> {
  const edits = {
    'ssh.addresses': ADDRESSES,
    [`${OPTIONS}.hosts`]: plan.machines,
    // These hosts are fast, and their guests are harmed only when a test says so.
    [`${OPTIONS}.pollMs`]: 600,
    [`${OPTIONS}.watchSeconds`]: 0,
    ...plan.edits,
  };
  return await setUpSite({ ...plan, sshUser: 'root', hasNeutron: NETWORK_AGENTS.length > 0, edits });
}

/** The first ring of `init` has two hypervisors, which would be all of a pair. */
export const RING_OF_ONE = { [`${OPTIONS}.rings`]: [{ hypervisors: 1 }, 'all'] };

export async function killDaemon(site: Site): Promise<void> {
  await site.stopDaemon('SIGKILL');
  await site.startDaemon();
}

export function hasEnded({ state }: RunSummary): boolean {
  return isOver(state);
}

/** Waits for the end of a run, whether or not it fails. */
export async function endOf(site: Site, run: string): Promise<RunRecord> {
  const look = async () => {
    const seen = await site.show(run);
    return hasEnded(seen) && seen;
  };
  return await waitUntil(`${run} has ended`, look, { mayFail: true });
}

/** Waits for the end of a scheduled campaign that had not ended yet. */
export async function nextCampaign(site: Site, patience?: Patience): Promise<void> {
  const lastEnded = async () => (await site.campaigns()).find(hasEnded)?.id;
  const earlier = await lastEnded();
  await waitUntil('a campaign has ended', async () => (await lastEnded()) !== earlier, patience);
}

/** Waits for the end of the campaign that has last worked on the machine. */
export async function campaignOn(site: Site, machine: string): Promise<RunRecord> {
  return await endOf(site, campaignsOn(site, [machine]).at(-1) ?? '');
}

/** The ids of the campaigns that have worked on these machines. */
export function campaignsOn(site: Site, machines: readonly string[]): string[] {
  const ids = machines.flatMap((machine) =>
    site.runsOn(machine).map((run) => run.replace(`~${machine}`, '')),
  );
  return [...new Set(ids)].filter((id) => id.startsWith(CAMPAIGN)).toSorted();
}

/** Waits until operators have the report of each campaign that has worked on these machines. */
export async function waitForReports(site: Site, machines: readonly string[]): Promise<void> {
  const isReported = (campaign: string) =>
    ofKind('report', site.mailsTo(OPERATORS)).some(({ messageId }) => messageId?.includes(campaign));
  await waitUntil('the reports have arrived', () => campaignsOn(site, machines).every(isReported));
}

export function lastRunOn(site: Site, machine: string): string {
  return site.runsOn(machine).at(-1) ?? '';
}

/** When a step of the latest run on the machine has begun or ended. NaN if it has not. */
export function timeOf(
  site: Site,
  machine: string,
  step: 'reboot' | 'prove',
  event: 'begins' | 'done',
): number {
  const lines = site.logOf(lastRunOn(site, machine));
  return Date.parse(
    lines.find((line) => line.step === `${step} ${machine}` && line.message === event)?.time ?? '',
  );
}

/** From the moment at which one machine had passed its checks until the work on the other began. */
export async function delayBetween(site: Site, first: string, second: string): Promise<number> {
  const { createdAt } = await site.show(lastRunOn(site, second));
  return Date.parse(createdAt) - timeOf(site, first, 'prove', 'done');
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
function editConfig(
  file: string,
  { relayPort, address }: { relayPort: number; address: string },
  plan: SitePlan,
): void {
  const document = parseDocument(readFileSync(file, 'utf8'));
  const { open, startBy, backBy } = openAround(new Date());
  const edits = {
    dryRun: false,
    operators: { mail: [OPERATORS] },
    mail: { smtp: `smtp://127.0.0.1:${relayPort}`, from: 'nightshift@example.org' },
    'windows.nightly': { open, startBy, backBy },
    [`jobs.${CAMPAIGN}.armed`]: true,
    [`jobs.${CAMPAIGN}.schedule`]: '* * * * *',
    [`${OPTIONS}.ringDays`]: RING_DAYS,
    // From the guide to servers that cannot move.
    site: { name: 'Example Cloud', contact: 'support@example.org' },
    'http.listen': address,
    'http.publicUrl': `http://${address}`,
    [`${OPTIONS}.owners`]: { ask: true, otherwise: 'restart', noticeHours: NOTICE_HOURS },
    ...(plan.monitor && { [`${OPTIONS}.monitor`]: plan.monitor }),
    ...plan.edits,
  };
  for (const [path, value] of Object.entries(edits))
    if (value !== undefined) document.setIn(path.split('.'), value);
  writeFileSync(file, String(document));
  note(String(document));
}
