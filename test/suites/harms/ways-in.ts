/** The ways in which an update reaches a machine or a guest while nobody is watching. Each starts from the settings of `init`. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import type { Agenda } from '../promises/agenda.ts';
import { CONTROLLERS } from '../promises/site/layout.ts';
import { addController } from '../promises/site/new-machines.ts';
import { CAMPAIGN, suggestedJobs } from '../promises/site/settings.ts';
import type { Site } from '../promises/site/site.ts';
import { START } from '../promises/site/start.ts';
import { isPatched } from './small-site.ts';

export interface WayIn {
  /** The second kind of host. Servers with GPUs are restarted in place. */
  readonly kind: 'zen' | 'gpu';
  readonly days: number;
  prepare(site: Site, agenda: Agenda): void;
}

/** More than a ring takes. */
const SINGLES_A_NIGHT = 4;
const MOST_DAYS = 9;
const NIGHTLY = { armed: true, window: 'nightly' };

export const WAYS_IN = {
  'a campaign': { kind: 'zen', days: 4, prepare() {} },
  'a parallel campaign': {
    kind: 'zen',
    days: 4,
    prepare({ options }) {
      options.parallel = { hypervisors: 4, servers: 2, perZone: 4 };
    },
  },
  'hosts that have waited': {
    kind: 'gpu',
    days: 6,
    prepare(site) {
      workEveryNight(site);
      Object.assign(site.options, { owners: { ask: true }, waitPollSeconds: 3600 });
    },
  },
  'announced restarts': { kind: 'gpu', days: 6, prepare: workEveryNight },
  'a scheduled single reboot': {
    kind: 'zen',
    days: 4,
    prepare(site, agenda) {
      const { jobs } = withoutCampaigns(site);
      // A dry run shows the operators which hosts are due.
      agenda.add({ at: START, take: () => site.ask('POST', `/jobs/${CAMPAIGN}/runs`) });
      let names: string[] = [];
      for (let day = 0; day < MOST_DAYS; day += 1)
        for (let turn = 0; turn < SINGLES_A_NIGHT; turn += 1) {
          const at = START + day * DAY_MS + (10 + turn) * HOUR_MS;
          const schedule = `15 ${new Date(at).getUTCHours()} ${new Date(at).getUTCDate()} 1 *`;
          async function take(): Promise<void> {
            if (turn === 0) names = listWaiting(site);
            if (names[turn] === undefined) return;
            const options = { hypervisor: names[turn], ...updateOptions(site) };
            jobs['reboot-hypervisor'] = { ...NIGHTLY, schedule, options };
            await site.reload();
          }
          agenda.add({ at, take });
        }
    },
  },
  'the YAML step': {
    kind: 'zen',
    days: 4,
    prepare(site, agenda) {
      const settings = withoutCampaigns(site);
      function take(): Promise<void> {
        const jobsDir = site.folder.at('jobs');
        const targets = { from: 'hypervisors', maxFailed: '100%' };
        const job = { summary: 'Reboot all hosts', targets, steps: [{ reboot: updateOptions(site) }] };
        mkdirSync(jobsDir);
        writeFileSync(`${jobsDir}/all.yaml`, JSON.stringify(job));
        settings.jobsDir = jobsDir;
        settings.jobs.all = { ...NIGHTLY, schedule: '30 22 * * *' };
        return site.reload();
      }
      agenda.add({ at: START, take });
    },
  },
  controllers: {
    kind: 'zen',
    // The first one goes on Thursday night, and the others follow.
    days: 5,
    prepare(site) {
      site.controllers.push(...CONTROLLERS.map((name) => addController(site, name)));
      const clusters = { proxy: { units: ['haproxy'], members: CONTROLLERS } };
      site.settings.jobs['roll-services'] = {
        ...NIGHTLY,
        schedule: '0 2 * * fri',
        options: { clusters, install: 'all' },
      };
    },
  },
  defragmentation: {
    kind: 'zen',
    days: 4,
    prepare({ settings }) {
      const name = 'defragment-hypervisors';
      settings.jobs[name] = {
        ...suggestedJobs()[name],
        armed: true,
        options: { wanted: 'max', iterations: 100 },
      };
    },
  },
} satisfies Record<string, WayIn>;

/** Notices take some days, and a weekend would only make the story longer. */
export function workEveryNight({ settings }: Site): void {
  settings.jobs[CAMPAIGN].schedule = '30 22 * * *';
}

/** Other jobs install their updates as the campaign would. */
function updateOptions({ options }: Site): Site['options'] {
  const { update, updateProbe, before, snapshot, snapshotProbe } = options;
  return { install: update ? undefined : 'all', update, updateProbe, before, snapshot, snapshotProbe };
}

function listWaiting(site: Site): string[] {
  return site.hosts().flatMap(({ name, disabled }) => (disabled || isPatched(site, name) ? [] : name));
}

function withoutCampaigns({ settings }: Site): Site['settings'] {
  Object.assign(settings.jobs[CAMPAIGN], { schedule: undefined });
  return settings;
}
