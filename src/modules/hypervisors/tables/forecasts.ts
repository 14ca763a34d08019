/** The latest forecast for the reboot campaign, as stored for the command line, the console and metrics. */

import { z } from 'zod';
import { type RecordOf, Strings, Timestamp } from '../../../common/record-type.ts';
import { type EpochMs, type Parsed, parseInstants } from '../../../common/time/instant.ts';
import type { Json } from '../../../core/engine/job.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { SectionSchema } from '../../../core/reports/report.ts';

/** Forecasts, by name of the campaign's job. */
export const FORECASTS = defineTable<StoredForecast>('forecasts');
export const ForecastSchema = z
  .object({
    at: Timestamp,
    run: z.string().describe('The run that made the forecast'),
    remaining: z.int().describe('The number of hypervisors that still need a reboot or could not be checked'),
    blocked: z
      .int()
      .describe(
        'How many hypervisors still need a reboot but will not get one unless an operator intervenes. This includes failed, disabled and skipped hypervisors',
      ),
    finishAt: Timestamp.nullable().describe(
      'When the reboots of all hypervisors that are not blocked are expected to finish. Null if there are no such hypervisors',
    ),
    latestFinishAt: Timestamp.optional().describe(
      'When the reboots are expected to finish if drains are slow or fail. Absent until the duration of a reboot has been measured',
    ),
    daysLeft: z
      .number()
      .nullable()
      .describe(
        'The number of days from the time of the forecast (`at`) until the reboots are expected to finish (`finishAt`)',
      ),
    deadline: Timestamp.nullable(),
    onTime: z
      .boolean()
      .nullable()
      .describe(
        'Whether the reboots are expected to finish by the deadline. False while any hypervisor is blocked, and null if no deadline is set or the forecast does not cover it',
      ),
    undated: Strings.optional().describe('The hypervisors that `finishAt` does not cover'),
    outOfReach: z
      .array(
        z.object({
          names: Strings,
          why: z.string(),
          pausedBy: z.string().optional().describe('The hypervisor whose fault has paused their ring'),
        }),
      )
      .optional()
      .describe('The hypervisors that have no obstacle of their own, but that no scheduled run will get to'),
    headline: z.string(),
    sections: z.array(SectionSchema).describe('The details'),
    lines: Strings.describe('The details as plain text'),
  })
  .meta({ id: 'CampaignForecast' });
export type ForecastRecord = RecordOf<typeof ForecastSchema>;

const TIMES = { at: true, finishAt: true, latestFinishAt: true, deadline: true } as const;

/** A forecast is the same JSON in its table, in journals and in the API. Rules parse it where they read it. */
export function parseForecastTimes<Stored extends ForecastRecord>(
  stored: Stored,
): Parsed<Stored, typeof TIMES> {
  return parseInstants(stored, TIMES);
}

export type Forecast = Parsed<ForecastRecord, typeof TIMES>;

/** Its counts and its headline describe the moment at which it was made. */
export type StoredForecast = ForecastRecord & {
  /** When each hypervisor should be back in service. */
  readonly dates: Readonly<Record<string, EpochMs>>;
  /** How many of them fit into the first run that reboots any. */
  readonly firstRun?: number;
  /** The settings that it suggests for a deadline that is at risk. */
  readonly advice?: AdvisedSettings;
  /** Lets the next forecast confirm that advice instead of searching for it again. */
  readonly adviceChoice?: AdviceChoice;
  /** The names of the servers that will be shut down or migrated cold, for each hypervisor that has any. */
  readonly restarts?: Readonly<Record<string, readonly string[]>>;
  /** The end of the schedule's pause that it has taken into account. */
  readonly pausedUntil?: EpochMs;
  /** The ends of the claims and maintenances that it has taken into account, by hypervisor. */
  readonly claimedUntil?: Readonly<Record<string, EpochMs>>;
  /** The fingerprint of the settings with which it was made. */
  readonly fingerprint?: string;
};

/** The result of a search for advice. */
export type AdviceChoice = {
  /** The fingerprint of the settings and the deadlines for which it was made. */
  readonly basis: string;
  /** For each setting that advice can change, how many steps it was raised. */
  readonly steps: readonly number[];
  /** It uses the variants that cause fewer migrations. */
  readonly isGentle: boolean;
  /** The room for delays that it leaves. Absent if it only comes as close to the deadlines as settings can. */
  readonly margin?: 'allowsSecondNotice' | 'leavesSpareDay' | 'isOnTimeIfSlow' | undefined;
};

/** New values by their paths in the configuration, such as `engine.concurrency`. */
export type AdvisedSettings = Readonly<Record<string, Json>>;
