/** Data of the overview page: mode, pending actions, hypervisors, active and latest runs, and the schedule. */

import { formatInstant } from '../../common/format.ts';
import { shellQuote } from '../../common/shell-quote.ts';
import type { ScheduleFault } from '../../engine/cron.ts';
import type { Engine } from '../../engine/engine.ts';
import { isOver, type RunRecord, type RunSummary } from '../../engine/runs.ts';
import { listBreakers } from '../../operator-actions/breakers.ts';
import {
  type FailingJob,
  formatFailing,
  formatMode,
  formatProgress,
  type PendingAction,
  pendingActions,
} from '../../operator-actions/describe-runs.ts';
import type { ServerContext } from '../context.ts';
import { hypervisorGrid, type Square } from './hypervisor-grid.ts';

/** Runs of each job that are searched for the latest ones. */
const RUNS_PER_JOB = 10;
/** Latest runs that are shown. */
const LAST_RUNS = 10;

type DashboardAction = PendingAction & { readonly run?: string };

export function dashboard({ engine, config, ask }: ServerContext, now: Date) {
  const zone = config.timezone;
  return ask(async () => {
    const [mode, open, last, health, breakers] = await Promise.all([
      engine.control.mode(),
      engine.runs.open().then(async (ids) => inRunTrees(await recordsOf(engine, ids))),
      lastRuns(engine),
      engine.health(),
      listBreakers(engine.control),
    ]);
    const failing = [...health].flatMap(([job, status]) =>
      status.state === 'failing' ? [{ job, ...status }] : [],
    );
    const failed = await recordsOf(
      engine,
      failing.map(({ run }) => run),
    );
    const grid = await hypervisorGrid(engine, open, last);
    const needs: DashboardAction[] = [
      ...(engine.doubt === undefined
        ? []
        : [engine.newerFormat ? { what: engine.doubt, commands: [] } : acceptRedisAction(engine.doubt)]),
      ...open.flatMap((run) => pendingActions(run).map((need) => ({ ...need, run: run.id }))),
      ...engine.cron.faults(now).map(scheduleFaultAction),
      ...breakers.filter(({ state }) => state === 'open').map((breaker) => openBreakerAction(breaker, zone)),
      ...failing.map((job) => failingJobAction(job, failed, zone)),
      ...(grid?.squares ?? []).filter(({ verdict }) => verdict === 'needs you').map(hypervisorAction),
    ];
    return {
      mode: mode.mode === '' ? undefined : formatMode(mode, zone),
      needs,
      isActive: open.some(({ state }) => state === 'running' || state === 'queued'),
      open: open.map(withActivity),
      last,
      grid,
      next: engine.cron.forecast(now, 1),
    };
  });
}

/** The records of the runs that still exist. */
async function recordsOf({ runs }: Engine, ids: readonly string[]): Promise<RunRecord[]> {
  const found = await Promise.all(ids.map((id) => runs.get(id)));
  return found.filter((run) => run !== undefined);
}

/** The latest acting run and the latest dry run of each job, newest first; without child runs. */
async function lastRuns(engine: Engine): Promise<RunRecord[]> {
  const pages = await Promise.all(
    [...engine.jobs.keys()].map((job) => engine.runs.page({ job, limit: RUNS_PER_JOB })),
  );
  const last = pages.flatMap(({ runs }) => {
    const own = runs.filter(({ parent, state }) => parent === undefined && isOver(state));
    return [own.find(({ acting }) => acting), own.find(({ acting }) => !acting)];
  });
  const newest = last
    .filter((run) => run !== undefined)
    .toSorted(newestFirst)
    .slice(0, LAST_RUNS);
  return recordsOf(
    engine,
    newest.map(({ id }) => id),
  );
}

function newestFirst(a: RunSummary, b: RunSummary): number {
  return b.createdAt.localeCompare(a.createdAt);
}

/** Newest first, each run followed by its child runs. */
function inRunTrees(open: readonly RunRecord[]): RunRecord[] {
  const roots = open.filter(({ parent }) => open.every(({ id }) => id !== parent)).toSorted(newestFirst);
  return roots.flatMap((root) => [root, ...open.filter(({ id }) => id.startsWith(`${root.id}~`))]);
}

/** Adds progress and current steps as text. */
function withActivity(run: RunRecord) {
  const keys = run.steps.filter(({ state }) => state === 'begun').map(({ key }) => key);
  return {
    ...run,
    progressText: run.progress && formatProgress(run.progress),
    currentSteps: run.state === 'running' ? keys.join(', ') : '',
  };
}

function acceptRedisAction(doubt: string): DashboardAction {
  return { what: doubt, commands: [['accept it', 'nightshift accept-redis']] };
}

function scheduleFaultAction({ job, why }: ScheduleFault): DashboardAction {
  const commands = [['run it now', `nightshift run ${job} --go`]] as const;
  return { what: `${job} is not started by its schedule: ${why}`, commands };
}

function openBreakerAction(
  { name, since, why }: Awaited<ReturnType<typeof listBreakers>>[number],
  zone: string,
): DashboardAction {
  return {
    what: `the breaker "${name}" has been open since ${formatInstant(new Date(since), zone)}: ${why}`,
    commands: [['once the cause is fixed', `nightshift reset-breaker ${shellQuote(name)} --reason '…'`]],
  };
}

/** Offers to resume the last run if possible, else to start a new one. */
function failingJobAction(
  job: FailingJob & { readonly job: string },
  failed: readonly RunRecord[],
  zone: string,
): DashboardAction {
  const last = failed.find(({ id }) => id === job.run);
  const resume = last === undefined ? [] : pendingActions(last).flatMap(({ commands }) => commands);
  const restart = ['once the cause is fixed', `nightshift run ${job.job} --go`] as const;
  return {
    what: `${job.job} has been failing ${formatFailing(job, zone)}`,
    commands: resume.length > 0 ? resume : [restart],
    run: job.run,
  };
}

function hypervisorAction({ name, why, run }: Square): DashboardAction {
  const commands = [['details', `nightshift why hypervisor ${shellQuote(name)}`]] as const;
  return { what: `hypervisor ${name}: ${why}`, commands, run };
}
