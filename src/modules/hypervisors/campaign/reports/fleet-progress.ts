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
import {
  type ComingNight,
  listComingNights,
  mergeNights,
  type PlanFacts,
} from '../../outlook/fleet/coming-nights.ts';
import { describeErasures, describePlannedMoves } from '../../outlook/fleet/describe-coming-nights.ts';
import { mustOperatorsAct } from '../../outlook/fleet/fleet-outlook.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { type HypervisorStatus, needsNoWork, stateName } from '../../outlook/fleet/hypervisor-status.ts';
import { findOwnersTime } from '../../outlook/fleet/obstructed.ts';
import { isClaimed } from '../../outlook/fleet/read-incidents.ts';
import type { ReinstallationProgress } from '../../outlook/fleet/reinstallation.ts';
import { lastDate } from '../../outlook/forecast/patch-estimate.ts';
import { nameNightOf } from '../../tables/nights.ts';

const NAMES_SHOWN = 3;
const PATCHED = 'Patched';
const URGENT = 'Needs attention';

export type ProgressRow = {
  readonly label: string;
  readonly hypervisors: readonly string[];
  readonly text: string;
};

type View = Omit<PlanFacts, 'hypervisors'> &
  Pick<FleetView, 'hypervisors' | 'dueMachines' | 'claims' | 'campaignTimetable'>;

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
    ...listNightRows(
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
function listNightRows(dated: readonly HypervisorStatus[], view: View): ProgressRow[] {
  if (dated.length > 0 && hasOnlyDryRuns(view.campaignTimetable))
    return [toRow('Left to do', dated, ', but the coming campaigns are only dry runs')];
  // The run that writes the mail is still open, but has done its work.
  const [next, ...later] = listComingNights({ ...view, hypervisors: dated, tonight: undefined }).filter(
    ({ hypervisors, possibleErasures, moves }) =>
      hypervisors.length + possibleErasures.length + moves.length > 0,
  );
  if (next === undefined) return [];
  const nameOf = ({ night }: ComingNight): string => capitalised(nameNightOf(night, view));
  const rows = [toNightRow(nameOf(next), [next], dated)];
  if (later[0] === undefined) return rows;
  const from = `From ${formatDay(new Date(later[0].night), 'UTC', view.now)}`;
  return [...rows, toNightRow(later.length === 1 ? nameOf(later[0]) : from, later, dated)];
}

function toNightRow(
  label: string,
  nights: readonly ComingNight[],
  dated: readonly HypervisorStatus[],
): ProgressRow {
  const { hypervisors, restarts, moves, ...plan } = mergeNights(nights);
  const hosts = dated.filter(({ name }) => hypervisors.includes(name));
  const { length } = restarts;
  const withRestarts = `, with ${length === 1 ? 'the restart of 1 server' : `restarts of ${length} servers`}`;
  const row = toRow(label, hosts, length === 0 ? '' : withRestarts);
  const sentences = [describeErasures(plan), ...moves.map(describePlannedMoves)].filter(Boolean).join(' ');
  return { ...row, text: [hosts.length > 0 && row.text, sentences].filter(Boolean).join('. ') };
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
