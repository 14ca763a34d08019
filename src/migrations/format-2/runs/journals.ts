/** Gives the steps of earlier releases what later steps declare, and their results the fields that replays read. */

import { isMapping } from '../../../common/is-mapping.ts';
import { entriesOf, type JournalEntry, type StepRecord } from '../../../core/engine/execution/journal.ts';
import type { Json } from '../../../core/engine/job.ts';
import type { StoredData } from '../../stored-data.ts';
import { withPhases } from './hypervisor-steps.ts';
import { labelSteps } from './step-labels.ts';
import {
  forEachRun,
  type Journal,
  mayContinue,
  readJournal,
  readResult,
  type StoredRun,
  withResult,
  writeSteps,
} from './stored-runs.ts';
import { withNamesAndTargets } from './yaml-steps.ts';

export async function convertJournals(data: StoredData): Promise<void> {
  await forEachRun(data, async (run) => {
    const journal = await readJournal(data, run);
    const changed = describeSteps(run.fields.job ?? '', journal);
    if (mayContinue(run))
      for (const [key, record] of journal) {
        const result = await completeResult(data, run, [key, changed.get(key) ?? record]);
        if (result !== undefined) changed.set(key, withResult(changed.get(key) ?? record, result));
      }
    await writeSteps(data, run, changed);
  });
}

/** The steps that get a label, a phase, a name, a target or details. */
function describeSteps(job: string, journal: Journal): Map<string, StepRecord> {
  const steps = labelSteps(job, withPhases(withNamesAndTargets(entriesOf(journal))));
  const changed = steps.filter((step) => isDescribedAnew(step, journal.get(step.key)!));
  return new Map(changed.map(({ key, ...step }) => [key, { ...journal.get(key)!, ...step }]));
}

function isDescribedAnew(step: JournalEntry, stored: StepRecord): boolean {
  return (['label', 'phase', 'name', 'target', 'details'] as const).some(
    (field) => step[field] !== stored[field],
  );
}

/** Undefined if the result lacks nothing. */
async function completeResult(
  data: StoredData,
  run: StoredRun,
  step: readonly [string, StepRecord],
): Promise<Json | undefined> {
  const [key, { state, value, blob, label = '' }] = step;
  // A job of the site's own may have rebooted a hypervisor.
  const isOutcome = key.startsWith('remember ') && label.startsWith('Save the result for ');
  if (isOutcome) return state === 'done' && value === undefined && blob === undefined ? {} : undefined;
  if (key.startsWith('end of ')) {
    const end = await readResult(data, run, step);
    if (!isMapping<Json>(end) || typeof end.id !== 'string' || !('notes' in end) || 'job' in end)
      return undefined;
    return { ...end, job: (await data.redis.hget(`${data.prefix}:run:${end.id}`, 'job')) ?? end.id };
  }
  return undefined;
}
