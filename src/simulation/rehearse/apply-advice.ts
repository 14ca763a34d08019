/** Changes a rehearsed site as an operator would who follows the advice of a forecast. */
import type { SiteWindow } from '../../common/time/window.ts';
import type { JobSchedule } from '../../core/context.ts';
import { scheduledStarts } from '../../core/installation/scheduled-starts.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import type { AdvisedSettings } from '../../modules/hypervisors/tables/forecasts.ts';
import {
  campaignOptionsOf,
  type Options,
  type RehearsedSite,
  scheduleOf,
  withCampaignOptions,
} from './site.ts';

export function applyAdvice(currentSite: RehearsedSite, advice: AdvisedSettings): RehearsedSite {
  const site = withCampaignOptions(currentSite, listAdvisedOptions(currentSite, advice));
  const { schedule } = selectKeys(advice, `jobs.${CAMPAIGN_JOB}`);
  const cron = typeof schedule === 'string' ? schedule : scheduleOf(site, CAMPAIGN_JOB)!.cron;
  const changeWindow = (window: SiteWindow | undefined) =>
    window && { ...window, times: { ...window.times, ...selectKeys(advice, `windows.${window.name}`) } };
  const changeSchedule = (job: string): JobSchedule => {
    const original = site.clientsOf(job).scheduleOf!(job);
    const starts = job === CAMPAIGN_JOB ? scheduledStarts(job, cron, site.timezone) : {};
    return { ...original, ...starts, window: changeWindow(original.window) };
  };
  return {
    ...site,
    concurrency: Number(advice['engine.concurrency'] ?? site.concurrency),
    schedules: site.schedules.map((cronJob) =>
      cronJob.job === CAMPAIGN_JOB ? { ...cronJob, cron } : cronJob,
    ),
    clientsOf: (job) => {
      const clients = site.clientsOf(job);
      return { ...clients, window: changeWindow(clients.window), scheduleOf: changeSchedule };
    },
  };
}

/** Returns the options of the campaign that the advice changes, each with its complete new value. */
export function listAdvisedOptions(site: RehearsedSite, advice: AdvisedSettings): Options {
  const options = selectKeys(advice, `jobs.${CAMPAIGN_JOB}.options`);
  const parallel = selectKeys(advice, `jobs.${CAMPAIGN_JOB}.options.parallel`);
  if (Object.keys(parallel).length === 0) return options;
  return { ...options, parallel: { ...(campaignOptionsOf(site).parallel as Options), ...parallel } };
}

/** Returns the advised keys that lie directly in this section of the configuration. */
function selectKeys(advice: AdvisedSettings, section: string): Options {
  const entries = Object.entries(advice).filter(([path]) => path.slice(0, path.lastIndexOf('.')) === section);
  return Object.fromEntries(entries.map(([path, value]) => [path.slice(section.length + 1), value]));
}
