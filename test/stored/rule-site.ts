/** The simulated cloud of stored samples under the standing rule, with a nightly campaign that may restart servers. */
import { CAMPAIGN_JOB } from '../../src/modules/hypervisors/names/jobs.ts';
import { type CloudSite, openCloudSite } from './cloud-site.ts';
import type { Site } from './installation.ts';

const CRON = '30 22 * * mon-fri';
/** hv06 can be drained. hv12 has servers with a GPU, which cannot leave. */
export const OPTIONS = {
  hosts: ['hv06', 'hv12'],
  install: 'needed',
  owners: { ask: true, otherwise: 'restart' },
};
export const RULE_SCHEDULES: Site['schedules'] = [
  {
    job: CAMPAIGN_JOB,
    cron: CRON,
    options: OPTIONS,
    zone: 'UTC',
    catchUp: 'none',
    overlap: 'skip',
    acting: true,
  },
];

export type RuleSite = Site & Pick<CloudSite, 'keep' | 'close'> & { readonly cloud: CloudSite };

/** A new site, or the one that `kept` describes. */
export async function openRuleSite(kept?: string): Promise<RuleSite> {
  const cloud = await openCloudSite(kept);
  return {
    cloud,
    world: cloud.world,
    schedules: RULE_SCHEDULES,
    clients: (job, hold) => ({
      ...cloud.clients(job, hold),
      armed: true,
      patchWithin: '7d',
      optionsOf: (name) => (name === CAMPAIGN_JOB ? OPTIONS : {}),
    }),
    deliver() {},
    keep: () => cloud.keep(),
    close: () => cloud.close(),
  };
}
