/** The section of the morning mail for each of the site's deadlines. */

import { formatDay, formatList } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { toIso } from '../../../../common/time/instant.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import type { Reason } from '../../names/reason.ts';
import { Verdict } from '../../names/verdict.ts';
import { firstStartFrom } from '../../options/timetable.ts';
import type { DeadlineReport } from '../../tables/deadlines.ts';
import type { FleetView } from '../fleet/fleet-view.ts';
import { evidenceFiles } from '../required-fixes/evidence-files.ts';
import { type FixStatus, type HostFix, isMet } from '../required-fixes/fix-evidence.ts';
import {
  fixPath,
  fixSection,
  fixSubject,
  summarizeFix,
  summarizeProtection,
} from '../required-fixes/fix-report.ts';
import { ruleItems, SHOW_RULE, summarizeRule } from '../standing-rule/rule-report.ts';
import type { RuleStatus } from '../standing-rule/rule-status.ts';
import {
  countMachines,
  type DueMachine,
  describeDangers,
  describeDeadline,
  lackOnlyCorrectedKernel,
} from './deadline-outlook.ts';
import { assessRisk, type DeadlineRisk } from './deadline-risk.ts';

/** A deadline that was given with the option `by`. */
type ManualDeadline = FleetView['manualDeadlines'][number];

/** One deadline in the mail: that of `patchWithin`, of a required fix, or of the option `by`. */
export interface DeadlineTopic extends DeadlineRisk {
  readonly id: string;
  readonly section: ReportSection;
  /** A sentence for each due date in danger. Absent unless the first item of the section is about progress. */
  readonly dangers?: readonly string[];
  /** The few words on progress that a warning keeps. */
  readonly count?: string;
  /** A deadline without work left is reported only once. */
  readonly isFinished?: boolean;
  readonly attachments?: NonNullable<Mail['attachments']>;
}

