/** The queries that the command line, the API and the console share. Each of them formats the answer in its own way. */
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import type { JobHealth } from '../engine/open-failures.ts';
import { type Explain, explainSubject } from './explain.ts';

const CHUNK_BYTES = 256 * 1024;

/** Every job with its settings and its health. `health` is undefined if Redis is unavailable. */
export function listJobs(
  { jobs }: Pick<Engine, 'jobs'>,
  config: Pick<Config, 'jobs'>,
  health: ReadonlyMap<string, JobHealth> | undefined,
) {
  return [...jobs.values()].map(({ name, job, definition }) => ({
    job,
    definition,
    facts: { name, summary: job.summary, armed: false, ...config.jobs[name], health: health?.get(name) },
  }));
}

/** What the modules know about a subject, or else the latest note of a run about it. */
export const answerWhy: Explain = async (engine, subject, context) =>
  (await explainSubject(engine, subject, context)) ?? engine.runs.why(subject);

/** The bytes of a run's log from `start`, until `end` or until there are no more for now. */
export async function* readLog(
  { logs }: Pick<Engine, 'logs'>,
  run: string,
  { start = 0, end = Number.POSITIVE_INFINITY } = {},
): AsyncGenerator<{ readonly text: Buffer; readonly next: number }> {
  for (let at = start; at < end;) {
    const chunk = await logs.readMerged(run, at, Math.min(CHUNK_BYTES, end - at));
    if (chunk.text.length === 0) return;
    yield chunk;
    at = chunk.next;
  }
}
