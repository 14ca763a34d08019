/** What has happened to a hypervisor, for `why`: its latest check, its latest reboot, and the notes of runs about it. */

import { isInTree, rootJobOf } from '../../../../common/run-names.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { type EpochMs, formatInstants, parseInstants } from '../../../../common/time/instant.ts';
import type { Note } from '../../../../core/engine/job.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import type { EarlierNote } from '../../../../core/engine/runs/runs.ts';
import { describeVerdict } from '../../../../core/reports/verdicts.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { Verdict } from '../../names/verdict.ts';
import { explainOutcome } from '../../obstacles/describe-outcome.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import type { RebootRecord } from '../../tables/reboots.ts';

const REBOOT_ENDS: Readonly<Record<RebootRecord['verdict'], string>> = {
  [Verdict.rebooted]: 'The reboot succeeded.',
  [Verdict.failed]: 'The attempt to patch it failed.',
  [Verdict.returnedToService]: 'It was returned to service without a reboot.',
};

export interface PastFacts {
  readonly status: HypervisorStatus;
  readonly seen: SeenHypervisor;
  readonly reboot?: RebootRecord | undefined;
}

/** The newest event comes first. */
export function listPastEvents(
  { status, seen: { answer: latestCheck }, reboot }: PastFacts,
  notes: readonly EarlierNote[],
): NonNullable<SubjectNote['history']> {
  const checkResult = latestCheck?.need === 'unclear' ? 'It could not be checked.' : 'It was checked.';
  // The check and the reboot are events of their own.
  const otherNotes = parseInstants(notes, { at: true }).filter(
    (note) => !isFailedCheck(note) && !(reboot && onlyRestates(reboot, note)),
  );
  const events = [
    latestCheck && { at: latestCheck.at, text: `${checkResult} ${asSentence(latestCheck.why)}` },
    reboot && { at: reboot.at, text: describeReboot(reboot, status), run: reboot.run },
    ...otherNotes.map((note) => ({ at: note.at, text: describeVerdict(note), run: note.run })),
  ];
  const newestFirst = events.filter((event) => event !== undefined).toSorted((a, b) => b.at - a.at);
  return formatInstants(newestFirst, { at: true });
}

export function isFailedCheck({ verdict }: Pick<Note, 'verdict'>): boolean {
  return verdict === 'not checked';
}

/** The details are left out if they explain the present state, which is shown above the history. */
function describeReboot(reboot: RebootRecord, { why }: HypervisorStatus): string {
  const [end, details] = [REBOOT_ENDS[reboot.verdict], explainOutcome(reboot)];
  return details === why ? end : `${end} ${asSentence(details)}`;
}

/** Whether a note only repeats the result of this reboot. Its own run writes such a note, and so do later campaigns. */
function onlyRestates(
  reboot: RebootRecord,
  { run, at, verdict }: Omit<EarlierNote, 'at'> & { readonly at: EpochMs },
): boolean {
  const expectedVerdict = reboot.verdict === Verdict.failed ? NEEDS_ATTENTION : reboot.verdict;
  if (verdict !== expectedVerdict) return false;
  const isFromSameRun = isInTree(reboot.run, run);
  const isFromLaterCampaign = rootJobOf(run) === CAMPAIGN_JOB && at >= reboot.at;
  return isFromSameRun || isFromLaterCampaign;
}
