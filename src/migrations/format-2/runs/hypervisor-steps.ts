/** Gives the steps in the journals of earlier releases the phase and the details that today's steps declare. */
import type { JournalEntry } from '../../../core/engine/job.ts';
import { precautionDetails } from '../../../modules/hypervisors/names/precaution.ts';

const PHASES: readonly (readonly [key: RegExp, phase: string])[] = [
  [/^cordon /, 'disable'],
  [/^guests of /, 'drain'],
  [/^state of /, 'preparation'],
  [/^(update|install updates on|check the update of|reboot|reset) \S+$|^wait for \S+ to answer$/, 'reboot'],
  [/^prove /, 'checks'],
  [/^verify the fixes of /, 'fixes'],
  [/^uncordon /, 'enable'],
];
const PRECAUTION_KEYS = [
  [/^silence \S+$/, 'take', 'silence'],
  [/^unsilence \S+$/, 'undo', 'silence'],
  [/^hold off (.+) for \S+$/, 'take', 'hold-off'],
  [/^let go (.+) for \S+$/, 'undo', 'hold-off'],
  [/^look at (.+) for \S+$/, 'observe', 'role'],
  [/^prepare (.+) for \S+$/, 'take', 'role'],
  [/^restore (.+) for \S+$/, 'undo', 'role'],
] as const;
const MOVE_KEY = /^(migrate cold|migrate|stop|move) (\S+) (?:off|to) /;
const WORK_KEY = /^(cordon |state of |wait for \S+ to answer$|(migrate|move) \S+ (off|to) )/;
const START_KEY = /^start (\S+) on /;
const HOW_BY_VERB: Readonly<Record<string, string>> = { 'migrate cold': 'cold', stop: 'stop' };

/** In a run that has worked on no hypervisor, a key such as `update web1` means something else. */
export function withPhases(journal: readonly JournalEntry[]): readonly JournalEntry[] {
  const hasOldWork = journal.some(({ key, label }) => label === undefined && WORK_KEY.test(key));
  return hasOldWork ? journal.map(withPhase) : journal;
}

/** Up to 0.4.0, steps declared neither their phase nor what they worked on. This reads both from the key. */
export function withPhase(step: JournalEntry): JournalEntry {
  const isFromLaterRelease = step.label !== undefined || step.phase !== undefined;
  if (isFromLaterRelease) return step;
  for (const [key, does, precaution] of PRECAUTION_KEYS) {
    const match = key.exec(step.key);
    if (match !== null) return { ...step, details: precautionDetails(does, precaution, match[1]) };
  }
  const [, started] = START_KEY.exec(step.key) ?? [];
  if (started !== undefined) return { ...step, details: { id: started, by: 'start' } };
  const [, verb, id] = MOVE_KEY.exec(step.key) ?? [];
  if (verb === undefined) return { ...step, phase: PHASES.find(([key]) => key.test(step.key))?.[1] };
  const details = { ...(step.details as object | undefined), id, by: HOW_BY_VERB[verb] ?? 'live' };
  return { ...step, phase: 'drain', details };
}
