/** Tells whether a conclusion was reached with the site's present settings, or with others. */

import type { Armed } from '../../../common/dry-run.ts';
import { fingerprint } from '../../../common/fingerprint.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Clients } from '../../../core/context.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { type CampaignContext, campaignSettings } from './campaign-options.ts';
import { needSettings } from './need-options.ts';
import { configuredRules, readSiteRules } from './site-rules.ts';

export type SiteSource = Pick<Clients, 'zone' | 'fixes' | 'patchWithin' | 'optionsOf' | 'scheduleOf'>;

/**
 * Hashes of the settings on which the campaign's plan, its forecast and the forecast of `roll-services` depend. Each is
 * stored with its hash, so that a reader can tell when the configuration has changed since.
 */
export interface Fingerprints {
  readonly plan: string;
  readonly forecast: string;
  readonly controllerJob: string;
}

/** What a run concludes: whether each host needs a reboot, what is in its way, and when it will be done. */
type Conclusion = 'need' | 'plan' | 'forecast';

/** These options change none of the conclusions. */
const WITHOUT_EFFECT = new Set(['by', 'keepDays', 'listAllDomains', 'pollMs', 'waitPollSeconds']);
const FORECAST_OPTIONS = Object.keys(campaignSettings).filter((name) => !WITHOUT_EFFECT.has(name));

/** The options of the campaign on which each conclusion depends. */
const RELEVANT_OPTIONS: Readonly<Record<Conclusion, readonly string[]>> = {
  need: [...Object.keys(needSettings), 'reinstall', 'reboot', 'listDomains', 'holdOff', 'gate'],
  plan: FORECAST_OPTIONS.filter((name) => name !== 'limit' && name !== 'hosts'),
  forecast: FORECAST_OPTIONS,
};

const ARMED_EVERYWHERE: Armed = true;

/** A job that is not armed at all counts as armed everywhere. It shows what it would do, and arming it outdates nothing. */
export function armedAsInDryRun(armed: Armed = false): Armed {
  return armed === false ? ARMED_EVERYWHERE : armed;
}

/** Only the options that the site has written count, so that a release with further options outdates nothing. */
export function takeFingerprints(source: SiteSource): Fingerprints {
  const configured = configuredRules(source);
  const deadlines = JSON.stringify([source.fixes ?? {}, source.patchWithin]);
  return {
    plan: fingerprint(serializeOptions(configured, 'plan')),
    forecast: fingerprint(
      serializeOptions(configured, 'forecast') + serializeSchedule(source, CAMPAIGN_JOB) + deadlines,
    ),
    controllerJob: fingerprint(serializeSchedule(source, ROLL_SERVICES_JOB)),
  };
}

function serializeSchedule({ scheduleOf }: SiteSource, job: string): string {
  const schedule = scheduleOf?.(job);
  // Like arming, the end of the dry runs outdates nothing.
  return JSON.stringify({ ...schedule, armed: armedAsInDryRun(schedule?.armed), isDryRun: undefined });
}

function serializeOptions(options: object, conclusion: Conclusion): string {
  const relevant = Object.entries(options).filter(
    ([name, value]) => value !== undefined && RELEVANT_OPTIONS[conclusion].includes(name),
  );
  return JSON.stringify(relevant.toSorted(([a], [b]) => compareText(a, b)));
}

/** Whether a run's options differ from the site's, so that its conclusion belongs only in its own report. */
export function overridesSiteOptions(source: SiteSource, options: object, conclusion: Conclusion): boolean {
  if (source.optionsOf === undefined) return false;
  const site = readSiteRules(source);
  // Only a campaign has the option `reinstall`, so another job does not override it by lacking it.
  const withDefaults = { ...readSiteRules({}), reinstall: site.reinstall, ...options };
  return serializeOptions(withDefaults, conclusion) !== serializeOptions(site, conclusion);
}

export function isDeadlineConfigured(ctx: CampaignContext): boolean {
  return ctx.trigger.kind === 'cron' || readSiteRules(ctx).by === ctx.options.by;
}

/** Whether a dry run is only trying out this deadline, so that what it concludes belongs in its own report alone. */
export function isTryingDeadline(ctx: CampaignContext, deadline: EpochMs | undefined): boolean {
  return !ctx.acting && deadline !== undefined && !isDeadlineConfigured(ctx);
}
