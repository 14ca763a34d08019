/** The part of the present configuration against which observations are judged. */

import { z } from 'zod';
import { asMeant } from '../../../common/as-meant.ts';
import type { Armed } from '../../../common/dry-run.ts';
import { durationMs } from '../../../common/time/duration.ts';
import { jobSchema, SHARED_KEYS } from '../../../core/config/schemas/jobs.ts';
import { WindowSchema } from '../../../core/config/schemas/windows.ts';
import type { JobSchedule } from '../../../core/context.ts';
import { jobSchedule } from '../../../core/installation/scheduled-starts.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { campaignSettings } from './campaign-options.ts';
import type { UpdateRules } from './need-options.ts';
import { needSettings } from './need-options.ts';
import { hasOwnUpdateCommands } from './own-update-commands.ts';
import { PatchWithinSchema } from './patch-within.ts';
import { type RequiredFixes, RequiredFixesSchema } from './required-fixes.ts';
import {
  armedAsInDryRun,
  type Fingerprints,
  type SiteSource,
  takeFingerprints,
} from './settings-fingerprints.ts';
import { readSiteRules, type SiteRules } from './site-rules.ts';

export interface SiteSettings {
  /** The time zone. */
  readonly zone: string;
  readonly fixes: RequiredFixes;
  readonly patchWithinMs: number | undefined;
  readonly armed: Armed;
  /** The configured options of the campaign. */
  readonly rules: SiteRules;
  readonly controllerJob: ControllerJobSettings;
  readonly schedules: { readonly campaign?: JobSchedule; readonly controllerJob?: JobSchedule };
  /** That of every job. Absent inside a run, and if the configuration is unknown. */
  readonly arming?:
    | { readonly isDryRun: boolean; readonly jobs: Readonly<Record<string, Armed>> }
    | undefined;
  /** They are absent if the configuration is unknown. */
  readonly fingerprints?: Fingerprints;
}

/** The settings of `roll-services`, which patches the controllers. */
interface ControllerJobSettings {
  /** The options as the site has written them. */
  readonly options: unknown;
  readonly rules: UpdateRules;
  readonly installsUpdates: boolean;
  /** Its own commands install something that neither a list of packages nor a snapshot names. */
  readonly installsUnknownVersions: boolean;
  readonly rebootsOnSchedule: boolean;
}

/** `source` is usually the `ctx` of a run. */
export function readConfiguredSite(source: SiteSource): SiteSettings {
  const { zone = 'UTC', fixes = {}, patchWithin, optionsOf, scheduleOf } = source;
  return {
    zone,
    fixes,
    patchWithinMs: patchWithin === undefined ? undefined : durationMs(patchWithin),
    armed: armedAsInDryRun(scheduleOf?.(CAMPAIGN_JOB).armed),
    rules: readSiteRules(source),
    controllerJob: readControllerJobSettings(source),
    schedules: { campaign: scheduleOf?.(CAMPAIGN_JOB), controllerJob: scheduleOf?.(ROLL_SERVICES_JOB) },
    fingerprints: optionsOf && takeFingerprints(source),
  };
}

const ControllerJobOptions = z.object({
  install: needSettings.install,
  update: z.string().optional(),
  before: z.array(z.unknown()).optional(),
  snapshot: z.unknown().optional(),
  restartsOnly: z.boolean().optional(),
});

function readControllerJobSettings({ optionsOf, scheduleOf }: SiteSource): ControllerJobSettings {
  const options = optionsOf?.(ROLL_SERVICES_JOB);
  const { armed, cron } = scheduleOf?.(ROLL_SERVICES_JOB) ?? {};
  const parsed = ControllerJobOptions.safeParse(asMeant(ControllerJobOptions, options)).data ?? {};
  const { install, update, snapshot, restartsOnly } = parsed;
  return {
    options,
    rules: { install, update },
    installsUpdates: install !== undefined || hasOwnUpdateCommands(parsed),
    installsUnknownVersions: hasOwnUpdateCommands(parsed) && (install ?? snapshot) === undefined,
    rebootsOnSchedule: cron !== undefined && armed === true && !restartsOnly,
  };
}

/** Validation turns the days of `except` into ranges. */
const ValidatedWindow = z.object({
  ...WindowSchema.shape,
  except: z.array(z.object({ from: z.string(), to: z.string() })),
});

const JobSchema = jobSchema(z.record(z.string(), z.unknown()));

const ConfigSchema = z.object({
  dryRun: z.boolean().catch(true),
  fixes: RequiredFixesSchema.optional(),
  patchWithin: PatchWithinSchema.optional(),
  windows: z.record(z.string(), z.union([ValidatedWindow, WindowSchema])).default({}),
  jobs: z.object({ [CAMPAIGN_JOB]: JobSchema, [ROLL_SERVICES_JOB]: JobSchema }).prefault({}),
});

const ArmedJobs = z.object({
  jobs: z.record(z.string(), z.object({ armed: SHARED_KEYS.armed })).default({}),
});

const OptionsSchema = z.object(campaignSettings);

/** What `ConfigSchema` leaves open, but `asMeant` must know to read a raw file as the daemon does. */
const TypedParts = z.object({
  windows: z.record(z.string(), WindowSchema),
  jobs: z.object({
    [CAMPAIGN_JOB]: z.object({
      options: OptionsSchema,
      schedules: z.record(z.string(), z.object({ options: OptionsSchema })),
    }),
  }),
});

/**
 * `config` is the validated configuration, or the raw file for a command that must also work with a faulty one. With a
 * fault in these sections, the configuration counts as unknown, and nothing is said about fixes or deadlines.
 */
export function parseSite(config: unknown, zone: string): SiteSettings {
  const { data } = ConfigSchema.safeParse(asMeant(ConfigSchema, asMeant(TypedParts, config)));
  if (data === undefined || !OptionsSchema.safeParse(data.jobs[CAMPAIGN_JOB].options).success)
    return readConfiguredSite({ zone });
  const { dryRun, jobs, windows, ...requirements } = data;
  const settings: Parameters<typeof jobSchedule>[0] = { dryRun, jobs, windows, timezone: zone };
  const site = readConfiguredSite({
    ...requirements,
    zone,
    optionsOf: (job) => settings.jobs[job]?.options ?? {},
    scheduleOf: (job) => jobSchedule(settings, job),
  });
  const all = ArmedJobs.safeParse(asMeant(ArmedJobs, config)).data?.jobs;
  const armed = all && Object.fromEntries(Object.entries(all).map(([job, one]) => [job, one.armed]));
  return { ...site, arming: armed && { isDryRun: dryRun, jobs: armed } };
}
