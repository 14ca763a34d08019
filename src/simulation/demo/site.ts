/** The settings that the demo proposes, made from what `nightshift init` writes, and the files that they name. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { EpochMs } from '../../common/time/instant.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { formatStarterConfig } from '../../modules/hypervisors/setup/starter.ts';
import type { Simulator } from '../cloud/simulator.ts';
import { ROOT, type SiteJobs } from './extra-jobs.ts';
import { type Folder, MAIL_FOLDER, type OwnInput, stateDir } from './folder.ts';

/** The bearer token of the demo's API. */
export const TOKEN = 'demo';
export const COMPLIANCE_JOB = 'patch-compliance';
export const DEFRAGMENT_JOB = 'defragment-hypervisors';
export const INVENTORY_FILE = 'hosts.yaml';
export const KEV_FILE = 'made-up-kev.json';
/** The name of the feed that reads the visitor's patch list. */
const OWN_FEED = 'your-list';

interface SiteOptions {
  readonly simulator: Pick<Simulator, 'env' | 'ssh'>;
  readonly zone: string;
  readonly apiPort: number;
  readonly pakitiUrl: string;
  /** The section `announcements`. */
  readonly announcements: object;
  readonly siteJobs: SiteJobs;
  readonly input: OwnInput | undefined;
}

/** The keys of the first configuration that the demo adds to. */
interface FirstConfig {
  readonly http: object;
  readonly ssh: object;
  readonly feeds: object;
  readonly mail: { readonly from: string; readonly folder?: string };
  readonly jobs: Record<string, { readonly schedule?: string; readonly options?: object }>;
}

const COMMENTED_SETTING = /^( *)#(?=\w| {2}\w)/gm;

const NOTE = 'Overwritten by the demo at every start';

export function proposeSettings(folder: Folder, site: SiteOptions): object {
  return demoConfig(adaptToInput(firstConfig(folder, site), site), folder, site);
}

/** All simulated machines, with the hypervisors in a group of that name. */
export function formatInventory({ ssh }: Simulator, siteJobs: SiteJobs): string {
  const hosts = Object.entries(ssh.addresses).map(([name, endpoint]) => {
    const [address, port] = endpoint.split(':');
    const { groups = ['hypervisors'], tags, vars } = siteJobs.hosts.find((host) => host.name === name) ?? {};
    return [name, { address, port: Number(port), jump: 'none', groups, tags, vars }];
  });
  return `# ${NOTE}.\n${stringify({ hosts: Object.fromEntries(hosts) })}`;
}

/** Stands in for CISA's catalog, because the demo works without a network. A catalog needs an entry, so it has a CVE that does not exist. */
export function formatKevCatalog(releasedAt: EpochMs): string {
  const vulnerabilities = [{ cveID: 'CVE-2026-0000' }];
  return `${JSON.stringify({ title: NOTE, dateReleased: new Date(releasedAt), count: 1, vulnerabilities })}\n`;
}

/** The credentials for the simulated cloud, which is called `demo`, and for its hosts. */
export function accessFiles({ env, ssh }: SiteOptions['simulator']): Readonly<Record<string, string>> {
  return {
    'clouds.yaml': `# ${NOTE}.\n${stringify({ clouds: { demo: cloudEntry(env) } })}`,
    'ssh-key': ssh.key,
    'known-hosts': ssh.knownHosts,
  };
}

