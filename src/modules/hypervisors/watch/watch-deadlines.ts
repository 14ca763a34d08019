/** Watches the deadlines while no campaign does. The daemon only looks, and starts a run if a check is due. */

import { idPrefix } from '../../../common/run-names.ts';
import { shortHash } from '../../../common/text/short-hash.ts';
import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs, Present } from '../../../common/time/instant.ts';
import { localDay, midnightBefore, wallClockAt } from '../../../common/time/local-time.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { WATCH_JOB } from '../names/jobs.ts';
import { readConfiguredSite } from '../options/site.ts';
import {
  isCheckDue,
  listAwaitingNotices,
  listExempt,
  needsNewForecast,
} from '../outlook/deadlines/check-is-due.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { type FleetView, readFleetView } from '../outlook/fleet/fleet-view.ts';
import { findRecordChanges } from '../outlook/standing-rule/fleet-records.ts';
import { DEADLINE_REPORTS, DEADLINES, isOpenDeadline } from '../tables/deadlines.ts';
import { FIX_EVIDENCE, FIX_WATCHES } from '../tables/fix-evidence.ts';
import { isCampaignScheduled } from './arming.ts';
import type { Due, Watch } from './watch-loop.ts';

const EVERY_MS = 15 * MINUTE_MS;
/** In the site's time zone. */
const FIRST_CHECK_HOUR = 8;

export function deadlineWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    if (!isCampaignScheduled(config) && !(await hasRequestedDeadline(now))) return;
    const check = await findNextCheck(engine(), { now, zone: config.timezone });
    if (check === undefined) return;

    const site = readConfiguredSite(clientsOf(WATCH_JOB));
    const view = await readFleetView(engineSource(engine(), new Date(now)), site, now);
    const isDue =
      check.kind === 'first-of-day'
        ? isCheckDue(view, await engine().control.rows(DEADLINE_REPORTS))
        : needsNewForecast(view);
    const run = { kind: 'new-run', job: WATCH_JOB, options: {}, trigger: { kind: 'cron' } } as const;
    if (isDue || (await hasExemptionEnded(view))) return yield { ...run, key: check.key };
    // Notices that a check could not send get one more check a day, and so do changes that the evidence lacks.
    const awaiting = [...listAwaitingNotices(view), ...(await listUnrecorded(view))];
    if (awaiting.length > 0) yield { ...run, key: `${check.day}-${shortHash(awaiting.join())}` };
  }

  /** A new due date counts in the evidence only once a check has stored it, and the next campaign may be days away. */
  async function listUnrecorded(view: FleetView): Promise<string[]> {
    if (view.campaignTimetable.isRunning) return [];
    const changes = findRecordChanges(view, await engine().control.rows(FIX_EVIDENCE));
    return Array.from(
      changes,
      ([name, { open }]) => `${name} ${open.map(({ due }) => due).join()}`,
    ).toSorted();
  }

  /** A person who sets a deadline relies on its reports, also at a site that starts its campaigns by hand. */
  async function hasRequestedDeadline(now: EpochMs): Promise<boolean> {
    if (config.dryRun) return false;
    const { control } = engine();
    const [deadlines, fixes] = await Promise.all([control.rows(DEADLINES), control.rows(FIX_WATCHES)]);
    return fixes.size > 0 || deadlines.values().some((row) => isOpenDeadline(row, now));
  }

  /** An operator may enable an unpatched hypervisor days before the next campaign would notice. */
  async function hasExemptionEnded(view: FleetView): Promise<boolean> {
    const exempt = listExempt(view);
    if (exempt.length === 0) return false;
    const services = await clientsOf(WATCH_JOB).cloud.serviceStates(exempt);
    return services.values().some(({ disabled }) => disabled === undefined);
  }

  return { what: 'check the deadlines', everyMs: EVERY_MS, findDue };
}

interface DeadlineCheck {
  readonly kind: 'first-of-day' | 'repeated';
  readonly day: string;
  readonly key: string;
}

/**
 * There is one check a day, and at most one more in each hour. Returns undefined if it is too early in the day, or if this
 * hour has had its check.
 */
async function findNextCheck({ runs }: Engine, { now, zone }: Present): Promise<DeadlineCheck | undefined> {
  const localTime = wallClockAt(now, zone);
  const hour = Math.floor((localTime - midnightBefore(localTime)) / HOUR_MS);
  if (hour < FIRST_CHECK_HOUR) return undefined;
  const hasRun = async (key: string) => (await runs.state(idPrefix(WATCH_JOB) + key)) !== undefined;
  const day = localDay(now, zone).replaceAll('-', '');
  if (!(await hasRun(day))) return { kind: 'first-of-day', day, key: day };
  const key = `${day}-${hour}h`;
  return (await hasRun(key)) ? undefined : { kind: 'repeated', day, key };
}
