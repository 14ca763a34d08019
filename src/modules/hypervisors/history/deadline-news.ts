/** What the morning mail says about the site's deadlines, and whether that alone is worth a mail. */

import { formatDay, formatList } from '../../../common/format.ts';
import { type EpochMs, type Present, toIso } from '../../../common/time/instant.ts';
import { localDay } from '../../../common/time/local-time.ts';
import type { Mail } from '../../../core/engine/job.ts';
import { type ReportSection, withoutEmptySections } from '../../../core/reports/report.ts';
import { adviceSections } from '../state/deadline-advice.ts';
import {
  countMachines,
  type DeadlineOutlook,
  type DueMachine,
  describeDeadline,
  judgeDeadline,
  judgeNextDeadline,
} from '../state/deadline-outlook.ts';
import { groupByDelay } from '../state/describe-delays.ts';
import { evidenceFiles } from '../state/fixes/evidence-files.ts';
import { type FixStatus, type HostFix, isMet } from '../state/fixes/fix-evidence.ts';
import { countPatched, fixPath, fixSection, summarizeFix } from '../state/fixes/fix-report.ts';
import type { FleetView } from '../state/fleet-view.ts';
import { groupObstructed, obstructedSections } from '../state/obstructed.ts';
import { ruleItems, SHOW_RULE, summarizeRule } from '../state/rule/rule-report.ts';
import type { RuleStatus } from '../state/rule/rule-status.ts';
import type { DeadlineReport } from '../tables/deadlines.ts';
import { olderKernelSection } from './older-kernels.ts';
import { whyMailIsDue } from './reminders.ts';

export type DeadlineNews = {
  /** The candidates for the mail's subject, the earliest deadline first. There are none if nothing is new or due. */
  readonly subjects: readonly string[];
  readonly sections: readonly ReportSection[];
  /** Absent in the journals of earlier releases. */
  readonly olderKernels?: ReportSection;
  /** What blocks the hypervisors that are at risk, for a mail without a night's report. Absent in earlier journals. */
  readonly obstacles?: readonly ReportSection[];
  /** The evidence for the fixes that have just been met. */
  readonly attachments: NonNullable<Mail['attachments']>;
  /** The situation of each deadline. It is stored, so that the next night can tell what has changed. */
  readonly situations: Readonly<Record<string, string>>;
};

interface Risk {
  /** This value changes when there is something new to say. */
  readonly situation: string;
  /** The subject of the mail. It is absent if the situation alone is not worth one. */
  readonly subject?: string;
  /** The date that is at risk. */
  readonly deadline?: EpochMs;
}

/** One deadline in the mail: that of `patchWithin`, of a required fix, or of the option `by`. */
interface DeadlineTopic extends Risk {
  readonly id: string;
  readonly section: ReportSection;
  /** A deadline without work left is reported only once. */
  readonly isFinished?: boolean;
  readonly attachments?: DeadlineNews['attachments'];
}

/** A risk is reported when it arises or changes, and then every week. `night` is a date: `2026-11-24`. */
export function findDeadlineNews(
  view: FleetView,
  reported: ReadonlyMap<string, DeadlineReport>,
  night: string,
): DeadlineNews {
  const topics = listTopics(view, reported);
  const newsworthy = topics.filter(({ id, situation, isFinished }) => {
    const lastReport = reported.get(id);
    if (lastReport?.situation !== situation) return true;
    return !isFinished && whyMailIsDue([lastReport.night], night) !== undefined;
  });
  const noDeadline = Number.MAX_SAFE_INTEGER;
  const earliestFirst = newsworthy.toSorted(
    (a, b) => (a.deadline ?? noDeadline) - (b.deadline ?? noDeadline),
  );
  const shown = topics.filter((topic) => !topic.isFinished || newsworthy.includes(topic));
  return {
    subjects: earliestFirst.flatMap(({ subject }) => subject ?? []),
    sections: [...shown.map(({ section }) => section), ...adviceSections(view.dueMachines, view)],
    olderKernels: olderKernelSection(view.hypervisors),
    obstacles: describeObstaclesToDeadlines(view),
    attachments: newsworthy.flatMap(({ attachments = [] }) => attachments),
    situations: Object.fromEntries(topics.map(({ id, situation }) => [id, situation])),
  };
}

function describeObstaclesToDeadlines({ hypervisors, dueMachines, now }: FleetView): ReportSection[] {
  const atRisk = new Set(judgeDeadline(dueMachines, now)?.atRisk.map(({ name }) => name));
  const groups = groupObstructed(hypervisors.filter(({ name }) => atRisk.has(name)));
  return withoutEmptySections(obstructedSections(groups, now));
}

/** Whether a deadline is at risk in a way of which no mail has told. */
export function hasNewRisk(view: FleetView, reported: ReadonlyMap<string, DeadlineReport>): boolean {
  return listTopics(view, reported).some(
    ({ id, situation, deadline }) => deadline !== undefined && reported.get(id)?.situation !== situation,
  );
}

function listTopics(view: FleetView, reported: ReadonlyMap<string, DeadlineReport>): DeadlineTopic[] {
  return [
    ...(view.rule ? [ruleTopic(view.rule, view)] : []),
    ...view.fixes.map((fix) => fixTopic(fix, view, reported.get(fix.id))),
    ...view.manualDeadlines
      .filter(({ due: dueNames }) => dueNames?.length !== 0)
      .map((deadline) => rebootsTopic(deadline, view)),
  ];
}

