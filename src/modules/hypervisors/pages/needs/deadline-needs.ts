/** The items under "Needs attention" for deadlines that are at risk, and for outdated mirrors. */
import { formatCount, formatList } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import {
  countMachines,
  type DueMachine,
  describeDangers,
  isUpToOperators,
  judgeDeadline,
} from '../../outlook/deadlines/deadline-outlook.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { needsSomebody } from '../../outlook/fleet/obstacles.ts';
import { isClaimed } from '../../outlook/fleet/read-incidents.ts';
import { awaitsCorrectedKernel } from '../../outlook/fleet/stopped-kernel.ts';
import { fixPath, needingAction } from '../../outlook/required-fixes/fix-report.ts';
import {
  describeOldContent,
  RULE_PATH,
  ruleItems,
  SHOW_RULE,
} from '../../outlook/standing-rule/rule-report.ts';

const CAUSES_SHOWN = 2;

/** Leaves out the machines that have a card of their own, because of a freeze, a pause, a claim, an incident or an obstacle. */
export function deadlineNeeds(view: FleetView, explained: ReadonlySet<string>): OperatorNeed[] {
  const { rule, fixes, manualDeadlines, hypervisors, controllers, now } = view;
  const overdue = new Set(view.dueMachines.flatMap(({ name, dueAt }) => (dueAt < now ? name : [])));
  const obstructed = [...hypervisors, ...controllers].filter(
    (machine) =>
      explained.has(machine.name) ||
      (awaitsCorrectedKernel(machine) && !overdue.has(machine.name)) ||
      (needsSomebody(machine) && !isClaimed(view, machine.name)),
  );
  const atRiskUnderRule = findAtRisk(rule?.dueMachines ?? [], obstructed, now);
  const needsOfFixes = fixes.flatMap((fix) => {
    const atRisk = findAtRisk(fix.dueMachines, [...obstructed, ...needingAction(fix)], now);
    return atRisk.length === 0 ? [] : [fixNeed(fix.id, atRisk)];
  });
  const needsOfOption = manualDeadlines.flatMap(({ dueMachines }) => {
    const atRisk = findAtRisk(dueMachines, obstructed, now);
    return atRisk.length === 0 ? [] : [manualDeadlineNeed(atRisk, view)];
  });
  return [
    ...(atRiskUnderRule.length === 0 ? [] : [ruleNeed(atRiskUnderRule, view)]),
    ...needsOfFixes,
    ...needsOfOption,
  ];
}

function findAtRisk(
  dueMachines: readonly DueMachine[],
  withOwnCard: readonly { readonly name: string }[],
  now: EpochMs,
): readonly DueMachine[] {
  const names = new Set(withOwnCard.map(({ name }) => name));
  const others = dueMachines.filter(({ name, delay }) => !names.has(name) && delay === undefined);
  const actionable = others.filter((due) => isUpToOperators(due, now));
  return judgeDeadline(actionable, now)?.atRisk ?? [];
}

/** Says what the machines lack that no job will patch, and what an operator has to do. */
function describeCauses(atRisk: readonly DueMachine[], view: FleetView): ReportText[] {
  if (view.rule === undefined) return [];
  const stuck = atRisk.filter(({ estimate }) => estimate.kind === 'needs-somebody');
  const machines = view.rule.machines.filter(({ name }) => stuck.some((due) => due.name === name));
  return ruleItems(view.rule, machines, view)
    .slice(0, CAUSES_SHOWN)
    .map(({ subject = '', text }) => reportText`${subject}: ${text}`);
}

function ruleNeed(atRisk: readonly DueMachine[], view: FleetView): OperatorNeed {
  const othersAtRisk =
    (judgeDeadline(view.rule?.dueMachines ?? [], view.now)?.atRisk.length ?? 0) - atRisk.length;
  const lines = [describeRisk(atRisk, othersAtRisk), ...describeCauses(atRisk, view)];
  return {
    tone: 'needs',
    headline: `Security updates are at risk on ${countMachines(atRisk)}`,
    lines,
    item: { subject: 'Hypervisors', text: joinSentences(lines), actions: [SHOW_RULE] },
    otherwise: 'The period in patchWithin will be exceeded.',
    command: SHOW_RULE.command,
    source: ['Security updates', RULE_PATH],
    forms: [],
  };
}

function fixNeed(id: string, atRisk: readonly DueMachine[]): OperatorNeed {
  const text = describeRisk(atRisk);
  const command = `nightshift why ${id}`;
  return {
    tone: 'needs',
    headline: `${id} is at risk on ${countMachines(atRisk)}`,
    lines: [text],
    item: { subject: id, text, actions: [{ label: 'See each machine', command }] },
    otherwise: 'The deadline of this fix will not be met.',
    command,
    source: [id, fixPath(id)],
    forms: [],
  };
}

/** A deadline of the option `by` has no line of its own in `status`, so its item names the date. */
function manualDeadlineNeed(atRisk: readonly DueMachine[], view: FleetView): OperatorNeed {
  const lines = describeDangers(atRisk, view);
  const command = 'nightshift forecast';
  return {
    tone: 'needs',
    headline: `A deadline for reboots is at risk on ${countMachines(atRisk)}`,
    lines,
    item: { subject: 'Deadline', text: joinSentences(lines), actions: [{ label: 'See the dates', command }] },
    otherwise: 'The deadline that was given with --by will not be met.',
    command,
    source: ['Hypervisors', '/hypervisors'],
    forms: [],
  };
}

/** `othersAtRisk` have items of their own. With them, the count is that of the deadline's line in `status`. */
function describeRisk(atRisk: readonly DueMachine[], othersAtRisk = 0): string {
  const names = atRisk.map(({ name }) => name);
  if (atRisk.every(({ hasExpiredProof }) => hasExpiredProof))
    return `The last successful check of ${formatList(names, 3)} found the fix, but is too old to count.`;
  const others = othersAtRisk > 0 ? `, besides ${formatCount(othersAtRisk, 'machine')} with an obstacle` : '';
  return `As things stand, ${formatList(names, 3)} will not be patched in time${others}.`;
}

export function outdatedMirrorNeeds(view: FleetView): OperatorNeed[] {
  const text = view.rule && describeOldContent(view.rule, view);
  if (text === undefined) return [];
  return [
    {
      tone: 'needs',
      headline: 'A mirror or snapshot is out of date',
      lines: [text],
      item: { subject: 'Hypervisors', code: 'old-content', text, actions: [SHOW_RULE] },
      otherwise: 'These machines get no more updates.',
      command: SHOW_RULE.command,
      source: ['Security updates', RULE_PATH],
      forms: [],
    },
  ];
}