export function listDeadlineTopics(
  view: FleetView,
  reported: ReadonlyMap<string, DeadlineReport>,
): DeadlineTopic[] {
  return [
    ...(view.rule ? [ruleTopic(view.rule, view)] : []),
    ...view.fixes.map((fix) => fixTopic(fix, view, reported.get(fix.id))),
    ...view.manualDeadlines
      .filter(({ due, isDone }) => due.length > 0 || isDone)
      .map((deadline) => manualDeadlineTopic(deadline, view)),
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
  // A fix that was reported as met is not opened again by patched machines that have merely missed a check.
  const staysMet = fix.dueMachines.length === 0 && lastReport?.situation === metSituation(key);
  if (!isMet(fix) && !staysMet) {
    const risk = assessRisk({ name: id, is: 'is' }, fix.dueMachines, view);
    const latecomers = listLatecomers(fix, view);
    const remarks =
      latecomers.length === 0
        ? []
        : [
            {
              text: `Since the deadline, ${formatList(latecomers, 5)} turned out to need a reboot for it too.`,
            },
          ];
    return {
      id,
      ...risk,
      situation: [risk.situation, ...latecomers].join(', '),
      dangers: describeDangers(fix.dueMachines, view),
      count: summarizeProtection(fix),
      section: { ...section, text: '', items: [{ text, actions }, ...remarks, ...items] },
    };
  }
  const sectionWithEvidence = {
    ...section,
    text: `${text}${describeLateHosts(fix)} The evidence is attached to the mail.`,
  };
  return {
    id,
    situation: metSituation(key),
    subject: fixSubject(fix),
    section: sectionWithEvidence,
    isFinished: true,
    attachments: Object.values(evidenceFiles(fix)),
  };
}

/** A host that is added or reinstalled after the deadline is late at once. Among other late hosts, nobody would notice. */
function listLatecomers({ dueMachines }: FixStatus, { observed }: FleetView): string[] {
  const latecomers = dueMachines.filter(
    ({ name, dueAt }) => (observed.get(name)?.seen.unpatched?.since ?? 0) > dueAt,
  );
  return latecomers.length === dueMachines.length ? [] : latecomers.map(({ name }) => name);
}

/** The report of the night already names the hypervisors that have failed or do not answer. */
function isInNightReport({ state, obstacles }: HostFix): boolean {
  return state === 'unknown' && obstacles.length > 0;
}

function describeLateHosts({ hosts, deadline }: FixStatus): string {
  const late = hosts.filter(({ since }) => since !== undefined && since > deadline).map(({ name }) => name);
  return late.length === 0
    ? ''
    : ` On ${formatList(late, 10)}, the fix was first seen running after that deadline.`;
}

function manualDeadlineTopic({ at, dueMachines }: ManualDeadline, view: FleetView): DeadlineTopic {
  const id = `by ${toIso(at)}`;
  if (dueMachines.length > 0) {
    const section = { key: id, title: 'Reboots', items: [{ text: describeDeadline(dueMachines, view) }] };
    const risk = assessRisk({ name: 'Reboots', is: 'are' }, dueMachines, view);
    return { id, section, dangers: describeDangers(dueMachines, view), ...risk };
  }
  const title = `Reboots due ${formatDay(at, view.zone, view.now)}`;
  const section = {
    key: id,
    title,
    text: 'None of the hypervisors with this deadline needs a reboot any more.',
  };
  return { id, section, situation: 'done', subject: `${title} are done`, isFinished: true };
}

const OBSTACLES_TO_UPDATES: readonly string[] = [
  'kernel-held',
  'kernel-pinned',
  'update-held',
  'update-not-allowed',
  'updates-unknown',
  'new-release',
] satisfies Reason['code'][];

/** The machines that are unknown or need somebody, although neither an obstacle nor a delay accounts for that. */
function listUnexplained(rule: RuleStatus): RuleStatus['machines'] {
  const needingSomebody = Map.groupBy(
    rule.dueMachines.filter(
      ({ estimate, delay }) => estimate.kind === 'needs-somebody' && delay === undefined,
    ),
    ({ name }) => name,
  );
  return rule.machines.filter(({ name, state, obstacles }) => {
    const due = needingSomebody.get(name) ?? [];
    if (obstacles.length === 0) return due.length > 0 || state === 'unknown';
    // What delays a reboot, such as a ring or an owner, does not say why that reboot will leave an update out.
    const isLeftOut = due.some((one) => one.needsMoreThanReboot && !lackOnlyCorrectedKernel([one]));
    return isLeftOut && !obstacles.some(({ code }) => OBSTACLES_TO_UPDATES.includes(code));
  });
}

/**
 * The deadline of this machine passed while its reboot had failed. Whoever has just resumed it can do no more, so it is
 * news only if the next run is not going to patch it, or has not.
 */
function isJustBackFromRepair({ name, dueAt, estimate }: DueMachine, view: FleetView): boolean {
  if (dueAt >= view.now || estimate.kind === 'needs-somebody') return false;
  const reboot = view.observed.get(name)?.reboot;
  if (reboot?.verdict !== Verdict.rebooted || reboot.requestedAt === undefined) return false;
  if (dueAt < reboot.requestedAt || reboot.at < dueAt) return false;
  const endOfNextRun = firstStartFrom(view.campaignTimetable.schedule, reboot.at) + DAY_MS / 4;
  return (estimate.kind === 'dated' ? Math.max(estimate.at, view.now) : view.now) < endOfNextRun;
}

function ruleTopic(rule: RuleStatus, view: FleetView): DeadlineTopic {
  // The report of the night names the hypervisors that have obstacles.
  const unexplained = listUnexplained(rule);
  const items = [
    { text: summarizeRule(rule, view), actions: [SHOW_RULE] },
    ...ruleItems(rule, unexplained, view),
  ];
  const section = { key: 'rule', title: 'Security updates', items };
  const topic = { id: 'patchWithin', section, dangers: describeDangers(rule.dueMachines, view) };
  const risk = assessRisk(
    { name: 'Security updates', is: 'are' },
    rule.dueMachines.filter((machine) => !isJustBackFromRepair(machine, view)),
    view,
  );
  if (risk.subject !== undefined || unexplained.length === 0) return { ...topic, ...risk };
  return {
    ...topic,
    situation: 'unknown',
    subject: `Security updates are unknown on ${countMachines(unexplained)}`,
  };
}
