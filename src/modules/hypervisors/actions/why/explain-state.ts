/** The present state of a hypervisor, for `why`. A note is what a run has recorded about it, such as the reason for skipping it. */

import { toIso } from '../../../../common/time/instant.ts';
import { noteOf, withReport } from '../../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../../core/engine/runs/runs.ts';
import { stateAsNoteVerdict } from '../../outlook/fleet/hypervisor-status.ts';
import { describePresentState, type StateFacts } from './present-state.ts';

interface ExplanationFacts extends StateFacts {
  /** The latest note of any run. */
  readonly latestNote?: SubjectNote | undefined;
}

export function explainHypervisor(facts: ExplanationFacts): SubjectNote {
  const { status, zone } = facts;
  // The status has the result of the latest check, so a note about a failed check adds nothing.
  const latest =
    facts.latestNote && facts.latestNote.note.verdict !== 'not checked' ? facts.latestNote : undefined;
  // A note is current if its run is responsible for the present state.
  const isCurrent = latest !== undefined && latest.run === status.run;
  const presentState = describePresentState(facts, isCurrent ? latest.note : undefined);
  return { ...withReport(latest ?? noteFromStatus(facts), presentState, zone), isCurrent };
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
