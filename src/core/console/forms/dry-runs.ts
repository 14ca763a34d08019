/** Starts and finds the dry runs of the console, and judges whether one of them may be started for real. */

import { setTimeout as sleep } from 'node:timers/promises';
import { findJob } from '../../actions/find-job.ts';
import { startRun } from '../../actions/start-run.ts';
import { judgeStart, type StartVerdict, type WantedStart } from '../../actions/start-verdict.ts';
import type { Json } from '../../engine/job.ts';
import { triggerOf } from '../../engine/runs/attended.ts';
import type { IdempotentRequest } from '../../engine/runs/idempotency-key.ts';
import { isOver, type RunDetails } from '../../engine/runs/runs.ts';
import { findRunDetails } from '../../http/find-run.ts';
import { Problem } from '../../http/problem.ts';
import { PREVIEW_VALID_MS } from '../preview.ts';
import type { Visit } from '../visit.ts';

/** Most dry runs end within this time, so that the next page shows the result even without JavaScript. */
const PREVIEW_WAIT_MS = 3000;

type Options = Readonly<Record<string, Json>>;

/** Starts a dry run and waits for its end, but no longer than `waitMs`. */
export async function startDryRun(
  visit: Visit,
  {
    retryOf,
    ...wanted
  }: Pick<RunDetails, 'job' | 'retryOf'> & { readonly options: Options; readonly why?: string },
  waitMs?: number,
): Promise<RunDetails> {
  const retry = retryOf === undefined ? undefined : { of: retryOf };
  const { id } = await visit.ask(() =>
    startRun(visit, {
      ...wanted,
      retry,
      go: false,
      via: 'console',
      trigger: triggerOf({ via: 'console', by: visit.by }),
    }),
  );
  return awaitDryRun(visit, id, waitMs);
}

export async function awaitDryRun(visit: Visit, id: string, waitMs = PREVIEW_WAIT_MS): Promise<RunDetails> {
  const { engine, ask, limits, closing } = visit;
  const deadline = performance.now() + waitMs;
  while (performance.now() < deadline && !closing.aborted) {
    await sleep(limits.pollMs);
    if (isOver((await ask(() => engine.runs.state(id))) ?? 'failed')) break;
  }
  return findRunDetails(visit, id);
}

export async function findPreview(visit: Visit, job: string, id: string): Promise<RunDetails> {
  const run = await findRunDetails(visit, id);
  if (run.job !== job || run.acting) throw new Problem('not-found', `${id} is not a dry run of ${job}`);
  return run;
}

/** A preview is started only once, whoever confirms it. */
export function startRequest(preview: string): IdempotentRequest {
  return { by: 'the console', key: `start ${preview}`, asks: {} };
}

/** The run that anybody has started from this preview. */
export function startedFrom({ engine }: Visit, { id }: RunDetails): Promise<string | undefined> {
  return engine.runOf(startRequest(id));
}

export function judgePreview(visit: Visit, preview: RunDetails): StartVerdict {
  const verdict = judgeStartNow(visit, { ...preview, preview });
  const isStale = visit.now.getTime() - Date.parse(preview.endedAt ?? '') > PREVIEW_VALID_MS;
  return verdict.kind !== 'refused' && isStale
    ? { kind: 'refused', why: 'This preview is more than 15 minutes old. Preview the job again.' }
    : verdict;
}

export function judgeStartNow(
  { engine, config, overview }: Visit,
  { job: name, options, preview }: Pick<RunDetails, 'job' | 'options'> & Pick<WantedStart, 'preview'>,
): StartVerdict {
  return judgeStart(config, {
    name,
    job: findJob(engine.jobs, name).job,
    options: options as Options,
    now: engine.clock.now(),
    ...(preview && { preview }),
    openRuns: [...overview.open.values()],
  });
}
