/** Lookup of the run in a request path. */

import { isValidRunId } from '../../common/run-names.ts';
import type { RunDetails, RunRecord } from '../engine/runs/runs.ts';
import type { ServerContext } from './context.ts';
import { Problem } from './problem.ts';

/** Rejects with a `Problem` if the run does not exist. */
export async function requireRun({ engine, ask }: ServerContext, id: string): Promise<RunRecord> {
  const run = isValidRunId(id) ? await ask(() => engine.runs.get(id)) : undefined;
  if (run === undefined) throw runNotFound(engine, id);
  return run;
}

/** Like `requireRun`, without the child runs. */
export async function findRunDetails({ engine, ask }: ServerContext, id: string): Promise<RunDetails> {
  const run = isValidRunId(id) ? await ask(() => engine.runs.getWithoutChildren(id)) : undefined;
  if (run === undefined) throw runNotFound(engine, id);
  return run;
}

export function runNotFound(engine: ServerContext['engine'], id: string): Problem {
  return new Problem('not-found', engine.describeMissingRun(id));
}
