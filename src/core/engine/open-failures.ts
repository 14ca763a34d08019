/** Reads what needs attention in a job, and the health that follows from it: its failed runs, and the rows of its hosts. */
import type { Redis } from 'ioredis';
import { byName } from '../../common/names.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import type { RowOfHost } from './runs/host-rows.ts';
import { JobHosts } from './runs/job-hosts.ts';
import { defineTable } from './table-name.ts';
import { tableIn } from './tables.ts';

/**
 * What an operator has dismissed, by the id of the run. The same id stands for all that the run has left open. A list stands
 * for the failure of the run as a whole, and for these hosts.
 */
export const DISMISSED_FAILURES = defineTable<string | readonly string[]>('dismissed-failures');

/** What one run has left failed, interrupted or undone, as far as the same work has not succeeded since. */
export interface OpenFailure {
  readonly run: string;
  /** The run has failed as a whole, apart from its hosts. */
  readonly isOfRun: boolean;
  /** The hosts that have failed or were interrupted. */
  readonly targets: readonly string[];
  /** The hosts whose turn had not come when the run stopped. */
  readonly unreached: readonly string[];
  /** The hosts that lack its change, but on which a run with other options has succeeded since. They need no attention. */
  readonly diverged: readonly string[];
  /** For failed hosts: since when the first of them has been failing, and in how many runs. */
  readonly streak?: { readonly sinceMs: EpochMs; readonly runs: number };
  readonly error: string;
  readonly endedMs: number;
}

/** A host that a run has left out because of a claim or an outage, and that has not caught up. */
interface MissedHost {
  readonly run: string;
  readonly host: string;
  readonly heldBy: 'claim' | 'outage';
}

/** Times are ISO 8601 in UTC. */
export type JobHealth =
  /** `since` is absent if it never failed, or if its failures were dismissed. */
  | { readonly state: 'ok'; readonly since?: string }
  | {
      readonly state: 'failing';
      readonly since: string;
      /** Number of runs that failed since then. */
      readonly failures: number;
      /** The latest run whose failure is open. */
      readonly run: string;
      readonly error: string;
    };

export interface JobFailures {
  readonly job: string;
  readonly health: JobHealth;
  /** Newest first. Cancelled runs can leave such entries in a job that is not failing. */
  readonly open: readonly OpenFailure[];
  readonly missed: readonly MissedHost[];
}

/** The Redis hash `alert:JOB`, which holds the health of the job and one field for each run that has failed as a whole. */
type AlertHash = Readonly<Record<string, string>>;

export async function readFailures(redis: Redis, prefix: string, job: string): Promise<JobFailures> {
  const [alert, rows] = await Promise.all([
    redis.hgetall(`${prefix}:alert:${job}`),
    new JobHosts(redis, prefix).lacking(job),
  ]);
  const failedRuns = parseFailedRuns(alert);
  const rowsByRun = Map.groupBy(rows, ({ open }) => open?.run);
  const runs = [...new Set([...failedRuns, ...rowsByRun.keys()])].filter((run) => run !== undefined);
  const byRun = runs.map(async (run) => {
    const [[state, error, endedAt], dismissed] = await Promise.all([
      redis.hmget(`${prefix}:run:${run}`, 'state', 'error', 'endedAt'),
      tableIn<string | readonly string[]>(redis, prefix, DISMISSED_FAILURES, []).get(run),
    ]);
    const isDeleted = state === null;
    if (isDeleted || typeof dismissed === 'string') return [];
    const dismissedHosts = new Set(dismissed);
    const own = (rowsByRun.get(run) ?? []).filter(({ host }) => !dismissedHosts.has(host));
    const failed = own.filter(({ open }) => open?.why === 'failed');
    const failure: OpenFailure = {
      run,
      isOfRun: failedRuns.has(run) && dismissed === undefined,
      targets: namesOf(failed),
      unreached: namesOf(own.filter(({ open }) => open?.why === 'unreached')),
      diverged: namesOf(rows.filter(({ wanted, open }) => wanted?.run === run && open === undefined)),
      ...(failed.length > 0 && { streak: streakOf(failed) }),
      // A run that is being resumed has neither an error nor an end.
      error: error ?? alert.error ?? '',
      endedMs: Number(endedAt),
    };
    const missed = own.flatMap(({ host, open }): MissedHost[] =>
      open?.why === 'claim' || open?.why === 'outage' ? [{ run, host, heldBy: open.why }] : [],
    );
    return [{ failure, missed }];
  });
  const all = (await Promise.all(byRun)).flat();
  const open = all
    .map(({ failure }) => failure)
    .filter(({ isOfRun, targets, unreached }) => isOfRun || targets.length + unreached.length > 0)
    .toSorted((a, b) => b.endedMs - a.endedMs);
  return { job, open, missed: all.flatMap(({ missed }) => missed), health: healthOf(alert, open) };
}

function namesOf(rows: readonly RowOfHost[]): string[] {
  return [...new Set(rows.map(({ host }) => host))].toSorted(byName);
}

function streakOf(failed: readonly RowOfHost[]): NonNullable<OpenFailure['streak']> {
  const {
    at,
    since = at,
    count = 1,
  } = failed.map(({ open }) => open!).reduce((a, b) => ((b.since ?? b.at) < (a.since ?? a.at) ? b : a));
  return { sinceMs: since, runs: count };
}

/** The field of such a failure is `target <tab>FIRST_RUN`, and its value is `OPTIONS_DIGEST LATEST_RUN`. */
function parseFailedRuns(alert: AlertHash): Set<string> {
  const values = Object.entries(alert).flatMap(([field, value]) =>
    field.startsWith('target \t') ? value : [],
  );
  return new Set(values.map((value) => value.slice(value.indexOf(' ') + 1)));
}

function healthOf({ state, since, failures, run }: AlertHash, open: readonly OpenFailure[]): JobHealth {
  if (state === undefined) return { state: 'ok' };
  const sinceIso = new Date(Number(since)).toISOString();
  if (state !== 'failing') return { state: 'ok', since: sinceIso };
  const latest = open.find((failure) => failure.run === run) ?? open[0];
  if (latest === undefined) return { state: 'ok' };
  return { state, since: sinceIso, failures: Number(failures), run: latest.run, error: latest.error };
}
