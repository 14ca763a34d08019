/**
 * Campaigns tell owners what has become of their notices. If no campaign runs, because of a freeze or a pause, or if a
 * run was killed, the daemon starts a run that does.
 */

import { HOUR_MS } from '../../../common/time/duration.ts';
import { type EpochMs, parseInstants } from '../../../common/time/instant.ts';
import { isOver, type RunBrief } from '../../../core/engine/runs/runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { CAMPAIGN_JOB, CHECK_JOB } from '../names/jobs.ts';
import { type CurrentEntry, readLists } from '../notices/clients/read-lists.ts';
import { readConfiguredSite } from '../options/site.ts';
import { expectsOutcome } from '../tables/owner-notices.ts';
import { mayFollowUp } from './arming.ts';
import type { Due, Watch } from './watch-loop.ts';

/** A campaign that began longer ago is stuck, and cannot be relied on to write. */
const LONGEST_NIGHT_MS = 12 * HOUR_MS;
/** A run that could not mail the same news is not repeated sooner than this. */
const RETRY_AFTER_MS = 6 * HOUR_MS;

export function ownerWatch(installation: BackgroundContext): Watch {
  const { config, clientsOf, engine } = installation;

  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    const site = readConfiguredSite(clientsOf(CHECK_JOB));
    if (site.rules.owners === false) return;
    const latestRuns = await engine().runs.list({ job: CAMPAIGN_JOB, limit: 1 });
    const [campaign] = parseInstants(latestRuns, { createdAt: true });
    if (campaign !== undefined && willWriteToOwners(campaign, now)) return;

    const news: CurrentEntry[] = [];
    for (const listed of await readLists(engine(), () => true, now, site))
      if (await isNewsForOwner(installation, listed)) news.push(listed);
    if (news[0] === undefined) return;
    const by = news[0].notice?.run ?? campaign?.id ?? '';
    if (!mayFollowUp(config, by)) return;
    const key = news
      .map(({ entry }) => `${entry.server.id} ${entry.kind}`)
      .toSorted()
      .join();
    yield {
      kind: 'new-run',
      job: CHECK_JOB,
      key,
      repeatAfterMs: RETRY_AFTER_MS,
      options: {},
      trigger: { kind: 'run', by },
    };
  }

  return { what: 'check what owners have yet to hear', everyMs: HOUR_MS, findDue };
}

function willWriteToOwners(
  campaign: Pick<RunBrief, 'state'> & { readonly createdAt: EpochMs },
  now: EpochMs,
): boolean {
  return !isOver(campaign.state) && now - campaign.createdAt < LONGEST_NIGHT_MS;
}

async function isNewsForOwner(
  { clientsOf }: BackgroundContext,
  { entry, isUnmailed, notice, isOfMaintenance }: CurrentEntry,
): Promise<boolean> {
  if (isOfMaintenance) return false;
  if (entry.kind === 'still-down') {
    const server = await clientsOf(CHECK_JOB).cloud.server(entry.server.id);
    return server?.status === 'ACTIVE';
  }
  return isUnmailed && notice !== undefined && expectsOutcome(notice);
}
