/**
 * A run that was stored before Redis lost data may have done more than its journal says. The journal is therefore never
 * replayed: the run ends without cleanup, and a successor can look at everything again.
 */
import type { StepRecord } from '../execution/journal.ts';

/** What such a run is waiting for, if it was unfinished. */
export const WAIT_AFTER_DATA_LOSS =
  'an operator: Redis lost data, so this run may have done more than its journal says. Cancel the run, or resume it to start its job again from the first step';

/** The same rule as `is_outdated` in the Lua scripts. */
export function isOutdated({
  outdated,
  lostData,
  state,
}: Readonly<Record<string, string | undefined>>): boolean {
  return outdated === '1' || (lostData === '1' && state === 'needs-decision');
}

/**
 * The journal with which a successor begins. Steps that must not be repeated are neither repeated nor taken for done,
 * because their effect may have been undone since. If the successor reaches one, it asks a person.
 */
export function recordsForSuccessor(
  run: string,
  journal: ReadonlyMap<string, StepRecord>,
): (readonly [string, StepRecord])[] {
  return [...journal]
    .filter(([, { effect, state }]) => effect === 'once' && state !== 'skipped')
    .map(([key, { n, effect, inputs, state, tries, startedAt, value }]) => {
      const why = `${run} had ${state === 'done' ? 'completed' : 'begun'} this step before Redis lost data`;
      const kept = { ...(inputs !== undefined && { inputs }), ...(value !== undefined && { value }) };
      return [key, { n, effect, tries, startedAt, ...kept, state: 'unknown', why, optional: true }];
    });
}

/** Why a successor asks about a `once` step that it has no record of. */
export function describeUnrecordedStep(predecessor: string): string {
  return `this run has not begun the step, but ${predecessor} may have run it in the time for which Redis lost data`;
}
