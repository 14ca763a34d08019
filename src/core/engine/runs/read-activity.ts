/** Reads the activity of a job from the freeze, the pause of its schedule and its latest runs. */

import { HOUR_MS } from '../../../common/time/duration.ts';
import { parseInstants } from '../../../common/time/instant.ts';
import type { JobActivity, JobStop } from '../job-activity.ts';
import { PAUSED_SCHEDULES } from '../schedule-pauses.ts';
import type { RunControl } from './run-control.ts';
import { isOver, type RunBrief, type Runs } from './runs.ts';

/** Dry runs lie between the runs that make changes. */
const RUNS_READ = 8;
/** Some jobs ask for an approval in every run. */
const USUAL_WAIT_MS = 8 * HOUR_MS;

export async function readActivity(
  { control, runs }: { readonly control: RunControl; readonly runs: Runs },
  job: string,
  now: Date,
): Promise<JobActivity> {
  const [mode, pause, latest] = await Promise.all([
    control.mode(),
    control.row(PAUSED_SCHEDULES, job),
    runs.latest(job, RUNS_READ),
  ]);
  const acting = latest.filter((run) => run.acting);
  const open = acting.filter(({ state, outdated }) => !isOver(state) && !outdated);
  const stoppedBy: JobStop[] = [];
  if (mode.mode !== '')
    stoppedBy.push({ kind: 'freeze', why: mode.why, since: new Date(mode.since ?? now).getTime() });
  if (pause !== undefined && (pause.until === undefined || now < new Date(pause.until)))
    stoppedBy.push({ kind: 'pause', ...parseInstants(pause, { since: true, until: true }) });
  const awaited = await Promise.all(open.map(({ id }) => runs.openAttachedChildren(id)));
  const children = await runs.briefs(awaited.flat());
  stoppedBy.push(...findQuestion([...open, ...children], now), ...findFailures(acting));
  return { isRunning: open.length > 0, stoppedBy };
}

function findQuestion(open: readonly RunBrief[], now: Date): JobStop[] {
  const run = open.find(({ state, questions }) => state === 'needs-decision' || questions?.length);
  if (run === undefined) return [];
  const since = Date.parse(run.waiting?.since ?? run.createdAt);
  return now.getTime() - since < USUAL_WAIT_MS ? [] : [{ kind: 'question', run: run.id, since }];
}

/** One failure may be an accident that the next run gets past. */
function findFailures([last, previous]: readonly RunBrief[]): JobStop[] {
  const hasFailed = ({ state }: RunBrief): boolean => state === 'failed' || state === 'quarantined';
  if (last === undefined || previous === undefined || !hasFailed(last) || !hasFailed(previous)) return [];
  return [
    {
      kind: 'failures',
      run: last.id,
      error: last.error ?? '',
      since: Date.parse(previous.trigger.instant ?? previous.createdAt),
    },
  ];
}
