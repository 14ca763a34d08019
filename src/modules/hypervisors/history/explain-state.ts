/** The answer to `why` for a hypervisor: its present state first, then what has happened to it, with dates. */

import { isInTree, rootJobOf } from '../../../common/run-names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { noteOf, withReport } from '../../../core/actions/explain.ts';
import { evidenceSection } from '../../../core/actions/why-report.ts';
import type { Note } from '../../../core/engine/job.ts';
import type { EarlierNote, SubjectNote } from '../../../core/engine/runs/runs.ts';
import type { ReportSection, StructuredReport } from '../../../core/reports/report.ts';
import { withoutColumn } from '../../../core/reports/sheet.ts';
import { joinSentences, type ReportText, reportText } from '../../../core/reports/text.ts';
import { describeVerdict } from '../../../core/reports/verdicts.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { Verdict } from '../names/verdict.ts';
import { explainOutcome } from '../state/describe-outcome.ts';
import {
  displayedLabel,
  type HypervisorStatus,
  type MachineStatus,
  stateAsNoteVerdict,
} from '../state/hypervisor-status.ts';
import { describeAge, mergeAlike } from '../state/obstructed.ts';
import type { SeenHypervisor } from '../tables/last-seen.ts';
import type { RebootRecord } from '../tables/reboots.ts';

interface ExplanationFacts {
  readonly status: HypervisorStatus;
  readonly seen: SeenHypervisor;
  readonly reboot?: RebootRecord | undefined;
  /** The latest note of any run. */
  readonly latestNote?: SubjectNote | undefined;
  readonly earlierNotes?: readonly EarlierNote[];
  /** The day by which the campaign should have rebooted it. */
  readonly expectedBy?: string | undefined;
  readonly now: EpochMs;
  readonly zone: string;
}

const STATE_PHRASES: Readonly<Record<HypervisorStatus['label'], string>> = {
  failed: 'has failed and needs attention',
  down: 'is down',
  unknown: 'is in an unknown state',
  'in-progress': 'is in progress',
  'in-maintenance': 'is in maintenance',
  blocked: 'needs a reboot but is blocked',
  skipped: 'is skipped',
  disabled: 'is disabled',
  'needs-update': 'needs an update',
  'needs-reboot': 'needs a reboot',
  rebooted: 'is patched',
  'up-to-date': 'is patched',
};

const REBOOT_ENDS: Readonly<Record<RebootRecord['verdict'], string>> = {
  [Verdict.rebooted]: 'The reboot succeeded.',
  [Verdict.failed]: 'The attempt to patch it failed.',
  [Verdict.returnedToService]: 'It was returned to service without a reboot.',
};

export function explainHypervisor(facts: ExplanationFacts): SubjectNote {
  const { status, zone } = facts;
  // A note that the host could not be checked is ignored, because the status has the result of the latest check.
  const runNote = facts.latestNote?.note.verdict === 'not checked' ? undefined : facts.latestNote;
  // The note is current if it comes from the run that is responsible for the present state.
  const isCurrent = runNote !== undefined && runNote.run === status.run;
  // The current note of a blocked hypervisor describes a wait that has not ended, so it is not part of the history.
  const describesOpenWait = isCurrent && status.label === 'blocked';
  const hasCheckFailed = status.state === 'unknown' && facts.seen.answer !== undefined;
  const verdict = hasCheckFailed ? 'not checked' : stateAsNoteVerdict(status);
  const noteToExtend =
    runNote ??
    noteOf(
      { run: status.run ?? '', at: status.seenAt },
      { subject: `hypervisor ${status.name}`, verdict, why: status.why },
    );
  return {
    ...withReport(noteToExtend, describeCurrentState(facts, isCurrent ? runNote.note : undefined), zone),
    isCurrent,
    history: listHistory({ ...facts, latestNote: describesOpenWait ? undefined : runNote }),
  };
}

export function describeState(status: MachineStatus): string {
  const phrase = isPlanned(status)
    ? 'needs a reboot, and is waiting for its turn'
    : STATE_PHRASES[displayedLabel(status)];
  return `${status.name} ${phrase}.`;
}

/** The label "skipped" also covers a hypervisor that a later campaign takes by itself, unless somebody has claimed it. */
function isPlanned({ label, obstacles }: MachineStatus): boolean {
  const endsByItself = obstacles.every(({ who, code }) => who === 'nobody' && code !== 'claimed');
  return label === 'skipped' && obstacles.length > 0 && endsByItself;
}

/** `note` has the details of the run that is responsible for the current state. */
function describeCurrentState(facts: ExplanationFacts, note: Note | undefined): StructuredReport {
  const { status } = facts;
  const state = describeState(status);
  const isWait = note?.verdict === 'waits' && note.until !== undefined;
  const parts = isWait ? describeWait(facts, note) : describeWithoutWait(facts);
  const sheet = note?.sheet && parts.repeatedColumns.reduce(withoutColumn, note.sheet);
  const { checkedAt } = parts;
  return {
    headline: status.obstacles.length > 0 ? state : `${state} ${asSentence(status.why)}`,
    sections: [
      ...parts.obstacles,
      { key: 'remarks', text: joinSentences(parts.remarks) },
      { key: 'servers', sheet },
      { key: 'details', items: (note?.lines ?? []).map((text) => ({ text })) },
      evidenceSection(note?.evidence),
      {
        key: 'checked',
        text: checkedAt && reportText`Nightshift last checked this on ${{ at: checkedAt }}.`,
      },
    ],
  };
}