/** The first configuration with every line uncommented, and connected to the simulated world. */
function firstConfig(folder: Folder, site: SiteOptions): FirstConfig & Record<string, unknown> {
  const { simulator, zone, pakitiUrl, announcements } = site;
  const { user } = simulator.ssh;
  const text = formatStarterConfig({
    reference: join(ROOT, 'config/nightshift.example.yaml'),
    timezone: zone,
    stateDir: stateDir(folder),
    cloud: { cloud: 'demo', file: folder.at('clouds.yaml') },
    ssh: { user, key: `file:${folder.at('ssh-key')}`, knownHosts: folder.at('known-hosts') },
    tokenHash: createHash('sha256').update(TOKEN).digest('hex'),
  });
  const first = parse(text.replaceAll(COMMENTED_SETTING, '$1')) as FirstConfig;
  const campaign = first.jobs[CAMPAIGN_JOB]!;
  // The demo has two nights, so it leaves out the wave.
  const rings = [{ hypervisors: 2 }, { perKind: 2 }, 'all'];
  // The cloud has no host that could ping servers, and does not hold the daemon.
  const options = { ...campaign.options, rings, monitor: undefined, self: [] };
  return {
    ...first,
    inventories: { demo: { file: folder.at(INVENTORY_FILE) } },
    mail: { folder: folder.at(MAIL_FOLDER), from: first.mail.from },
    feeds: { pakiti: { pakiti: { url: pakitiUrl } } },
    vulnerabilities: { kev: folder.at(KEV_FILE) },
    announcements,
    jobs: { ...first.jobs, [CAMPAIGN_JOB]: { ...campaign, options } },
  };
}

function demoConfig(first: FirstConfig, folder: Folder, { apiPort, siteJobs }: SiteOptions): object {
  return {
    ...first,
    dryRun: false,
    http: { ...first.http, listen: `127.0.0.1:${apiPort}`, publicUrl: `http://127.0.0.1:${apiPort}` },
    heartbeat: { file: folder.at('heartbeat') },
    jobsDir: siteJobs.folder,
    jobs: {
      ...armJobs(first.jobs),
      ...Object.fromEntries(['drain-hypervisor', ...siteJobs.names].map((name) => [name, { armed: true }])),
      ...Object.fromEntries(siteJobs.hidden.map((name) => [name, { hidden: true }])),
    },
  };
}

/** With a file of the visitor, only the jobs that work on it have a schedule. */
function adaptToInput(first: FirstConfig, { input, simulator }: SiteOptions): FirstConfig {
  if (input === undefined) return first;
  // The file has real names and addresses. A simulated jump host forwards nothing, so no job can log in to them.
  const ssh = { ...first.ssh, jump: Object.values(simulator.ssh.addresses)[0] };
  const withJobs = (changes: Readonly<Record<string, object>>): FirstConfig => {
    const jobs = Object.entries(first.jobs).map(([name, job]) => [
      name,
      name in changes
        ? { ...job, options: { ...job.options, ...changes[name] } }
        : { ...job, schedule: undefined },
    ]);
    return { ...first, ssh, jobs: Object.fromEntries(jobs) };
  };
  if (input.kind === 'jobs') return withJobs({});
  if (input.kind === 'fleet') return withJobs({ [DEFRAGMENT_JOB]: {}, [CAMPAIGN_JOB]: { rings: [] } });
  const policy = {
    preset: 'recommended',
    // The visitor has only one scan, and wants to see its notices.
    waitForAutoUpdates: '0d',
    digest: { days: ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] },
  };
  return {
    ...withJobs({ [COMPLIANCE_JOB]: { feed: OWN_FEED, policy } }),
    feeds: { ...first.feeds, [OWN_FEED]: input.feed },
  };
}

/** The jobs run on every day, because the demo may be started on any. */
function armJobs(jobs: FirstConfig['jobs']): object {
  const forGpuServers = { owners: { ask: true, otherwise: 'restart' } };
  return Object.fromEntries(
    Object.entries(jobs).map(([name, job]) => {
      const options = name === CAMPAIGN_JOB ? { ...job.options, ...forGpuServers } : job.options;
      return [name, { ...job, armed: true, schedule: job.schedule?.replace(/\S+$/, '*'), options }];
    }),
  );
}

/** Converts OS_* environment variables to an entry of clouds.yaml. */
function cloudEntry(env: Simulator['env']): object {
  return {
    auth: {
      auth_url: env['OS_AUTH_URL'],
      username: env['OS_USERNAME'],
      password: env['OS_PASSWORD'],
      project_name: env['OS_PROJECT_NAME'],
      user_domain_id: env['OS_USER_DOMAIN_ID'],
      project_domain_id: env['OS_PROJECT_DOMAIN_ID'],
    },
    region_name: env['OS_REGION_NAME'],
  };
}
