/** The result of each step on each target of a YAML job, read from the journal and the notes of its run. */

import { byName } from '../../../common/names.ts';
import type { JournalEntry } from '../../engine/job.ts';
import { isOver, type RunDetails } from '../../engine/runs/runs.ts';
import { upgradeEarlierJournal } from '../../yaml-jobs/earlier-releases.ts';
import { codeOfTarget } from '../../yaml-jobs/targets/target-results.ts';
import type { Badge } from './blocks.ts';
import { byUrgency } from './icons.ts';
import { RUN_BADGES } from './run-labels.ts';

export interface HostRow extends Badge {
  readonly name: string;
  readonly why: string | undefined;
  /** By the name of the step. Steps that have not begun on this host are missing. */
  readonly steps: ReadonlyMap<string, JournalEntry>;
}

export interface HostGrid {
  /** The names of the steps, in the order in which they first began. */
  readonly steps: readonly string[];
  /** Failures first. */
  readonly hosts: readonly HostRow[];
}

const VERDICTS = new Map<string | undefined, Badge>([
  ['needs you', { tone: 'failed', word: 'failed' }],
  ['done', { tone: 'done', word: 'succeeded' }],
  ['skipped', { tone: 'skipped', word: 'skipped' }],
  ['held', { tone: 'skipped', word: 'skipped' }],
]);

const INTERRUPTED: Badge = { tone: 'needs', word: 'interrupted' };

/** These share the verdict of a failure. */
const CODES = new Map<string | undefined, Badge>([
  [codeOfTarget('undecided'), RUN_BADGES['needs-decision']],
  [codeOfTarget('interrupted'), INTERRUPTED],
]);

/** The notes about targets, by name. */
function targetNotes({ notes }: Pick<RunDetails, 'notes'>) {
  return new Map(
    notes
      .filter(({ verdict }) => VERDICTS.has(verdict))
      .map((note) => [note.subject.slice(note.subject.indexOf(' ') + 1), note]),
  );
}

/** Undefined unless the run has worked on targets. */
export function hostGrid(
  run: Pick<RunDetails, 'notes' | 'state' | 'acting'>,
  journal: readonly JournalEntry[],
): HostGrid | undefined {
  const selection = journal.find(({ key }) => key === 'targets');
  if (!run.acting || selection === undefined) return undefined;
  const notes = targetNotes(run);
  // A very long list of targets is not in the journal itself. Its targets then appear as they end.
  const chosen = selection.value as { order?: { name: string }[] } | undefined;
  const names = [...(chosen?.order ?? []).map(({ name }) => name), ...notes.keys()].toSorted(byName);
  const stepsOf = new Map(names.map((name) => [name, new Map<string, JournalEntry>()]));
  const steps = new Set<string>();
  for (const entry of upgradeEarlierJournal(journal)) {
    const { name, phase, state, target = '' } = entry;
    const own = stepsOf.get(target);
    // An `unless` stands for its step only if it has skipped that step.
    if (name === undefined || own === undefined || (phase === 'unless' && state !== 'skipped')) continue;
    // Of several records, such as the items of `forEach`, a failure counts most and a skipped one least.
    const earlier = own.get(name);
    if (earlier === undefined || (earlier.state !== 'failed' && state !== 'skipped')) own.set(name, entry);
    steps.add(name);
  }
  const hosts = [...stepsOf].map(([name, own]): HostRow => {
    const note = notes.get(name);
    return {
      name,
      why: note?.why,
      steps: own,
      ...(CODES.get(note?.code) ?? VERDICTS.get(note?.verdict) ?? unfinished(run, own.size > 0)),
    };
  });
  return steps.size === 0 ? undefined : { steps: [...steps], hosts: hosts.toSorted(byUrgency) };
}

function unfinished({ state }: Pick<RunDetails, 'state'>, hasBegun: boolean): Badge {
  if (!hasBegun) return { tone: 'next', word: 'not started' };
  return isOver(state) ? INTERRUPTED : { tone: 'running', word: 'running' };
}