/** Returns the situation that is stored once every machine has the fix with this key. */
export function metSituation(key: string): string {
  return `met ${key}`;
}

function fixTopic(fix: FixStatus, view: FleetView, lastReport: DeadlineReport | undefined): DeadlineTopic {
  const { id, key } = fix;
  const text = summarizeFix(fix, view);
  const actions = [{ label: 'See each machine', command: `nightshift why ${id}`, path: fixPath(id) }];
  const { items = [], ...section } = fixSection(
    { ...fix, unpatched: fix.unpatched.filter((host) => !isInNightReport(host)) },
    view,
  );
  // A fix that was reported as met is not opened again by protected machines that have merely missed a check.
  const staysMet = fix.dueMachines.length === 0 && lastReport?.situation === metSituation(key);
  if (!isMet(fix) && !staysMet)
    return {
      id,
      ...assessRisk(`${id} is`, fix.dueMachines, view),
      section: { ...section, text: '', items: [{ text, actions }, ...items] },
    };
  const evidence = {
    ...section,
    text: `${text}${describeLateHosts(fix)} The evidence is attached to the mail.`,
  };
  return {
    id,
    situation: metSituation(key),
    subject: `${id}: ${countPatched(fix)}`,
    section: evidence,
    isFinished: true,
    attachments: Object.values(evidenceFiles(fix)),
  };
}

/** The report of the night already names the hypervisors that have failed or do not answer. */
function isInNightReport({ state, obstacles }: HostFix): boolean {
  return state === 'unknown' && obstacles.length > 0;
}

function describeLateHosts({ hosts, deadline }: FixStatus): string {
  const late = hosts.filter(({ since = '' }) => since > toIso(deadline)).map(({ name }) => name);
  return late.length === 0
    ? ''
    : ` On ${formatList(late, 10)}, the fix was first seen running after that deadline.`;
}

/** Describes a deadline that was given with the option `by`. */
function rebootsTopic(
  { at, dueMachines }: FleetView['manualDeadlines'][number],
  view: FleetView,
): DeadlineTopic {
  const id = `by ${toIso(at)}`;
  const title = `Reboots due ${formatDay(at, view.zone, view.now)}`;
  if (dueMachines.length > 0) {
    const section = { key: id, title, text: describeDeadline(dueMachines, view) };
    return { id, section, ...assessRisk('Reboots are', dueMachines, view) };
  }
  const section = {
    key: id,
    title,
    text: 'None of the hypervisors with this deadline needs a reboot any more.',
  };
  return { id, section, situation: 'done', subject: `${title} are done`, isFinished: true };
}

function ruleTopic(rule: RuleStatus, view: FleetView): DeadlineTopic {
  const needingSomebody = new Set(
    rule.dueMachines
      .filter(({ estimate, delay }) => estimate.kind === 'needs-somebody' && delay === undefined)
      .map(({ name }) => name),
  );
  // The report of the night names the hypervisors that have obstacles.
  const unexplained = rule.machines.filter(
    ({ name, state, obstacles }) =>
      obstacles.length === 0 && (needingSomebody.has(name) || state === 'unknown'),
  );
  const items = [
    { text: summarizeRule(rule, view), actions: [SHOW_RULE] },
    ...ruleItems(rule, unexplained, view),
  ];
  const topic = { id: 'patchWithin', section: { key: 'rule', title: 'Security updates', items } };
  const risk = assessRisk('Security updates are', rule.dueMachines, view);
  if (risk.subject !== undefined || unexplained.length === 0) return { ...topic, ...risk };
  return {
    ...topic,
    situation: 'unknown',
    subject: `Security updates are unknown on ${countMachines(unexplained)}`,
  };
}

/** `subjectStart` has the first words of the mail's subject, such as "Reboots are". */
function assessRisk(subjectStart: string, dueMachines: readonly DueMachine[], { now, zone }: Present): Risk {
  const outlook = judgeDeadline(dueMachines, now);
  if (outlook === undefined || outlook.atRisk.length === 0) return { situation: 'fine' };
  // A deadline that has passed or is blocked must not hide that a later one will be missed, too.
  const next = judgeNextDeadline(dueMachines, { now, zone });
  const isNextAtRisk = next?.kind === 'late' || next?.atRisk.some(({ delay }) => delay !== undefined);
  const risks = next !== undefined && isNextAtRisk ? [outlook, next] : [outlook];
  // A new kind of delay needs another action.
  const delayKinds = new Set(groupByDelay(dueMachines).map(({ delay }) => delay.kind));
  return {
    situation: [
      ...risks.map(({ kind, deadline }) => `${kind} ${localDay(deadline, zone)}`),
      ...delayKinds,
    ].join(', '),
    subject: `${subjectStart} ${describeRisks(risks, { now, zone })}`,
    deadline: outlook.deadline,
  };
}

function describeRisks(risks: readonly DeadlineOutlook[], { now, zone }: Present): string {
  const days = risks
    .filter(({ kind }) => kind !== 'overdue')
    .map(({ deadline }) => formatDay(deadline, zone, now));
  const atRisk = `at risk of missing the ${days.length === 1 ? 'deadline' : 'deadlines'} of ${formatList(days)}`;
  if (days.length === risks.length) return atRisk;
  return days.length === 0 ? 'overdue' : `overdue, and ${atRisk}`;
}
