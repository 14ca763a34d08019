/** Reads the list of open failures that `open-failures.lua` keeps for each job, and the health that follows from it. */
import type { Redis } from 'ioredis';
import { defineTable } from './table-name.ts';

/** The ids of the runs whose failures an operator has dismissed, by id. */
export const DISMISSED_FAILURES = defineTable<string>('dismissed-failures');

/** What one run has left failed, interrupted or unreached, as far as the same work has not succeeded since. */
export interface OpenFailure {
  readonly run: string;
  /** Empty if only the run as a whole has failed. */
  readonly targets: readonly string[];
  readonly error: string;
  readonly endedMs: number;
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
}

/** The Redis hash `alert:JOB`, which holds the health of the job and one field for each open failure. */
type AlertHash = Readonly<Record<string, string>>;

export async function readFailures(redis: Redis, prefix: string, job: string): Promise<JobFailures> {
  const alert = await redis.hgetall(`${prefix}:alert:${job}`);
  const failuresByRun = [...Map.groupBy(parseFailureFields(alert), ({ run }) => run)].map(
    async ([run, entries]) => {
      const [[state, error, endedAt], dismissals] = await Promise.all([
        redis.hmget(`${prefix}:run:${run}`, 'state', 'error', 'endedAt'),
        redis.hexists(`${prefix}:table:${DISMISSED_FAILURES}`, run),
      ]);
      const isDeleted = state === null;
      if (isDeleted || dismissals > 0) return [];
      const targets = [...new Set(entries.flatMap(({ target }) => target ?? []))];
      // A run that is being resumed has neither an error nor an end.
      return [{ run, targets, error: error ?? alert.error ?? '', endedMs: Number(endedAt) }];
    },
  );
  const open = (await Promise.all(failuresByRun)).flat().toSorted((a, b) => b.endedMs - a.endedMs);
  return { job, open, health: healthOf(alert, open) };
}

/**
 * The field of a failure is `target SUBJECT<tab>FIRST_RUN`, and its value is `OPTIONS_DIGEST LATEST_RUN`. The subject is
 * a kind and a name, such as `host hv01`. It is empty if the run as a whole has failed.
 */
function parseFailureFields(alert: AlertHash): { readonly run: string; readonly target?: string }[] {
  return Object.entries(alert)
    .filter(([field]) => field.startsWith('target '))
    .map(([field, value]) => ({
      run: value.slice(value.indexOf(' ') + 1),
      target: /^target \S+ ([^\t]+)/.exec(field)?.[1],
    }));
}

function healthOf({ state, since, failures, run }: AlertHash, open: readonly OpenFailure[]): JobHealth {
  if (state === undefined) return { state: 'ok' };
  const sinceIso = new Date(Number(since)).toISOString();
  if (state !== 'failing') return { state: 'ok', since: sinceIso };
  const latest = open.find((failure) => failure.run === run) ?? open[0];
  if (latest === undefined) return { state: 'ok' };
  return { state, since: sinceIso, failures: Number(failures), run: latest.run, error: latest.error };
}
