/** The report on the standing rule, `patchWithin`. `status`, `why`, the console and the morning mail all show it. */

import { formatCount, formatDay, formatDuration, formatList } from '../../../../common/format.ts';
import { type Present, toIso } from '../../../../common/time/instant.ts';
import type { ReportItem, StructuredReport } from '../../../../core/reports/report.ts';
import { formatText, joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { CAMPAIGN_JOB, ROLL_JOB } from '../../names/jobs.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { OpenUpdate } from '../../tables/security-updates.ts';
import { countMachines, type DueMachine, describeDeadline } from '../deadline-outlook.ts';
import { describeObstacles } from '../obstructed.ts';
import {
  type Doubt,
  RULE_STATES,
  type RuledMachine,
  type RuleState,
  type RuleStatus,
} from './rule-status.ts';

export const RULE_PATH = '/compliance/updates';
export const SHOW_RULE = {
  label: 'See each machine',
  command: 'nightshift why patching',
  path: RULE_PATH,
};

const NAMES_SHOWN = 8;

const TITLES: Readonly<Record<RuleState, string>> = {
  overdue: 'Overdue',
  unknown: 'Unknown',
  due: 'Due',
  'out-of-service': 'Disabled and empty',
  'up-to-date': 'Up to date',
};

const DOUBTS: Readonly<Record<Doubt, string>> = {
  'not-checked': 'There has been no check since the rule was set. A dry run is enough.',
  'no-answer': 'The last check failed.',
  'too-old': 'The last check was more than 8 days ago.',
  incomplete:
    'The package lists could not be read completely, or the running kernel is not from the distribution.',
  'old-lists': 'The package lists are older than the period of the rule, so refresh them.',
};

const STAGES: Readonly<Record<OpenUpdate['stage'], string>> = {
  installed: 'is installed, but not running yet',
  pending: 'can be installed',
  held: 'is held back by the package manager',
  missing: 'is no longer in the package lists',
};

/** What an operator has to do if no job is going to apply an update. */
const NEXT_STEPS: Readonly<Record<OpenUpdate['stage'], string>> = {
  installed: `No reboot is planned. Check which kernel boots next, and the option install of ${CAMPAIGN_JOB}.`,
  pending: `Install it, or let the options install and kernels of ${CAMPAIGN_JOB} allow that.`,
  held: 'Remove the hold, pin or version lock.',
  missing: 'Check the repositories of the host.',
};

/** `171 of 186 machines are patched. 15 are due. The deadline of Mon 18 Jan should be met. …` */
export function summarizeRule({ machines, due }: RuleStatus, view: Present): string {
  if (machines.length === 0) return 'No machine has been checked yet.';
  const count = (wanted: RuleState): number => machines.filter(({ state }) => state === wanted).length;
  const others = (['overdue', 'due', 'unknown', 'out-of-service'] as const)
    .filter((state) => count(state) > 0)
    .map((state) => `${formatCount(count(state), 'is', 'are')} ${TITLES[state].toLowerCase()}`);
  const done = count('up-to-date');
  const hasContainers = machines.some(({ evidence }) => evidence.answer?.updates?.hasLibvirtContainer);
  return [
    `${done} of ${countMachines(machines)} ${done === 1 || machines.length === 1 ? 'is' : 'are'} patched.`,
    others.length > 0 && `${formatList(others)}.`,
    describeDeadline(due, view),
    hasContainers && 'QEMU and libvirt in containers are not checked.',
  ]
    .filter(Boolean)
    .join(' ');
}

export function describeRule(rule: RuleStatus, view: Present): StructuredReport {
  const sections = RULE_STATES.filter((state) => state !== 'up-to-date').map((key) => {
    const machines = rule.machines.filter(({ state }) => state === key);
    return { key, title: TITLES[key], items: ruleItems(rule, machines, view) };
  });
  return {
    headline: summarizeRule(rule, view),
    sections: [...sections, { key: 'scope', text: describeScope(rule, view) }],
  };
}

/** Machines of which the same is true share an item. */
export function ruleItems(
  rule: RuleStatus,
  machines: readonly RuledMachine[],
  { zone }: Present,
): ReportItem[] {
  const dueByName = new Map(rule.due.map((dueMachine) => [dueMachine.name, dueMachine]));
  const alike = Map.groupBy(machines, (machine) =>
    formatText(describeMachine(machine, dueByName.get(machine.name)), zone),
  );
  return Array.from(alike, ([text, group]) => {
    const names = group.map(({ name }) => name);
    return { subject: formatList(names, NAMES_SHOWN), facts: { machines: names }, text };
  });
}

function describeMachine(
  { open: [oldest], doubt, obstacles, isController }: RuledMachine,
  due: DueMachine | undefined,
): ReportText {
  if (oldest === undefined) return doubt === undefined ? '' : DOUBTS[doubt];
  const sentences: ReportText[] = [`The update of ${nameUpdate(oldest)} ${STAGES[oldest.stage]}.`];
  if (due !== undefined) sentences.push(reportText`Its deadline is ${{ at: toIso(due.due) }}.`);
  if (obstacles.length > 0) sentences.push(...describeObstacles(obstacles));
  else if (isController) sentences.push(`The job ${ROLL_JOB} updates and reboots controllers.`);
  else if (due?.prospect === 'stuck') sentences.push(NEXT_STEPS[oldest.stage]);
  return joinSentences(sentences);
}

function nameUpdate({ package: name, version }: OpenUpdate): string {
  const component = name === KERNEL ? 'the kernel package' : name;
  return version === undefined ? component : `${component} to ${version}`;
}

/** What the rule covers, and what it cannot prove. */
export function describeScope({ periodMs, machines }: RuleStatus, { zone }: Present): string {
  const [oldest] = machines.flatMap(({ evidence }) => evidence.answer?.updates?.listsAt ?? []).toSorted();
  return [
    `Security updates of the kernel, its drivers, QEMU, libvirt and the microcode must be running within ${formatDuration(periodMs)}.`,
    "Nightshift sees only the updates in each machine's own package lists, so this proves nothing about a stale mirror or a container image.",
    oldest && `The oldest package lists were refreshed on ${formatDay(new Date(oldest), zone)}.`,
  ]
    .filter(Boolean)
    .join(' ');
}
