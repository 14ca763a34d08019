/** Display labels for steps. Keys identify steps in stored journals and cannot change, but labels can. */
import type { JournalEntry } from '../engine/job.ts';
import { contributions } from '../module-api/contributions.ts';

/** Labels the steps of a module. The journal of the run supplies names that a key lacks, and may be empty. */
export type StepLabels = (journal: readonly JournalEntry[]) => (key: string) => string | undefined;

/** Returns a function that gives the label of a step. A step that no module knows is called by its key. */
export async function stepLabeller(journal: readonly JournalEntry[] = []): Promise<(key: string) => string> {
  const labellers = (await contributions('stepLabels')).map((labels) => labels(journal));
  // A later module takes precedence, because its keys may also match a general pattern of an earlier module.
  return (key) => labellers.map((label) => label(key)).findLast(Boolean) ?? key;
}

/** Labels each step by the first pattern that matches its whole key. `$1` in a label stands for the first group. */
export function labelsByPattern(labels: readonly (readonly [key: RegExp, label: string])[]): StepLabels {
  return () => (key) => {
    const match = labels.find(([pattern]) => pattern.test(key));
    return match && key.replace(...match);
  };
}
