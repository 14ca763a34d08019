/** The runs whose work goes on after their end, because they have stored a row on which later runs act. */
import { defineTable } from '../table-name.ts';

/**
 * By run. The changes of a run that is `in force` are no orphans, even once the run has been deleted. Accepting a loss of
 * data makes each `outdated`, because somebody may have changed or ended its work in the time that was lost.
 */
export const STANDING_RUNS = defineTable<'in force' | 'outdated'>('standing runs');
