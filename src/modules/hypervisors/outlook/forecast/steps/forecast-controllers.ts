/** Stores when the next scheduled run of `roll-services` should have patched the controllers. */
import { DAY_MS, MINUTE_MS } from '../../../../../common/time/duration.ts';
import { firstOfEachOpening, whyNotBack } from '../../../../../common/time/window.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import { readConfiguredSite } from '../../../options/site.ts';
import { CONTROLLER_FORECASTS } from '../../../tables/controllers.ts';

/** This is long enough for a monthly schedule that misses one window. */
const HORIZON_MS = 62 * DAY_MS;
/** Reboots of controllers are not timed, so each is assumed to take the default of `backWithinMinutes`. */
const REBOOT_MS = 30 * MINUTE_MS;

export async function storeControllerForecast(
  ctx: Context<unknown>,
  scope: StepScope,
  controllers: number,
): Promise<void> {
  const { startsWithin, window } = ctx.scheduleOf?.(ROLL_SERVICES_JOB) ?? {};
  const durationMs = controllers * REBOOT_MS;
  const starts = (await startsWithin?.(HORIZON_MS, scope)) ?? [];
  const start =
    window === undefined
      ? starts[0]
      : firstOfEachOpening(window, starts).find(
          (first) => whyNotBack(window, first.start, durationMs) === undefined,
        )?.start;
  scope.table(CONTROLLER_FORECASTS).set(ROLL_SERVICES_JOB, {
    at: scope.now().getTime(),
    fingerprint: readConfiguredSite(ctx).fingerprints?.controllerJob,
    finishAt: start === undefined ? undefined : start + durationMs,
  });
}
