/**
 * The answer to `why` for a hypervisor: its present state first, then what has happened to it, with dates. A note is what
 * a run has recorded about the hypervisor, such as the reason for skipping it.
 */

import { toIso } from '../../../../common/time/instant.ts';
import { noteOf, withReport } from '../../../../core/actions/explain.ts';
import type { EarlierNote, SubjectNote } from '../../../../core/engine/runs/runs.ts';
import { Verdict } from '../../names/verdict.ts';
import { isPlanned, stateAsNoteVerdict } from '../../outlook/fleet/hypervisor-status.ts';
import { isFailedCheck, listPastEvents, type PastFacts } from './past-events.ts';
import { describePresentState, type StateFacts } from './present-state.ts';

interface ExplanationFacts extends StateFacts, PastFacts {
  /** The latest note of any run. */
  readonly latestNote?: SubjectNote | undefined;
  readonly earlierNotes?: readonly EarlierNote[];
}

export function explainHypervisor(facts: ExplanationFacts): SubjectNote {
  const { status, earlierNotes = [], zone } = facts;
  // The status has the result of the latest check, so a note about a failed check adds nothing.
  const latest = facts.latestNote && !isFailedCheck(facts.latestNote.note) ? facts.latestNote : undefined;
  // A note is current if its run is responsible for the present state.
  const isCurrent = latest !== undefined && latest.run === status.run;
  const presentState = describePresentState(facts, isCurrent ? latest.note : undefined);

  const isRunStillWaiting = isCurrent && status.label === 'blocked';
  // A run that has left it for a later night is no event.
  const isToldAbove = isPlanned(status) && latest?.note.verdict === Verdict.notStarted;
  const latestPastNotes =
    latest === undefined || isRunStillWaiting || isToldAbove
      ? []
      : [{ ...latest.note, run: latest.run, at: latest.at }];
  return {
    ...withReport(latest ?? noteFromStatus(facts), presentState, zone),
    isCurrent,
    history: listPastEvents(facts, [...latestPastNotes, ...earlierNotes]),
  };
}

/** The JSON of `why` always has a note, even if no run has written one. */
function noteFromStatus({ status, seen }: StateFacts): SubjectNote {
  const hasCheckFailed = status.state === 'unknown' && seen.answer !== undefined;
  const verdict = hasCheckFailed ? 'not checked' : stateAsNoteVerdict(status);
  return noteOf(
    { run: status.run ?? '', at: toIso(status.seenAt) },
    { subject: `hypervisor ${status.name}`, verdict, why: status.why },
  );
}
