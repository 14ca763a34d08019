/** Answers `why` for a hypervisor that a job has seen or a person has claimed. */

import { quoteReason } from '../../../common/text/no-reason.ts';
import { type ExplainEngine, noteOf, withReport, withRunNote } from '../../../core/actions/explain.ts';
import { presentReport } from '../../../core/actions/why-report.ts';
import type { SubjectNote } from '../../../core/engine/runs/records.ts';
import { toSentences } from '../../../core/reports/text.ts';
import { explainHypervisor } from '../history/explain-state.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { describeNotified, describePlannedRestarts } from '../state/describe-restarts.ts';
import { expectedBy } from '../state/fleet-outlook.ts';
import type { FleetView } from '../state/fleet-view.ts';
import type { HypervisorStatus } from '../state/hypervisor-status.ts';
import { listClaims } from './claims.ts';

/** Explains `hypervisor hv19`, or its name alone. */
export async function whyHypervisor(
  engine: ExplainEngine,
  words: string,
  view: FleetView,
): Promise<SubjectNote | undefined> {
  const { observed, hypervisors, forecast, now, zone } = view;
  const { control, runs } = engine;
  const typed = words.trim().replace(/^hypervisor\s+/, '');
  const found = findHypervisor(typed, [...observed.keys()]);
  const name = typeof found === 'string' ? found : typed;
  const subject = `hypervisor ${name}`;
  const latestNote = await runs.why(subject);
  const { seen, reboot } = observed.get(name) ?? {};
  const status = hypervisors.find((candidate) => candidate.name === name);
  const detailedNote = latestNote && status && (await readResponsibleNote(engine, status, latestNote));
  const earlierNotes = await runs.earlierNotes(subject);
  const facts = { reboot, latestNote: detailedNote, earlierNotes, now, zone };
  const story =
    seen &&
    status &&
    explainHypervisor({ ...facts, status, seen, expectedBy: expectedBy(status, forecast, now) });
  const claim = (await listClaims(control, now)).find(({ hypervisor }) => hypervisor === name);
  if (claim === undefined) return story && status && withDueRestarts(story, status, view);

  // A claim is the whole answer if no job has seen the hypervisor, and only a remark if its state is more urgent.
  const { by, reason, since, until } = claim;
  const claimNote = noteOf(
    { run: by, at: since },
    { subject, verdict: 'claimed', why: reason, since, until },
  );
  if (story === undefined) return withRunNote(claimNote, latestNote);
  if (status?.state === 'claimed') return { ...story, ...claimNote, isCurrent: true };
  const { headline, sections } = presentReport(story);
  const remark = { key: 'claim', text: `${quoteReason(`${by} has claimed this hypervisor`, reason)}.` };
  return withReport(story, { headline, sections: [...sections, remark] }, zone);
}

/** A restart whose time has come is no obstacle any more, but it is still to be expected. */
function withDueRestarts(
  story: SubjectNote,
  { name, obstacles }: HypervisorStatus,
  { restarts, zone }: FleetView,
): SubjectNote {
  const coming = restarts.find(({ hypervisor }) => hypervisor === name);
  if (coming === undefined || obstacles.some(({ code }) => code === 'restart-planned')) return story;
  const { headline, sections } = presentReport(story);
  const text = toSentences(describePlannedRestarts(coming), describeNotified(coming.servers));
  return withReport(story, { headline, sections: [...sections, { key: 'restarts', text }] }, zone);
}

/**
 * Prefers the note of the run that is waiting for the hypervisor or has failed on it, because that note has the details.
 * The latest note may be a shorter one that a campaign has written since.
 */
async function readResponsibleNote(
  { runs }: ExplainEngine,
  { label, run }: HypervisorStatus,
  latest: SubjectNote,
): Promise<SubjectNote> {
  const mayBeShortened =
    label === 'blocked' || (label === 'failed' && latest.note.verdict === NEEDS_ATTENTION);
  if (run === undefined || !mayBeShortened) return latest;
  const notes = (await runs.getWithoutChildren(run))?.notes ?? [];
  const note = notes.find(({ subject }) => subject === latest.note.subject);
  return note === undefined ? latest : { ...latest, run, note };
}
