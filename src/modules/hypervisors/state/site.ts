/** The part of the present configuration against which observations are judged. */
import { z } from 'zod';
import type { Armed } from '../../../common/dry-run.ts';
import { fingerprint } from '../../../common/fingerprint.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { durationMs } from '../../../common/time/duration.ts';
import { jobSchema } from '../../../core/config/schemas/jobs.ts';
import { WindowSchema } from '../../../core/config/schemas/windows.ts';
import type { Clients, JobSchedule } from '../../../core/context.ts';
import { jobSchedule } from '../../../core/installation/scheduled-starts.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { campaignSettings } from '../options/campaign-options.ts';
import { needSettings } from '../options/need-options.ts';
import { PatchWithinSchema } from '../options/patch-within.ts';
import { type RequiredFixes, RequiredFixesSchema } from '../options/required-fixes.ts';
import { configuredRules, readSiteRules, type SiteRules } from '../options/site-rules.ts';
import type { UpdateRules } from './fixes/update-rules.ts';

export interface SiteSettings {
  readonly zone: string;
  readonly fixes: RequiredFixes;
  readonly patchWithinMs: number | undefined;
  readonly armed: Armed;
  readonly rules: SiteRules;
  readonly controllerJob: ControllerJobSettings;
  readonly schedules: { readonly campaign?: JobSchedule; readonly controllerJob?: JobSchedule };
  /** They are absent if the configuration is unknown. */
  readonly fingerprints?: Fingerprints;
}

/** The settings of `roll-services`, which patches the controllers. */
interface ControllerJobSettings {
  /** The options as the site has written them. */
  readonly options: unknown;
  readonly rules: UpdateRules;
  readonly installsUpdates: boolean;
  readonly rebootsOnSchedule: boolean;
}

/**
 * Hashes of the settings on which the campaign's plan, its forecast and the forecast of `roll-services` depend. Each is
 * stored with its hash, so that a reader can tell when the configuration has changed since.
 */
interface Fingerprints {
  readonly plan: string;
  readonly forecast: string;
  readonly controllerJob: string;
}

export type SiteSource = Pick<Clients, 'zone' | 'fixes' | 'patchWithin' | 'optionsOf' | 'scheduleOf'>;

/** What a run concludes: whether each host needs a reboot, what is in its way, and when it will be done. */
type Judgement = 'need' | 'plan' | 'forecast';

/** These options change none of the judgements. */
const WITHOUT_EFFECT = new Set(['by', 'keepDays', 'pollMs', 'waitPollSeconds']);
const FORECAST_OPTIONS = Object.keys(campaignSettings).filter((name) => !WITHOUT_EFFECT.has(name));

/** The options of the campaign on which each judgement depends. */
const RELEVANT_OPTIONS: Readonly<Record<Judgement, readonly string[]>> = {
  need: [...Object.keys(needSettings), 'reboot', 'listDomains', 'holdOff', 'gate'],
  plan: FORECAST_OPTIONS.filter((name) => name !== 'limit' && name !== 'hosts'),
  forecast: FORECAST_OPTIONS,
};

/** `source` is usually the `ctx` of a run. */
export function readConfiguredSite(source: SiteSource): SiteSettings {
  const { zone = 'UTC', fixes = {}, patchWithin, optionsOf, scheduleOf } = source;
  return {
    zone,
    fixes,
    patchWithinMs: patchWithin === undefined ? undefined : durationMs(patchWithin),
    armed: assumeArmed(scheduleOf?.(CAMPAIGN_JOB).armed),
    rules: readSiteRules(source),
    controllerJob: readControllerJobSettings(source),
    schedules: { campaign: scheduleOf?.(CAMPAIGN_JOB), controllerJob: scheduleOf?.(ROLL_SERVICES_JOB) },
    fingerprints: optionsOf && takeFingerprints(source),
  };
}

/** A job that is not armed at all counts as armed everywhere. It shows what it would do, and arming it outdates nothing. */
function assumeArmed(armed: Armed = false): Armed {
  return armed === false ? true : armed;
}

const ControllerJobOptions = z.object({
  install: needSettings.install,
  update: z.string().optional(),
  before: z.array(z.unknown()).optional(),
  restartsOnly: z.boolean().optional(),
});

function readControllerJobSettings({ optionsOf, scheduleOf }: SiteSource): ControllerJobSettings {
  const options = optionsOf?.(ROLL_SERVICES_JOB);
  const { armed, cron } = scheduleOf?.(ROLL_SERVICES_JOB) ?? {};
  const { install, update, before = [], restartsOnly } = ControllerJobOptions.safeParse(options).data ?? {};
  return {
    options,
    rules: { install, update },
    installsUpdates: install !== undefined || update !== undefined || before.length > 0,
    rebootsOnSchedule: cron !== undefined && armed === true && !restartsOnly,
  };
}

/** Only the options that the site has written count, so that a release with further options outdates nothing. */
function takeFingerprints(source: SiteSource): Fingerprints {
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
  return JSON.stringify({ ...schedule, armed: assumeArmed(schedule?.armed) });
}

function serializeOptions(options: object, judgement: Judgement): string {
  const relevant = Object.entries(options).filter(
    ([name, value]) => value !== undefined && RELEVANT_OPTIONS[judgement].includes(name),
  );
  return JSON.stringify(relevant.toSorted(([a], [b]) => compareText(a, b)));
}

/** Whether a run's options differ from the site's, so that its judgement belongs only in its own report. */
export function overridesSiteOptions(source: SiteSource, options: object, judgement: Judgement): boolean {
  if (source.optionsOf === undefined) return false;
  const withDefaults = { ...readSiteRules({}), ...options };
  return serializeOptions(withDefaults, judgement) !== serializeOptions(readSiteRules(source), judgement);
}

/** Validation turns the days of `except` into ranges. */
const ValidatedWindow = z.object({
  ...WindowSchema.shape,
  except: z.array(z.object({ from: z.string(), to: z.string() })),
});

const JobSchema = jobSchema(z.record(z.string(), z.unknown()));

const ConfigSchema = z.object({
  fixes: RequiredFixesSchema.optional(),
  patchWithin: PatchWithinSchema.optional(),
  windows: z.record(z.string(), z.union([ValidatedWindow, WindowSchema])).default({}),
  jobs: z.object({ [CAMPAIGN_JOB]: JobSchema, [ROLL_SERVICES_JOB]: JobSchema }).prefault({}),
});

const OptionsSchema = z.object(campaignSettings);

/**
 * `config` is the validated configuration, or the raw file for a command that must also work with a faulty one. With a
 * fault in these sections, the configuration counts as unknown, and nothing is said about fixes or deadlines.
 */
export function parseSite(config: unknown, zone: string): SiteSettings {
  const { data } = ConfigSchema.safeParse(config);
  if (data === undefined || !OptionsSchema.safeParse(data.jobs[CAMPAIGN_JOB].options).success)
    return readConfiguredSite({ zone });
  const { jobs, windows, ...requirements } = data;
  const settings: Parameters<typeof jobSchedule>[0] = { jobs, windows, timezone: zone };
  return readConfiguredSite({
    ...requirements,
    zone,
    optionsOf: (job) => settings.jobs[job]?.options ?? {},
    scheduleOf: (job) => jobSchedule(settings, job),
  });
}
