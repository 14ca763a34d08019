/** Starts `roll-services` for the members of a cluster that have waited for the trial on another one. */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { readActivity } from '../../../core/engine/runs/read-activity.ts';
import type { BackgroundContext, BackgroundWork } from '../../../core/installation/background-work.ts';
import { jobSchedule } from '../../../core/installation/scheduled-starts.ts';
import { ROLL_SERVICES_JOB } from '../../hypervisors/names/jobs.ts';
import { readSiteRules } from '../../hypervisors/options/site-rules.ts';
import { findFollowersTime, trialMsOf } from '../../hypervisors/planner/cluster-trial.ts';
import { MEMBER_TRIALS } from '../../hypervisors/tables/controllers.ts';
import { findRunInFirstWindow } from '../../hypervisors/watch/first-window.ts';
import { type Due, keepWatch, type Watch } from '../../hypervisors/watch/watch-loop.ts';
import { RollOptions } from '../roll-options.ts';
import { listClusterMembers } from '../rolling.ts';

const job = ROLL_SERVICES_JOB;

function followerWatch(installation: BackgroundContext): Watch {
  const { config, clientsOf, engine } = installation;

  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    const followers = [...(await engine().control.rows(MEMBER_TRIALS))].flatMap(([name, { waiting }]) =>
      waiting ? { name, ...waiting } : [],
    );
    if (followers.length === 0) return;
    // Operators have heard of both failures, and a third would tell them nothing new.
    const { stoppedBy } = await readActivity(engine(), job, new Date(now));
    if (stoppedBy.some(({ kind }) => kind === 'failures')) return;

    const trialMs = trialMsOf(readSiteRules(clientsOf(job)));
    const { window } = jobSchedule(config, job);
    for (const { name, trialSince, options: only } of followers.toSorted((a, b) => a.since - b.since)) {
      const settings = RollOptions.safeParse({ ...config.jobs[job]?.options, ...only }).data;
      if (settings === undefined || !listClusterMembers(settings.clusters).includes(name)) continue;
      const since = findFollowersTime(trialSince, trialMs, window);
      const needMs = settings.backWithinMinutes * MINUTE_MS;
      const run = await findRunInFirstWindow(installation, { job, only, since, needMs }, now);
      if (run !== undefined) return yield run;
    }
  }

  return { what: 'update the members of clusters that have waited', everyMs: 5 * MINUTE_MS, findDue };
}

export default function listBackgroundWork(installation: BackgroundContext): BackgroundWork {
  return { periodicTasks: [keepWatch(installation, followerWatch)], end: async () => {} };
}