interface StateParts {
  readonly obstacles: readonly ReportSection[];
  readonly remarks: readonly ReportText[];
  /** The columns of the note's table of servers that would only repeat the obstacles. */
  readonly repeatedColumns: readonly string[];
  readonly checkedAt?: string;
}

const COLUMNS_IN_OBSTACLES = ['notified', 'from'];

/** The note of a wait already says that the hypervisor is disabled, and gives the commands to record an answer. */
function describeWait(facts: ExplanationFacts, note: Note): StateParts {
  const { status, now } = facts;
  const remarks = listRemarks(facts);
  const doesOnlyNoteNameServers = status.obstacles.every(({ code }) => code === 'unexplained');
  if (doesOnlyNoteNameServers)
    return {
      obstacles: [{ key: 'wait', text: describeVerdict(note) }],
      remarks,
      repeatedColumns: ['notified'],
    };
  return {
    obstacles: obstacleSections(withoutActions(status), now),
    remarks,
    repeatedColumns: COLUMNS_IN_OBSTACLES,
  };
}

function describeWithoutWait(facts: ExplanationFacts): StateParts {
  const { status, now } = facts;
  return {
    obstacles: obstacleSections(status, now),
    remarks: [...remarkIfDisabled(facts), ...listRemarks(facts)],
    repeatedColumns: COLUMNS_IN_OBSTACLES,
    checkedAt: status.label === 'failed' ? undefined : status.obstacles[0]?.checkedAt,
  };
}

function remarkIfDisabled({ status: { label, obstacles }, seen }: ExplanationFacts): string[] {
  const isAlreadyMentioned =
    label === 'disabled' ||
    label === 'failed' ||
    obstacles.some(({ code }) => code === 'disabled' || code === 'disabled-after-loss');
  if (seen.disabled === undefined || isAlreadyMentioned) return [];
  return ['It is disabled in Nova, so no new servers are placed on it.'];
}

function listRemarks({ status: { roles }, expectedBy }: ExplanationFacts): ReportText[] {
  const remarks: ReportText[] = [];
  if (expectedBy !== undefined)
    remarks.push(reportText`The campaign is expected to reboot it by ${{ day: expectedBy }}.`);
  if (roles !== undefined) remarks.push(`Host roles: ${roles}.`);
  return remarks;
}

function withoutActions(status: HypervisorStatus): HypervisorStatus {
  return { ...status, obstacles: status.obstacles.map((obstacle) => ({ ...obstacle, actions: [] })) };
}

/** Every obstacle with its next step, and its age unless it is new or as old as the need for a reboot. */
export function obstacleSections(
  { name, obstacles, unpatchedSince }: MachineStatus,
  now: EpochMs,
  noun = 'hypervisor',
): ReportSection[] {
  const items = mergeAlike(obstacles).map(({ code, cause, since, nextStep, actions }) => {
    const isAgeObvious = [toIso(now), unpatchedSince].some(
      (time) => time !== undefined && Math.abs(Date.parse(time) - Date.parse(since)) < DAY_MS / 2,
    );
    const age = isAgeObvious ? '' : reportText`This has been so since ${{ day: since }}.`;
    return { code, text: joinSentences([cause, age, nextStep]), actions };
  });
  const age = describeAge({ names: [name], unpatchedSince }, now, noun);
  return [
    { key: 'obstacles', items },
    { key: 'age', text: age },
  ];
}

/** The newest event comes first. */
function listHistory({
  seen: { answer },
  reboot,
  latestNote,
  earlierNotes = [],
  status,
}: ExplanationFacts): NonNullable<SubjectNote['history']> {
  const checked = answer?.need === 'unclear' ? 'It could not be checked.' : 'It was checked.';
  const newestNotes = latestNote ? [{ ...latestNote.note, run: latestNote.run, at: latestNote.at }] : [];
  // A reboot is in the list already, and so is a check.
  const notes = [...newestNotes, ...earlierNotes].filter(
    (note) => !(reboot && onlyRestates(reboot, note)) && note.verdict !== 'not checked',
  );
  const events = [
    answer && { at: toIso(answer.at), text: `${checked} ${asSentence(answer.why)}` },
    reboot && { at: toIso(reboot.at), text: describeReboot(reboot, status), run: reboot.run },
    ...notes.map((note) => ({ at: note.at, text: describeVerdict(note), run: note.run })),
  ];
  return events.filter((event) => event !== undefined).toSorted((a, b) => compareText(b.at, a.at));
}

/** The details are left out if they explain the present state, which is shown above the history. */
function describeReboot(reboot: RebootRecord, { why }: HypervisorStatus): string {
  const [end, details] = [REBOOT_ENDS[reboot.verdict], explainOutcome(reboot)];
  return details === why ? end : `${end} ${asSentence(details)}`;
}

/** Whether a note only repeats the result of this reboot. Its own run writes such a note, and so do later campaigns. */
function onlyRestates(reboot: RebootRecord, { run, at, verdict }: EarlierNote): boolean {
  const expectedVerdict = reboot.verdict === Verdict.failed ? NEEDS_ATTENTION : reboot.verdict;
  if (verdict !== expectedVerdict) return false;
  const isFromSameRun = isInTree(reboot.run, run);
  const isFromLaterCampaign = rootJobOf(run) === CAMPAIGN_JOB && Date.parse(at) >= reboot.at;
  return isFromSameRun || isFromLaterCampaign;
}
