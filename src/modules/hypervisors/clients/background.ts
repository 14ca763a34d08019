/** What this module does in the daemon outside runs. */

import type { BackgroundContext, BackgroundWork } from '../../../core/installation/background-work.ts';
import { mayDrain } from '../../openstack/clients/may-drain.ts';
import { harmWatch } from '../drain/harm/clients/watch-between-runs.ts';
import { ROLL_SERVICES_JOB } from '../names/jobs.ts';
import { orphanWatch } from '../orphans/clients/compare-with-nova.ts';
import { outageWatch } from './resume-after-outage.ts';
import { unknownMoveWatch } from './verify-after-outage.ts';
import { deadlineWatch } from './watch-deadlines.ts';
import { ownerWatch } from './watch-owner-lists.ts';

export default function listBackgroundWork(installation: BackgroundContext): BackgroundWork {
  const { config } = installation;
  // An installation that drains nothing may have no cloud at all.
  const mayRebootHypervisors = mayDrain(config);
  const mayRebootControllers = !config.dryRun && Boolean(config.jobs[ROLL_SERVICES_JOB]?.armed);
  const periodicTasks = [
    ...(mayRebootHypervisors
      ? [orphanWatch, outageWatch, unknownMoveWatch, ownerWatch, deadlineWatch].map((watch) =>
          watch(installation),
        )
      : []),
    ...(mayRebootHypervisors || mayRebootControllers ? [harmWatch(installation)] : []),
  ];
  return { periodicTasks, end: async () => {} };
}
