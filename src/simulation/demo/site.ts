/** The two configurations of the demo, both made from what `nightshift init` writes: its own, and one to practise with. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { formatStarterConfig } from '../../modules/hypervisors/setup/starter.ts';
import type { Simulator } from '../cloud/simulator.ts';
import { ROOT, type SiteJobs } from './extra-jobs.ts';
import { type Folder, practiceStateDir, stateDir } from './folder.ts';
import { usualPort } from './ports.ts';

/** The bearer token of the demo's API. */
export const TOKEN = 'demo';
export const MAIL_FOLDER = 'mail';
export const PRACTICE_FILE = 'practice.yaml';

interface SiteOptions {
  readonly simulator: Pick<Simulator, 'env' | 'ssh'>;
  readonly zone: string;
  readonly apiPort: number;
  readonly pakitiUrl: string;
  /** The section `announcements`. */
  readonly announcements: object;
  readonly siteJobs: SiteJobs;
}

/** The keys of the first configuration that the demo adds to. */
interface FirstConfig {
  readonly http: object;
  readonly ssh: object;
  readonly mail: { readonly from: string; readonly folder?: string };
  readonly jobs: Record<string, { readonly schedule: string; readonly options?: object }>;
}

const COMMENTED_SETTING = /^( *)#(?=\w| {2}\w)/gm;

const NOTE = 'Overwritten by the demo at every start';

/** Contents of the files that must be in the folder before the installation is opened, by name. */
export function siteFiles(folder: Folder, site: SiteOptions): Readonly<Record<string, string>> {
  const first = firstConfig(folder, site);
  const format = (config: object): string => stringify(config, { aliasDuplicateObjects: false });
  return {
    'nightshift.yaml': `# ${NOTE}. The settings of nightshift init, armed, and for every day of the week.\n${format(demoConfig(first, folder, site))}`,
    [PRACTICE_FILE]: `# ${NOTE}. Follow docs/getting-started.md with it, from step 3.\n${format(practiceConfig(first, folder))}`,
    ...accessFiles(site.simulator),
  };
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
  const { user, addresses } = simulator.ssh;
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
  // The cloud has no host that could ping servers, and does not hold the daemon.
  const options = { ...campaign.options, monitor: undefined, self: [] };
  return {
    ...first,
    ssh: { ...first.ssh, addresses },
    mail: { folder: folder.at(MAIL_FOLDER), from: first.mail.from },
    feeds: { pakiti: { pakiti: { url: pakitiUrl } } },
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

/** A second installation on the same cloud, in which nothing is armed or scheduled yet. */
function practiceConfig(first: FirstConfig, folder: Folder): object {
  const jobs = Object.entries(first.jobs).map(([name, job]) => [name, { ...job, schedule: undefined }]);
  return {
    ...first,
    stateDir: practiceStateDir(folder),
    http: { ...first.http, listen: `127.0.0.1:${usualPort('practice', folder)}` },
    jobs: Object.fromEntries(jobs),
  };
}

/** The jobs run on every day, because the demo may be started on any. */
function armJobs(jobs: FirstConfig['jobs']): object {
  const forGpuServers = { owners: { ask: true, otherwise: 'restart' } };
  return Object.fromEntries(
    Object.entries(jobs).map(([name, job]) => {
      const options = name === CAMPAIGN_JOB ? { ...job.options, ...forGpuServers } : job.options;
      return [name, { ...job, armed: true, schedule: job.schedule.replace(/\S+$/, '*'), options }];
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
