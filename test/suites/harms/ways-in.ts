/** The ways in which an update reaches a machine or a guest while nobody is watching. Each starts from the settings of `init`. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import type { Agenda } from '../promises/agenda.ts';
import { CONTROLLERS } from '../promises/site/layout.ts';
import { addController } from '../promises/site/new-machines.ts';
import { CAMPAIGN, suggestedJobs } from '../promises/site/settings.ts';
import type { Site } from '../promises/site/site.ts';
import { START } from '../promises/site/start.ts';

export interface WayIn {
  /** The second kind of host. Servers with GPUs are restarted in place. */
  readonly kind: 'zen' | 'gpu';
  /** Without rings, only these hosts are rebooted. */
  readonly only?: readonly string[];
  readonly days: number;
  prepare(site: Site, agenda: Agenda): void;
}

/** By day, from Monday. The pause lets the update be tried, as a careful site would. */
const BY_HAND = [['intel1', 'intel2', 'zen1', 'zen2'], [], ['zen3', 'zen4'], ['zen5']];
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
    only: BY_HAND.flat(),
    days: 4,
    prepare(site, agenda) {
      const { jobs } = withoutCampaigns(site);
      for (const [day, names] of BY_HAND.entries())
        for (const [turn, hypervisor] of names.entries()) {
          const at = START + day * DAY_MS + (10 + turn) * HOUR_MS;
          const schedule = `15 ${new Date(at).getUTCHours()} ${new Date(at).getUTCDate()} 1 *`;
          const job = { ...NIGHTLY, schedule, options: { hypervisor, install: 'all' } };
          agenda.add({
            at,
            take() {
              jobs['reboot-hypervisor'] = job;
              return site.reload();
            },
          });
        }
    },
  },
  'the YAML step': {
    kind: 'zen',
    only: BY_HAND.flat(),
    days: 4,
    prepare(site) {
      const settings = Object.assign(withoutCampaigns(site), { jobsDir: site.folder.at('jobs') });
      mkdirSync(settings.jobsDir);
      for (const [day, name] of BY_HAND.entries()) {
        if (name.length === 0) continue;
        const targets = { from: 'hypervisors', where: { name }, maxFailed: '100%' };
        const job = { summary: 'Reboot a rack', targets, steps: [{ reboot: { install: 'all' } }] };
        writeFileSync(`${settings.jobsDir}/rack${day}.yaml`, JSON.stringify(job));
        settings.jobs[`rack${day}`] = { ...NIGHTLY, schedule: `30 22 * * ${day + 1}` };
      }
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

function withoutCampaigns({ settings }: Site): Site['settings'] {
  Object.assign(settings.jobs[CAMPAIGN], { schedule: undefined });
  return settings;
}
