/** Describes the present state of a machine for `why`, with its obstacles and their next steps. */

import { asSentence } from '../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { evidenceSection } from '../../../../core/actions/why-report.ts';
import type { Note } from '../../../../core/engine/job.ts';
import type { ReportAction, ReportSection, StructuredReport } from '../../../../core/reports/report.ts';
import { withoutColumn } from '../../../../core/reports/sheet.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { describeVerdict } from '../../../../core/reports/verdicts.ts';
import { incidentItem } from '../../harm/incidents/describe-incident.ts';
import { type Incident, isAway, isInHand } from '../../harm/incidents/incidents.ts';
import { claimHost, listRemedies } from '../../harm/incidents/ways-on.ts';
import { acceptAction } from '../../machine/probes/steps/accepted-differences.ts';
import { SERVERS_DOWN } from '../../names/reason.ts';
import { formatDoneWith } from '../../names/work.ts';
import { isLaterTurn } from '../../obstacles/ends-by-itself.ts';
import type { HypervisorObstacle } from '../../obstacles/obstacle-types.ts';
import { findFailedMove } from '../../outlook/fleet/failed-move-obstacles.ts';
import {
  displayedLabel,
  type HypervisorStatus,
  isPlanned as hasDate,
  type MachineStatus,
} from '../../outlook/fleet/hypervisor-status.ts';
import { describeAge, mergeAlike } from '../../outlook/fleet/obstructed.ts';
import { describeGain, describeRebootDate } from '../../outlook/fleet/planned-reboot.ts';
import { findRejectedKernel } from '../../outlook/fleet/stopped-kernel.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import { presentFindings } from '../../tables/repair-checks.ts';
import type { LostServer } from '../../tables/watched-servers.ts';

export interface StateFacts {
  readonly status: HypervisorStatus;
  readonly seen: SeenHypervisor;
  /** The incidents on this hypervisor, and those that it is waiting for. */
  readonly incidents?: readonly Incident[];
  readonly failedMoves?: readonly LostServer[] | undefined;
  /** The day by which the campaign should have rebooted it. */
  readonly expectedBy?: EpochMs | undefined;
  /** A sentence on what that day depends on. */
  readonly dateCondition?: string;
  /** Its deadline, if it has one. */
  readonly dueAt?: EpochMs | undefined;
  /** What the rejection of a kernel means for it. */
  readonly wayBack?: string | undefined;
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

export function describeState(status: MachineStatus): string {
  if (findRejectedKernel(status) !== undefined && hasDate(status))
    return `${status.name} is planned for a reboot that replaces its rejected kernel.`;
  const label = displayedLabel(status);
  if (
    status.newSystem !== undefined &&
    (label === 'blocked' || label === 'needs-reboot' || isPlanned(status))
  )
    return `${status.name} is to be ${formatDoneWith(status.newSystem)}${label === 'blocked' ? ', but is blocked' : ''}.`;
  const phrase = isPlanned(status)
    ? 'needs a reboot, and is planned for a later night'
    : STATE_PHRASES[label];
  return `${status.name} ${phrase}.`;
}

/** The label "skipped" also covers a hypervisor that a later campaign takes by itself, unless somebody has claimed it. */
function isPlanned({ label, obstacles }: MachineStatus): boolean {
  const endsByItself = obstacles.every(({ who, code }) => who === 'nobody' && code !== 'claimed');
  return label === 'skipped' && obstacles.length > 0 && endsByItself;
}

/** `note` comes from the run that is responsible for the present state. It may have a table of servers and evidence. */
export function describePresentState(facts: StateFacts, note: Note | undefined): StructuredReport {
  const { status } = facts;
  const date = findRejectedKernel(status) === undefined ? describeRebootDate(status, facts) : undefined;
  if (date !== undefined && !facts.incidents?.length) return describePlannedState(facts, date);
  const isInRepair = status.label === 'failed' && facts.incidents?.some(isInHand);
  const state = isInRepair ? `${status.name} has failed, and is claimed.` : describeState(status);
  const isWaitingForServers = note?.verdict === 'waits' && note.until !== undefined;
  const parts = isWaitingForServers ? describeWhileWaiting(facts, note) : describeWhileNotWaiting(facts);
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
        text:
          checkedAt === undefined
            ? undefined
            : reportText`Nightshift last checked this on ${{ at: checkedAt }}.`,
      },
    ],
  };
}

/** Nothing is wrong, so the date says more than the age of the wait or the time of the check. */
function describePlannedState(facts: StateFacts, date: string): StructuredReport {
  const { status, seen, dateCondition = '' } = facts;
  const items = mergeAlike(status.obstacles).map(({ code, cause, nextStep, actions }) => ({
    code,
    text: joinSentences([cause, isLaterTurn({ code }) ? '' : nextStep]),
    actions,
  }));
  const remarks = [
    dateCondition,
    ...remarkIfDisabled(facts),
    ...listRemarks({ ...facts, expectedBy: undefined }),
  ];
  return {
    headline: `${status.name} should ${describeGain(seen.answer)} ${date}.`,
    sections: [
      { key: 'obstacles', items },
      { key: 'remarks', text: joinSentences(remarks) },
    ],
  };
}

interface StateParts {
  readonly obstacles: readonly ReportSection[];
  readonly remarks: readonly ReportText[];
  /** The columns of the note's table of servers that would only repeat the obstacles. */
  readonly repeatedColumns: readonly string[];
  readonly checkedAt?: EpochMs;
}

const COLUMNS_IN_OBSTACLES = ['notified', 'from'];

