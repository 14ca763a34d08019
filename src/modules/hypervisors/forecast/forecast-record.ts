/** The latest forecast for the reboot campaign, as stored for the command line, the console and metrics. */
import { z } from 'zod';
import { type RecordOf, Strings, Timestamp } from '../../../common/record-type.ts';

/** The table of forecasts: name of the campaign's job → `ForecastRecord`. */
export const FORECASTS = 'forecasts';
export const CAMPAIGN_JOB = 'reboot-hypervisors';

export const ForecastSchema = z
  .object({
    at: Timestamp,
    run: z.string().describe('The run that made the forecast'),
    remaining: z.int().describe('The number of hypervisors that need a reboot or could not be checked'),
    blocked: z
      .int()
      .describe(
        'How many of the remaining hypervisors will not be rebooted unless somebody acts. This includes failed, disabled and skipped hypervisors',
      ),
    finishAt: Timestamp.nullable().describe(
      'When the other remaining hypervisors should be done. Null if there are none',
    ),
    latestFinishAt: Timestamp.optional().describe(
      'When they should be done if drains are slow or fail. Absent until a reboot has been measured',
    ),
    daysLeft: z.number().nullable().describe('The number of days from `at` to `finishAt`'),
    deadline: Timestamp.nullable(),
    onTime: z
      .boolean()
      .nullable()
      .describe(
        'Whether the deadline should be met. False while `blocked` is above 0, and null without a deadline',
      ),
    headline: z.string(),
    lines: Strings,
  })
  .meta({ id: 'CampaignForecast' });
export type ForecastRecord = RecordOf<typeof ForecastSchema>;
