/** The configuration of the demo: what `nightshift init` writes, with every job uncommented and armed. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { formatStarterConfig } from '../../modules/hypervisors/setup/starter.ts';
import type { Simulator } from '../cloud/simulator.ts';
import { ROOT, type SiteJobs } from './extra-jobs.ts';
import { type Folder, stateDir } from './folder.ts';

/** The bearer token of the demo's API. */
export const TOKEN = 'demo';
export const MAIL_FOLDER = 'mail';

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
  readonly mail: { readonly from: string };
  readonly jobs: Record<string, { readonly schedule: string; readonly options?: object }>;
}

const COMMENTED_SETTING = /^( *)#(?=\w| {2}\w)/gm;

const NOTE = 'Overwritten by the demo at every start';

/** Contents of the files that must be in the folder before the installation is opened, by name. */
export function siteFiles(folder: Folder, site: SiteOptions): Readonly<Record<string, string>> {
  const settings = stringify(demoConfig(folder, site), { aliasDuplicateObjects: false });
  return {
    'nightshift.yaml': `# ${NOTE}. The settings of nightshift init, armed, and for every day of the week.\n${settings}`,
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

function demoConfig(folder: Folder, site: SiteOptions): object {
  const { simulator, zone, apiPort, pakitiUrl, announcements, siteJobs } = site;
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
  return {
    ...first,
    dryRun: false,
    http: { ...first.http, listen: `127.0.0.1:${apiPort}`, publicUrl: `http://127.0.0.1:${apiPort}` },
    ssh: { ...first.ssh, addresses },
    mail: { folder: folder.at(MAIL_FOLDER), from: first.mail.from },
    heartbeat: { file: folder.at('heartbeat') },
    feeds: { pakiti: { pakiti: { url: pakitiUrl } } },
    announcements,
    jobsDir: siteJobs.folder,
    jobs: {
      ...armJobs(first.jobs),
      ...Object.fromEntries(['drain-hypervisor', ...siteJobs.names].map((name) => [name, { armed: true }])),
      ...Object.fromEntries(siteJobs.hidden.map((name) => [name, { hidden: true }])),
    },
  };
}

/** The jobs run on every day, because the demo may be started on any. */
function armJobs(jobs: FirstConfig['jobs']): object {
  // The cloud has GPU servers, has no host that could ping servers, and does not hold the daemon.
  const forThisCloud = { owners: { ask: true, otherwise: 'restart' }, monitor: undefined, self: [] };
  return Object.fromEntries(
    Object.entries(jobs).map(([name, job]) => {
      const options = name === CAMPAIGN_JOB ? { ...job.options, ...forThisCloud } : job.options;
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
