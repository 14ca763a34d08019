/** The report on the standing rule, `patchWithin`. `status`, `why`, the console and the morning mail all show it. */

import { formatCount, formatDay, formatDuration, formatList } from '../../../../common/format.ts';
import { capitalised } from '../../../../common/text/sentence.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import type { ReportItem, StructuredReport } from '../../../../core/reports/report.ts';
import { formatText } from '../../../../core/reports/text.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { installsUpdates } from '../../options/own-update-commands.ts';
import type { SiteRules } from '../../options/site-rules.ts';
import { RENEW } from '../../updates/patched/describe-patch-verdict.ts';
import {
  type describeContentDate,
  describeContentDateIfOld,
} from '../../updates/patched/describe-updates.ts';
import { describePatchedCount } from '../deadlines/count-patched.ts';
import { describeDeadline, judgeDeadline, Outlook } from '../deadlines/deadline-outlook.ts';
import { describeMachine } from './describe-machine.ts';
import { type MachineUnderRule, RULE_STATES, type RuleState, type RuleStatus } from './rule-status.ts';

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
  'up-to-date': 'Patched',
};

/** `171 of 186 machines are patched. The other 15 should be done by Tue 12 Jan, in time for the deadline of Mon 18 Jan.` */
export function summarizeRule(
  { machines, dueMachines }: RuleStatus,
  view: Present,
  describeDates: typeof describeContentDate = describeContentDateIfOld,
): string {
  if (machines.length === 0) return 'No machine has been checked yet.';
  const inState = (wanted: RuleState) => machines.filter(({ state }) => state === wanted);
  const [done, due] = [inState('up-to-date'), inState('due').length];
  // The sentence on the deadline then counts them.
  const areAllOnTrack =
    judgeDeadline(dueMachines, view.now)?.kind === Outlook.onTrack &&
    new Set(dueMachines.map(({ name }) => name)).size === due;
  const others = (['overdue', 'due', 'unknown', 'out-of-service'] as const)
    .filter((state) => inState(state).length > 0 && !(state === 'due' && areAllOnTrack))
    .map((state) => `${formatCount(inState(state).length, 'is', 'are')} ${TITLES[state].toLowerCase()}`);
  return [
    `${formatList([capitalised(describePatchedCount(done.length, machines)), ...others])}.`,
    describeDeadline(dueMachines, view, areAllOnTrack ? nameTheRest(due, machines.length) : undefined),
    describeDates(listContentDates(done), view),
    describeContainers(machines),
  ]
    .filter(Boolean)
    .join(' ');
}

function nameTheRest(count: number, total: number): string {
  if (count === total) return ['It', 'Both'][count - 1] ?? `All ${count}`;
  return count === 1 ? 'The other one' : `The other ${count}`;
}

function describeContainers(machines: readonly MachineUnderRule[]): string {
  const withContainer = machines
    .map(({ evidence }) => evidence.answer?.updates)
    .filter((updates) => updates?.hasLibvirtContainer);
  if (withContainer.length === 0) return '';
  return withContainer.every((updates) => updates?.hasComparedGuests)
    ? 'Nightshift does not update container images.'
    : 'QEMU and libvirt in containers are not checked.';
}

/** Names the missing setting if hypervisors have updates that the campaign is not allowed to install. */
export function describeMissingInstall({ machines }: RuleStatus, rules: SiteRules): string[] {
  const isWaiting = ({ isController, openUpdates }: MachineUnderRule): boolean =>
    !isController && openUpdates.some(({ stage }) => stage === 'pending');
  if (installsUpdates(rules) || !machines.some(isWaiting)) return [];
  return [
    `Nightshift installs no updates until you add \`install: needed\` to the options of ${CAMPAIGN_JOB}.`,
  ];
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
  machines: readonly MachineUnderRule[],
  { zone }: Present,
): ReportItem[] {
  const dueByName = Map.groupBy(rule.dueMachines, ({ name }) => name);
  const alike = Map.groupBy(machines, (machine) =>
    formatText(describeMachine(machine, dueByName.get(machine.name) ?? []), zone),
  );
  return Array.from(alike, ([text, group]) => {
    const names = group.map(({ name }) => name);
    return { subject: formatList(names, NAMES_SHOWN), facts: { machines: names }, text };
  });
}

/** One sentence on all machines that are unknown because their mirror or snapshot is old. Undefined if there is none. */
export function describeOldContent({ machines }: RuleStatus, { zone }: Present): string | undefined {
  const stale = machines.filter(({ state, doubt }) => state === 'unknown' && doubt === 'old-content');
  const newest = listContentDates(stale).at(-1);
  if (newest === undefined) return undefined;
  const names = formatList(
    stale.map(({ name }) => name),
    3,
  );
  return `The repositories of ${names} have published nothing since ${formatDay(newest, zone)}, so updates may be missing. ${RENEW}`;
}

/** The oldest comes first. */
function listContentDates(machines: readonly MachineUnderRule[]): EpochMs[] {
  const dates = machines.flatMap(({ evidence }) => evidence.answer?.updates?.contentAt ?? []);
  return dates.toSorted((a, b) => a - b);
}

export const LIMIT_OF_PROOF =
  "Nightshift compares each machine with its own repositories, and guests with the QEMU of their host's container, so this proves nothing about a container image.";

/** What the rule covers, and what it cannot prove. */
export function describeScope({ periodMs, machines }: RuleStatus, { zone }: Present): string {
  const [listsAt] = machines
    .flatMap(({ evidence }) => evidence.answer?.updates?.listsAt ?? [])
    .toSorted((a, b) => a - b);
  const [contentAt] = listContentDates(machines);
  return [
    `Every update of the kernel, its drivers, QEMU, libvirt and the microcode must be running within ${formatDuration(periodMs)}.`,
    LIMIT_OF_PROOF,
    contentAt !== undefined &&
      `The oldest mirror or snapshot has content from ${formatDay(contentAt, zone)}.`,
    listsAt !== undefined && `The oldest package lists were refreshed on ${formatDay(listsAt, zone)}.`,
  ]
    .filter(Boolean)
    .join(' ');
}
