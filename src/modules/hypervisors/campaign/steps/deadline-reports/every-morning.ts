/** The loop of the daily reports. */
import { formatInstant } from '../../../../../common/format.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import { parseDeadline } from '../../../../../common/time/parse-deadline.ts';
import type { Context } from '../../../../../core/context.ts';

/** In the site's time zone. */
const REPORT_AT = '08:00';

/** Calls `report` now, and then every morning until it says that it was the last. Days count from 1. */
export async function everyMorning(
  ctx: Context<unknown>,
  report: (day: number) => Promise<'last' | 'more'>,
): Promise<void> {
  for (let day = 1; (await report(day)) === 'more'; day += 1) await awaitMorning(ctx, day + 1);
}

async function awaitMorning(ctx: Context<unknown>, day: number): Promise<void> {
  const { zone = 'UTC' } = ctx;
  const reportAt = parseDeadline(REPORT_AT, zone, ctx.now())!;
  const remainingMs = reportAt.getTime() - ctx.now().getTime();
  const wait = {
    why: `the next report, ${formatInstant(reportAt, zone)}`,
    withinMs: Number.POSITIVE_INFINITY,
    // The engine checks at least hourly. Equal intervals make the last check fall on the time.
    everyMs: Math.ceil(remainingMs / Math.ceil(remainingMs / HOUR_MS)),
    label: 'Wait until the next report is due',
  };
  await ctx.waitUntil(`time for report ${day}`, wait, async ({ now }) => now() >= reportAt || undefined);
}