/** The run's note already says that the hypervisor is disabled, and gives the commands to record an owner's answer. */
function describeWhileWaiting(facts: StateFacts, note: Note): StateParts {
  const { status, now } = facts;
  const remarks = listRemarks(facts);
  // Without a cause in any obstacle, only the note names the servers.
  const lacksCauses = status.obstacles.every(({ code }) => code === 'unexplained');
  if (lacksCauses)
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

function describeWhileNotWaiting(facts: StateFacts): StateParts {
  const { status } = facts;
  return {
    obstacles: describeIncidentsAndObstacles(facts),
    remarks: [...remarkIfDisabled(facts), ...listRemarks(facts)],
    repeatedColumns: COLUMNS_IN_OBSTACLES,
    checkedAt: status.label === 'failed' ? undefined : status.obstacles[0]?.checkedAt,
  };
}

/** An incident takes the place of the obstacles that it has caused. */
function describeIncidentsAndObstacles(facts: StateFacts): ReportSection[] {
  const { status, incidents = [], now } = facts;
  // The incident does not say that its host is disabled, so that obstacle stays.
  const isHarmedServer = (one: HypervisorObstacle): boolean =>
    one.server !== undefined && findFailedMove(one, facts) !== undefined;
  const isTold = (one: HypervisorObstacle): boolean =>
    incidents.length > 0 && (FROM_INCIDENTS.has(one.code) || isHarmedServer(one));
  const [obstacles, ...others] = obstacleSections(
    { ...status, obstacles: status.obstacles.filter((one) => !isTold(one)) },
    now,
  );
  const items = incidents.map((incident) => {
    const own = seenFrom(status.name, incident);
    const item = incidentItem(own);
    return {
      ...item,
      actions: [...listRemedies(own), ...listRareRemedies(status.name, own)],
      subject: item.subject === status.name ? undefined : item.subject,
      code: status.obstacles.find(isTold)?.code ?? item.code,
    };
  });
  const failure = incidents
    .flatMap(({ troubles }) => troubles)
    .find(({ kind, host }) => kind === 'failed' && host === status.name);
  const isAbridged =
    failure?.kind === 'failed' &&
    (isAway(failure.failure) || failure.failure.record.reason?.code === SERVERS_DOWN);
  return [
    { ...obstacles!, items: [...items, ...(obstacles?.items ?? [])] },
    ...(isAbridged ? [{ key: 'finding', text: asSentence(status.why) }] : []),
    ...others,
  ];
}

const FROM_INCIDENTS = new Set(['reboot-failed', 'breaker-open']);

/** Whoever asks about a host reads of its own trouble first, with the way back even if it is claimed. */
function seenFrom(name: string, incident: Incident): Incident {
  const { own = [], others = [] } = Object.groupBy(incident.troubles, ({ host }) =>
    host === name ? 'own' : 'others',
  );
  return { ...incident, troubles: [...own.map((trouble) => ({ ...trouble, claim: undefined })), ...others] };
}

/** `status` and the mails only point to these. */
function listRareRemedies(name: string, { troubles }: Incident): ReportAction[] {
  const trouble = troubles.find(({ kind, host }) => kind === 'failed' && host === name);
  if (trouble?.kind !== 'failed') return [];
  const { acceptable } = presentFindings(trouble.failure.record, trouble.failure.repair) ?? {};
  const accept = acceptable && acceptAction(name, acceptable);
  const then = trouble.failure.canResume ? 'and resume' : 'first';
  return [
    ...(accept ? [{ ...accept, label: `${accept.label}, accept it ${then}` }] : []),
    ...claimHost([trouble]),
  ];
}

function remarkIfDisabled({ status: { label, obstacles }, seen }: StateFacts): string[] {
  const isAlreadyMentioned =
    label === 'disabled' ||
    label === 'failed' ||
    obstacles.some(({ code }) => code === 'disabled' || code === 'disabled-after-loss');
  if (seen.disabled === undefined || isAlreadyMentioned) return [];
  return ['It is disabled in Nova, so no new servers are placed on it.'];
}

function listRemarks({
  status: { roles, newSystem },
  expectedBy,
  dateCondition = '',
  wayBack,
  dueAt,
}: StateFacts): ReportText[] {
  const remarks: ReportText[] = wayBack === undefined ? [] : [wayBack];
  const work = formatDoneWith(newSystem);
  if (expectedBy !== undefined)
    remarks.push(reportText`It should be ${work} by ${{ day: expectedBy }}.`, dateCondition);
  if (dueAt !== undefined) remarks.push(reportText`The deadline is ${{ day: dueAt }}.`);
  if (roles !== undefined) remarks.push(`Host roles: ${roles}.`);
  return remarks;
}

function withoutActions(status: HypervisorStatus): HypervisorStatus {
  return { ...status, obstacles: status.obstacles.map((obstacle) => ({ ...obstacle, actions: [] })) };
}

/** Every obstacle with its next step, and its age unless it is new or as old as the need for a reboot. */
export function obstacleSections(
  { name, obstacles, unpatchedSince, patched, newSystem }: MachineStatus,
  now: EpochMs,
  noun = 'hypervisor',
): ReportSection[] {
  const obviousStarts = unpatchedSince === undefined ? [now] : [now, unpatchedSince];
  const items = mergeAlike(obstacles).map(({ code, cause, since, nextStep, actions }) => {
    const isAgeObvious = obviousStarts.some((at) => Math.abs(at - since) < DAY_MS / 2);
    const age = isAgeObvious ? '' : reportText`This has been so since ${{ day: since }}.`;
    return { code, text: joinSentences([cause, age, nextStep]), actions };
  });
  const age = describeAge(
    {
      names: [name],
      unpatchedSince,
      hasPatched: patched || undefined,
      awaitNewSystem: newSystem ? true : undefined,
    },
    now,
    noun,
  );
  return [
    { key: 'obstacles', items },
    { key: 'age', text: age },
  ];
}
