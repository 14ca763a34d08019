/**
 * Campaigns tell owners what has become of their notices. If no campaign runs, because of a freeze or a pause, or if a
 * run was killed, the daemon starts a run that does.
 */
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import type { PeriodicTask } from '../../../core/engine/upkeep/periodic-tasks.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { type PresentEntry, readLists } from '../drain/owners/clients/read-lists.ts';
import { CAMPAIGN_JOB, CHECK_JOB } from '../names/jobs.ts';
import { readConfiguredSite } from '../state/site.ts';

/** A campaign that began longer ago is stuck, and cannot be relied on to write. */
const LONGEST_NIGHT_MS = 12 * HOUR_MS;

export function ownerWatch({ clientsOf, engine }: BackgroundContext): PeriodicTask {
  let last = { news: '', at: 0 };

  async function isNews({ entry, isUnmailed, notice }: PresentEntry): Promise<boolean> {
    // Earlier releases left their notices behind without an outcome.
    if (entry.kind !== 'still-down') return isUnmailed && notice?.entry !== undefined;
    return (await clientsOf(CHECK_JOB).cloud.server(entry.server.id))?.status === 'ACTIVE';
  }

  async function work(): Promise<void> {
    const site = readConfiguredSite(clientsOf(CHECK_JOB));
    if (site.rules.owners === undefined) return;
    const now = engine().clock.now().getTime();
    const [campaign] = await engine().runs.list({ job: CAMPAIGN_JOB, limit: 1 });
    if (
      campaign !== undefined &&
      !isOver(campaign.state) &&
      now - Date.parse(campaign.createdAt) < LONGEST_NIGHT_MS
    )
      return;

    const unmailed: PresentEntry[] = [];
    for (const present of await readLists(engine(), () => true, now, site))
      if (await isNews(present)) unmailed.push(present);
    const news = JSON.stringify(unmailed.map(({ entry }) => [entry.server.id, entry.kind]));
    const hasJustTried = news === last.news && now - last.at < DAY_MS / 4;
    if (unmailed.length === 0 || hasJustTried) return;
    // This completes the work of the run that sent the notice, so it needs no arming of its own.
    const by = unmailed[0]!.notice?.run ?? campaign?.id ?? '';
    await engine().create({ job: CHECK_JOB, options: {}, acting: true, trigger: { kind: 'run', by } });
    last = { news, at: now };
  }

  return { what: 'check what owners have yet to hear', everyMs: HOUR_MS, work };
}
