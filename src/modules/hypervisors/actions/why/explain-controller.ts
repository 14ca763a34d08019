/** Answers `why` for a controller. */

import { asSentence } from '../../../../common/text/sentence.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { type ExplainEngine, noteOf, withReport } from '../../../../core/actions/explain.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import { reportText } from '../../../../core/reports/text.ts';
import { describeVerdict } from '../../../../core/reports/verdicts.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { stateAsNoteVerdict } from '../../outlook/fleet/hypervisor-status.ts';
import { describeState, obstacleSections } from './present-state.ts';

/** Explains `machine ctl1`, or its name alone. Returns undefined unless a job has checked such a controller. */
export async function whyController(
  { runs }: ExplainEngine,
  words: string,
  { controllers, now, zone }: FleetView,
): Promise<SubjectNote | undefined> {
  const typed = words.trim().replace(/^machine\s+/, '');
  const controller = controllers.find(({ name }) => name === typed);
  if (controller?.seenAt === undefined) return undefined;

  const { name, why, estimate, seenAt, obstacles } = controller;
  const state = describeState(controller);
  const headline = obstacles.length > 0 ? state : `${state} ${asSentence(why)}`;
  const sections = obstacleSections(controller, now, 'controller');
  if (estimate?.kind === 'dated') {
    sections.push({
      key: 'remarks',
      text: reportText`The job ${ROLL_SERVICES_JOB} should be done by ${{ day: estimate.at }}.`,
    });
  }
  sections.push({ key: 'checked', text: reportText`Nightshift last checked this on ${{ at: seenAt }}.` });

  const subject = `machine ${name}`;
  const latestNote = await runs.why(subject);
  const baseNote =
    latestNote ??
    noteOf({ run: '', at: toIso(seenAt) }, { subject, verdict: stateAsNoteVerdict(controller), why });
  const history = latestNote && [
    { at: latestNote.at, run: latestNote.run, text: describeVerdict(latestNote.note) },
  ];
  return { ...withReport(baseNote, { headline, sections }, zone), history };
}
