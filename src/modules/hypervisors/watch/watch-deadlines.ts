/** Watches the deadlines while no campaign does. The daemon only looks, and starts a run if a check is due. */

import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { Present } from '../../../common/time/instant.ts';
import { localDay, midnightBefore, wallClockAt } from '../../../common/time/local-time.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { PeriodicTask } from '../../../core/engine/upkeep/periodic-tasks.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { CAMPAIGN_JOB, WATCH_JOB } from '../names/jobs.ts';
import { readConfiguredSite } from '../options/site.ts';
import { isCheckDue, listExempt, needsNewForecast } from '../outlook/deadlines/check-is-due.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { type FleetView, readFleetView } from '../outlook/fleet/fleet-view.ts';
import { DEADLINE_REPORTS } from '../tables/deadlines.ts';

const EVERY_MS = 15 * MINUTE_MS;
/** In the site's time zone. */
const FIRST_CHECK_HOUR = 8;

export function deadlineWatch({ config, clientsOf, engine }: BackgroundContext): PeriodicTask {
  async function startRunIfDue(): Promise<void> {
    const { armed, schedule } = config.jobs[CAMPAIGN_JOB] ?? {};
    // Other sites do not rely on Nightshift to meet their deadlines by itself.
    if (config.dryRun || !armed || schedule === undefined) return;
    const now = engine().clock.now();
    const check = await findNextCheck(engine(), { now: now.getTime(), zone: config.timezone });
    if (check === undefined) return;

    const site = readConfiguredSite(clientsOf(WATCH_JOB));
    const view = await readFleetView(engineSource(engine(), now), site, now.getTime());
    const isDue =
      check.kind === 'first-of-day'
        ? isCheckDue(view, await engine().control.rows(DEADLINE_REPORTS))
        : needsNewForecast(view);
    if (!isDue && !(await hasExemptionEnded(view))) return;
    await engine().create({
      id: check.runId,
      job: WATCH_JOB,
      options: {},
      acting: true,
      trigger: { kind: 'cron' },
    });
  }

  /** An operator may enable an unpatched hypervisor days before the next campaign would notice. */
  async function hasExemptionEnded(view: FleetView): Promise<boolean> {
    const exempt = listExempt(view);
    if (exempt.length === 0) return false;
    const services = await clientsOf(WATCH_JOB).cloud.serviceStates(exempt);
    return services.values().some(({ disabled }) => disabled === undefined);
  }

  return { what: 'check the deadlines', everyMs: EVERY_MS, work: startRunIfDue };
}

interface DeadlineCheck {
  readonly kind: 'first-of-day' | 'repeated';
  readonly runId: string;
}

/**
 * There is one check a day, and at most one more in each hour. All daemons derive the same run ID for it, so that it
 * runs only once. Returns undefined if it is too early in the day, or if this hour has had its check.
 */
async function findNextCheck({ runs }: Engine, { now, zone }: Present): Promise<DeadlineCheck | undefined> {
  const localTime = wallClockAt(now, zone);
  const hour = Math.floor((localTime - midnightBefore(localTime)) / HOUR_MS);
  if (hour < FIRST_CHECK_HOUR) return undefined;
  const exists = async (runId: string): Promise<boolean> => (await runs.state(runId)) !== undefined;
  const dailyId = `${WATCH_JOB}~${localDay(now, zone).replaceAll('-', '')}`;
  if (!(await exists(dailyId))) return { kind: 'first-of-day', runId: dailyId };
  const hourlyId = `${dailyId}-${hour}h`;
  return (await exists(hourlyId)) ? undefined : { kind: 'repeated', runId: hourlyId };
}
