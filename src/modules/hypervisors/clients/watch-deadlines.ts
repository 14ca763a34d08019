/** Watches the deadlines while no campaign does. The daemon only looks, and starts a run if a check is due. */

import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import { localDay, midnightBefore, wallClockAt } from '../../../common/time/local-time.ts';
import type { PeriodicTask } from '../../../core/engine/upkeep/periodic-tasks.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { isCheckDue, needsNewForecast } from '../history/check-is-due.ts';
import { CAMPAIGN_JOB, WATCH_JOB } from '../names/jobs.ts';
import { engineSource } from '../state/engine-source.ts';
import { readFleetView } from '../state/fleet-view.ts';
import { readConfiguredSite } from '../state/site.ts';
import { DEADLINE_REPORTS } from '../tables/deadlines.ts';

const EVERY_MS = 15 * MINUTE_MS;
/** In the site's time zone. */
const FIRST_CHECK_MS = 8 * HOUR_MS;

export function deadlineWatch({ config, clientsOf, engine }: BackgroundContext): PeriodicTask {
  async function work(): Promise<void> {
    const { armed, schedule } = config.jobs[CAMPAIGN_JOB] ?? {};
    // Other sites do not rely on Nightshift to meet their deadlines by itself.
    if (config.dryRun || !armed || schedule === undefined) return;
    const now = engine().clock.now();
    const localTime = wallClockAt(now.getTime(), config.timezone);
    const timeOfDay = localTime - midnightBefore(localTime);
    if (timeOfDay < FIRST_CHECK_MS) return;
    // All daemons derive the same ids, so there is one check a day, and at most one more in each hour.
    const daily = `${WATCH_JOB}~${localDay(now.getTime(), config.timezone).replaceAll('-', '')}`;
    const isRepeated = (await engine().runs.state(daily)) !== undefined;
    const id = isRepeated ? `${daily}-${Math.floor(timeOfDay / HOUR_MS)}h` : daily;
    if (isRepeated && (await engine().runs.state(id)) !== undefined) return;

    const site = readConfiguredSite(clientsOf(WATCH_JOB));
    const view = await readFleetView(engineSource(engine(), now), site, now.getTime());
    const isDue = isRepeated
      ? needsNewForecast(view)
      : isCheckDue(view, await engine().control.rows(DEADLINE_REPORTS));
    if (!isDue) return;
    await engine().create({ id, job: WATCH_JOB, options: {}, acting: true, trigger: { kind: 'cron' } });
  }

  return { what: 'check the deadlines', everyMs: EVERY_MS, work };
}
