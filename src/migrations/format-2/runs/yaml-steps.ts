/** Up to 0.4.0, the steps of YAML jobs declared neither their name nor their target. This reads both from their keys. */
import type { JournalEntry } from '../../../core/engine/job.ts';

/** The step with which a target starts a phase. */
const START_KEY = /^(?:window from|phase \d+ on) (.+)$/;

/** Only a run that such a release has begun has no label on its selection of targets. */
export function withNamesAndTargets(journal: readonly JournalEntry[]): readonly JournalEntry[] {
  const isEarlier = journal.some(({ key, label }) => key === 'targets' && label === undefined);
  return isEarlier ? journal.map((step) => (step.target === undefined ? upgradeStep(step) : step)) : journal;
}

function upgradeStep(step: JournalEntry): JournalEntry {
  const [, started] = START_KEY.exec(step.key) ?? [];
  if (started !== undefined) return { ...step, target: started };
  const key = step.state === 'skipped' ? step.key.replace(/^unless /, '') : step.key;
  const [, name, target] = /^(\S+) (.+)$/.exec(key) ?? [];
  return { ...step, name, target };
}
