/** The configuration of a site: what `init` writes, after the steps of the tutorial, with the site's own choices. */
import { createHash } from 'node:crypto';
import { parse } from 'yaml';
import { formatStarterConfig } from '../../../../src/modules/hypervisors/setup/starter.ts';
import { type Choices, CONTROLLERS, type Layout } from './layout.ts';
import { OWN_COMMAND } from './own-command.ts';

export const OPERATORS = 'operators@site.example';
export const PUBLIC_URL = 'https://nightshift.site.example';
export const TOKEN = 'token-of-the-simulated-site';
export const CAMPAIGN = 'reboot-hypervisors';
const ROLL = 'roll-services';

export interface JobSettings {
  armed: boolean;
  window: string;
  schedule: string;
  options: {
    limit?: number;
    allow?: { locked?: boolean; stop?: boolean };
    owners?: false | { ask?: boolean; otherwise?: string; noticeHours?: number };
    projects?: Record<string, string>;
    rings?: readonly unknown[];
    self?: string;
    [option: string]: unknown;
  };
}

/** The keys that events and the checker use. */
export interface Settings {
  windows: { nightly: { open: string; startBy: string; backBy: string; except?: string[] } };
  jobs: { 'reboot-hypervisors': JobSettings; [job: string]: Partial<JobSettings> };
  fixes?: Record<string, { by: string; fixedIn: object }>;
  [key: string]: unknown;
}

interface Place {
  readonly stateDir: string;
  readonly relayPort: number;
  /** The server on which Nightshift runs, if it runs in the cloud. */
  readonly ownServer: string;
  /** The first snapshot, if the site uses snapshots. */
  readonly snapshot: string;
}

const OTHER_JOBS = ['defragment-hypervisors', 'patch-compliance', 'watch-announcements'];

function starterFor(stateDir: string): string {
  return formatStarterConfig({
    reference: 'nightshift.example.yaml',
    timezone: 'UTC',
    stateDir,
    cloud: undefined,
    ssh: { user: 'root', agent: '/nonexistent/agent' },
    tokenHash: createHash('sha256').update(TOKEN).digest('hex'),
  });
}

/** The other three jobs, from the lines that `init` writes for operators to uncomment. */
export function suggestedJobs(): Record<string, Partial<JobSettings>> {
  const starter = OTHER_JOBS.reduce((text, job) => text.replace(`#${job}:`, `${job}:`), starterFor('state'));
  const { jobs } = parse(starter) as Settings;
  return Object.fromEntries(OTHER_JOBS.map((job) => [job, jobs[job]!]));
}

export function settingsOf({ choices }: Layout, place: Place): Settings {
  const { stateDir, relayPort } = place;
  // The simulated hosts need no login.
  const { ssh: _, ...settings } = parse(starterFor(stateDir)) as Settings & { http: object };
  Object.assign(settings, {
    dryRun: false,
    operators: { mail: [OPERATORS] },
    mail: { smtp: `smtp://127.0.0.1:${relayPort}`, from: 'nightshift@site.example' },
    http: { ...settings.http, listen: '127.0.0.1:0', publicUrl: PUBLIC_URL },
  });
  const campaign = Object.assign(settings.jobs[CAMPAIGN], { armed: true, schedule: '30 22 * * mon-thu' });
  campaign.options.owners = { ask: true, otherwise: 'restart' };
  if (choices !== undefined) applyChoices(settings, choices, place);
  return settings;
}

/** The options of a campaign that selects this snapshot. */
export function selectSnapshot(snapshot: string): JobSettings['options'] {
  const before = [{ on: '{{ machine }}', run: ['sudo', '-n', 'select-snapshot', '{{ snapshot }}'] }];
  return { snapshot, snapshotProbe: 'cat /etc/snapshot', before };
}

function applyChoices(settings: Settings, choices: Choices, { ownServer, snapshot }: Place): void {
  const campaign = settings.jobs[CAMPAIGN];
  const { options } = campaign;
  if (choices.lacksRule) settings.patchWithin = undefined;
  if (choices.runsDaily) campaign.schedule = '30 22 * * *';
  options.limit = choices.limit;
  options.install = choices.install;
  options.allow = { locked: choices.movesLockedServers, stop: choices.hasStopPolicies };
  options.rings = choices.hasRings ? (choices.rings ?? [{ hypervisors: 2 }, 'all']) : [];
  if (choices.owners === 'not mailed') options.owners = false;
  if (choices.owners === 'asked') options.owners = { ask: true };
  const { drainsAtOnce = 2 } = choices;
  if (choices.drainsInParallel)
    options.parallel = { hypervisors: drainsAtOnce, servers: 2, perZone: drainsAtOnce };
  if (choices.runsInTheCloud) options.self = ownServer;
  if (choices.usesSnapshots) Object.assign(options, selectSnapshot(snapshot));
  if (choices.hasOwnCommand) Object.assign(options, OWN_COMMAND);
  if (choices.hasControllers) {
    const clusters = { proxy: { units: ['haproxy'], members: CONTROLLERS } };
    const schedule = choices.runsDaily ? '0 2 * * *' : '0 2 * * tue-fri';
    settings.jobs[ROLL] = { ...campaign, schedule, options: { clusters, install: choices.install } };
  }
  if (choices.defragments) {
    const schedule = campaign.schedule.replace('30', '0');
    settings.jobs['defragment-hypervisors'] = { ...campaign, schedule, options: { iterations: 100 } };
  }
}
