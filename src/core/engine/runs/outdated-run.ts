/**
 * The journal of an outdated run is never replayed: the run ends without cleanup, and a successor can look at everything
 * again. A run that was stored before Redis lost data may have done more than its journal says. A run that an upgrade
 * has retired has steps that its job no longer knows.
 */
import type { StepRecord } from '../execution/journal.ts';
import type { RunSummary } from './records.ts';

/** What a run is waiting for that was unfinished when Redis lost data. */
export const WAIT_AFTER_DATA_LOSS =
  'an operator: Redis lost data, so this run may have done more than its journal says. Cancel the run, or resume it to start its job again from the first step';

/** Completes "the run cannot continue, because". */
export function whyRunIsOutdated({ retired }: Pick<RunSummary, 'retired'>): string {
  return retired === undefined ? 'Redis lost data' : 'an upgrade has retired it';
}

/**
 * The journal with which a successor begins. Steps that must not be repeated are neither repeated nor taken for done,
 * because their effect may have been undone since. If the successor reaches one, it asks a person.
 */
export function recordsForSuccessor(
  { id, retired }: Pick<RunSummary, 'id' | 'retired'>,
  journal: ReadonlyMap<string, StepRecord>,
): (readonly [string, StepRecord])[] {
  return [...journal]
    .filter(([, { effect, state }]) => effect === 'once' && state !== 'skipped')
    .map(([key, { n, effect, inputs, state, tries, startedAt, value }]) => {
      const why = `${id} had ${state === 'done' ? 'completed' : 'begun'} this step before ${retired ? 'the upgrade' : 'Redis lost data'}`;
      const kept = { ...(inputs !== undefined && { inputs }), ...(value !== undefined && { value }) };
      return [key, { n, effect, tries, startedAt, ...kept, state: 'unknown', why, optional: true }];
    });
}

/** Why a successor asks about a `once` step that it has no record of. */
export function describeUnrecordedStep(predecessor: string): string {
  return `this run has not begun the step, but ${predecessor} may have run it before this run took its place`;
}
