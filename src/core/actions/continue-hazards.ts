/** What may go wrong if an earlier run goes on. A resume, a retry or an approval is then refused, unless it is forced. */
import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import type { Engine } from '../engine/engine.ts';
import { RefusedError } from '../engine/errors.ts';
import type { RunDetails } from '../engine/runs/runs.ts';
import { jobNames } from '../installation/job-names.ts';

const MAX_NAMES = 12;

export const Force = z
  .boolean()
  .default(false)
  .describe('Go on although that would repeat finished steps of a parallel branch');

/** `outcome` says what has not happened. */
export function refuseHazards(outcome: string, hazards: readonly string[]): void {
  if (hazards.length > 0)
    throw new RefusedError(
      `${outcome}. ${hazards.join(' ')} To go on anyway, add --force, or "force": true in the API.`,
    );
}

/** Complete sentences. */
export async function findResumeHazards(engine: Pick<Engine, 'control'>, run: RunDetails): Promise<string[]> {
  // The parallel steps of built-in jobs look at their subject before they change it.
  if ((await jobNames(undefined)).includes(run.job)) return [];
  const steps = (await engine.control.doubtfulRepeats(run)).map((key) => `"${key}"`);
  if (steps.length === 0) return [];
  return [
    `The run has worked on several things at once, and would repeat ${formatList(steps, MAX_NAMES)}, which had finished. If each step names its \`target\`, a resume leaves the other targets alone.`,
  ];
}
