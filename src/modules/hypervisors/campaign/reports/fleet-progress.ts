/**
 * The table of the morning mail: how far the fleet has come, and when the rest follows. The first row has the count of
 * `status`. Another row that names patched hypervisors says so, and the counts then add up.
 */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { capitalised } from '../../../../common/text/sentence.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { hasOnlyDryRuns } from '../../options/timetable.ts';
import { judgeDeadline, Outlook } from '../../outlook/deadlines/deadline-outlook.ts';
import { mustOperatorsAct } from '../../outlook/fleet/fleet-outlook.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { type HypervisorStatus, needsNoWork, stateName } from '../../outlook/fleet/hypervisor-status.ts';
import { findOwnersTime } from '../../outlook/fleet/obstructed.ts';
import { isClaimed } from '../../outlook/fleet/read-incidents.ts';
import type { ReinstallationProgress } from '../../outlook/fleet/reinstallation.ts';
import { lastDate } from '../../outlook/forecast/patch-estimate.ts';
import { nameNightOf, nightOf } from '../../tables/nights.ts';

const NAMES_SHOWN = 3;
const PATCHED = 'Patched';
const URGENT = 'Needs attention';

export type ProgressRow = {
  readonly label: string;
  readonly hypervisors: readonly string[];
  readonly text: string;
};

type View = Pick<
  FleetView,
  'hypervisors' | 'dueMachines' | 'expectedRestarts' | 'claims' | 'campaignTimetable' | 'now' | 'zone'
>;

/** The hypervisors on which an incident has happened, and those that are waiting for its end. */
export type Affected = Readonly<Record<'troubled' | 'held', readonly string[]>>;

export function listProgress(view: View, affected: Affected, system?: ReinstallationProgress): ProgressRow[] {
  const labelled = view.hypervisors.map((host) => ({ ...host, row: chooseRow(host, view, affected) }));
  const patched = labelled.filter((host) => host.patched);
  const undated = Map.groupBy(
    labelled.filter(({ row }) => row !== PATCHED && row !== undefined),
    ({ row }) => row!,
  );
  const total = view.hypervisors.length;
  const share = patched.length === total && total > 1 ? `All ${total}` : `${patched.length} of ${total}`;
  return [
    { label: PATCHED, hypervisors: listNames(patched), text: `${share}${describeTimeliness(view)}` },
    ...(system ? [{ label: system.to, hypervisors: system.done, text: system.text }] : []),
    ...listComingNights(
      labelled.filter(({ row }) => row === undefined),
      view,
    ),
    ...Array.from(undated, ([label, hosts]) => toRow(label, hosts)),
  ];
}

export function listUrgent(rows: readonly ProgressRow[]): readonly string[] {
  return rows.find(({ label }) => label === URGENT)?.hypervisors ?? [];
}

export function progressSection(rows: readonly ProgressRow[]): ReportSection {
  return { key: 'progress', items: rows.map(({ label, text }) => ({ subject: label, text })) };
}

/** Returns undefined for a hypervisor that has a date. */
function chooseRow(host: HypervisorStatus, view: View, { troubled, held }: Affected): string | undefined {
  const { name, label, patched, plannedFor, obstacles } = host;
  if (troubled.includes(name)) return URGENT;
  if (patched && needsNoWork(host)) return PATCHED;
  if (isClaimed(view, name)) return label === 'failed' ? 'In repair' : 'Claimed';
  if (mustOperatorsAct({ ...host, names: [name] }, view.now) && !held.includes(name)) return URGENT;
  if (held.includes(name) || obstacles.some(({ code }) => code === 'breaker-open')) return 'Held back';
  if (findOwnersTime(host) !== undefined) return 'Waiting for owners';
  return plannedFor === undefined || label === 'in-progress' ? capitalised(stateName(host)) : undefined;
}

/** The next night with work has its own row, and all later ones share a second. */
function listComingNights(dated: readonly HypervisorStatus[], view: View): ProgressRow[] {
  const inOrder = dated.toSorted((a, b) => a.plannedFor! - b.plannedFor!);
  const [next, ...later] = Map.groupBy(inOrder, ({ plannedFor }) => nightOf(plannedFor!, view.zone));
  if (next === undefined) return [];
  if (hasOnlyDryRuns(view.campaignTimetable))
    return [toRow('Left to do', dated, ', but the coming campaigns are only dry runs')];
  const rows = later.length > 1 ? [next] : [next, ...later];
  const labelled = rows.map(([night, hosts]) => [capitalised(nameNightOf(night, view)), hosts] as const);
  if (later.length > 1)
    labelled.push([
      `From ${formatDay(new Date(later[0]![0]), 'UTC', view.now)}`,
      later.flatMap(([, hosts]) => hosts),
    ]);
  return labelled.map(([label, hosts]) => {
    const { length } = hosts.flatMap(({ name }) => view.expectedRestarts?.[name] ?? []);
    const restarts = length === 1 ? 'the restart of 1 server' : `restarts of ${length} servers`;
    return toRow(label, hosts, length === 0 ? '' : `, with ${restarts}`);
  });
}

/** A deadline that is in danger has a warning of its own. It is on time for a date only if all the work precedes that. */
function describeTimeliness({ dueMachines, campaignTimetable, now, zone }: View): string {
  const outlook = judgeDeadline(dueMachines, now);
  if (outlook === undefined || outlook.atRisk.length > 0) return '';
  const { kind, deadline } = outlook;
  if (kind !== Outlook.onTrack || hasOnlyDryRuns(campaignTimetable)) {
    const first = Math.min(...dueMachines.map(({ dueAt }) => dueAt));
    return `; the deadline is ${formatDay(first, zone, now)}`;
  }
  const finish = lastDate(dueMachines.map(({ estimate }) => estimate)) ?? deadline;
  return `, on time for ${finish > deadline ? 'every deadline' : formatDay(deadline, zone, now)}`;
}

function toRow(label: string, hosts: readonly HypervisorStatus[], remark = ''): ProgressRow {
  const hypervisors = listNames(hosts);
  return { label, hypervisors, text: `${nameOrCount(hypervisors)}${markPatched(hosts)}${remark}` };
}

function markPatched(hosts: readonly HypervisorStatus[]): string {
  const { length } = hosts.filter(({ patched }) => patched);
  if (length === 0) return '';
  return length === hosts.length ? ' (patched)' : ` (${length} patched)`;
}

/** `hv1 and hv2`, or `34 hypervisors`. */
export function nameOrCount(hypervisors: readonly string[]): string {
  return hypervisors.length > NAMES_SHOWN
    ? formatCount(hypervisors.length, 'hypervisor')
    : formatList(hypervisors.toSorted(byName));
}

function listNames(hosts: readonly HypervisorStatus[]): string[] {
  return hosts.map(({ name }) => name);
}
