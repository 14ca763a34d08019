/** Lookup of the run in a request path. */
import type { RunRecord } from '../engine/runs.ts';
import type { ServerContext } from './context.ts';
import { Problem } from './problem.ts';

/** Rejects with a `Problem` if the run does not exist. */
export async function findRun({ engine, ask }: ServerContext, id: string): Promise<RunRecord> {
  const run = isValidRunId(id) ? await ask(() => engine.runs.get(id)) : undefined;
  if (run === undefined) throw runNotFound(engine, id);
  return run;
}

/** Whether the id has a valid form. Other strings could reach other Redis keys, or files that are not logs. */
export function isValidRunId(id: string): boolean {
  return /^[\w.~@+-]{1,300}$/.test(id);
}

export function runNotFound(engine: ServerContext['engine'], id: string): Problem {
  return new Problem('not-found', engine.describeMissingRun(id));
}
