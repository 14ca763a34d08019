/** The result of a night in figures and sentences. The night's page and the morning report both show it. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { Verdict } from '../../names/verdict.ts';
import { formatDone, nameCampaignWork, WORDS } from '../../names/work.ts';
import type { FactSource } from '../../outlook/fleet/stored-facts.ts';
import {
  type DefragmentEntry,
  type MoveOutcome,
  NIGHTS,
  type NightEntry,
  type NotRebooted,
  nightTable,
  type RebootEntry,
  splitByDay,
} from '../../tables/nights.ts';
import { countStates } from './report-parts.ts';

export type NightSummary = {
  readonly rebooted: readonly string[];
  /** Those of them that have got a new system. */
  readonly reinstalled?: readonly string[] | undefined;
  /** The hypervisors that a campaign of the night was to reinstall. */
  readonly dueForNewSystem?: readonly string[] | undefined;
  readonly inProgress: readonly string[];
  /** The most urgent first. */
  readonly notRebooted: readonly NotRebooted[];
  /** The number of migrations and shutdowns, by their outcome. */
  readonly moves: Readonly<Partial<Record<MoveOutcome, number>>>;
};

/** The names of the states, the most urgent first. */
const NOT_REBOOTED_WORDS: Readonly<Record<NotRebooted['state'], string>> = {
  failed: 'Failed',
  returned: 'Returned to service',
  blocked: 'Blocked',
  unknown: 'Unknown',
  disabled: 'Disabled',
  skipped: 'Skipped',
  postponed: 'Needs reboot',
};
const STATES_BY_URGENCY = Object.keys(NOT_REBOOTED_WORDS);
const RECENT_NIGHTS = 3;

export function nameNotRebooted({ names, state, awaitsRing }: NotRebooted): string {
  if (!awaitsRing) return NOT_REBOOTED_WORDS[state];
  return `Waiting for ${names.length === 1 ? 'its' : 'their'} ring`;
}

/** Each hypervisor counts once: by its latest reboot if it had one, and otherwise by the latest campaign that names it. */
export function summariseNight(entries: readonly NightEntry[]): NightSummary {
  const reboots = listLatestReboots(entries);
  const listByVerdict = (verdict: string) =>
    reboots.filter((reboot) => reboot.verdict === verdict).map(({ name }) => name);
  const notRebooted = [...reboots.flatMap(asNotRebooted), ...listLeftByCampaigns(entries, reboots)];
  const reinstalled = reboots.filter(({ system }) => system !== undefined).map(({ name }) => name);
  const due = [
    ...reboots.flatMap(({ name, work }) => (work === 'reinstallation' ? name : [])),
    ...entries.flatMap((entry) => (entry.kind === 'campaign' && entry.dueForNewSystem) || []),
  ];
  return {
    rebooted: listByVerdict(Verdict.rebooted),
    ...(reinstalled.length > 0 && { reinstalled }),
    ...(due.length > 0 && { dueForNewSystem: due }),
    inProgress: listByVerdict('running'),
    notRebooted: notRebooted.toSorted(
      (a, b) => STATES_BY_URGENCY.indexOf(a.state) - STATES_BY_URGENCY.indexOf(b.state),
    ),
    moves: countMoves(entries),
  };
}

function listLatestReboots(entries: readonly NightEntry[]): RebootEntry[] {
  const oldestFirst = entries
    .filter((entry) => entry.kind === 'reboot')
    .toSorted((a, b) => (a.phases.drain.from ?? 0) - (b.phases.drain.from ?? 0));
  const latest = new Map<string, RebootEntry>();
  for (const entry of oldestFirst) {
    // A drain that was given up later in the night does not undo a reboot.
    const hidesReboot =
      entry.verdict === Verdict.returnedToService && latest.get(entry.name)?.verdict === Verdict.rebooted;
    if (!hidesReboot) latest.set(entry.name, entry);
  }
  return [...latest.values()];
}

function asNotRebooted({ name, verdict, why, isTakenOver }: RebootEntry): NotRebooted[] {
  if (isTakenOver) return [{ names: [name], state: 'disabled', why }];
  if (verdict === Verdict.failed) return [{ names: [name], state: 'failed', why }];
  return verdict === Verdict.returnedToService ? [{ names: [name], state: 'returned', why }] : [];
}

/** The hypervisors without a reboot of their own, as the latest campaign that names each has recorded it. */
function listLeftByCampaigns(entries: readonly NightEntry[], reboots: readonly RebootEntry[]): NotRebooted[] {
  const newestFirst = entries
    .filter((entry) => entry.kind === 'campaign')
    .toSorted((a, b) => b.endedAt - a.endedAt);
  const listed = new Set(reboots.map(({ name }) => name));
  const groups: NotRebooted[] = [];
  for (const group of newestFirst.flatMap((campaign) => campaign.notRebooted)) {
    const names = group.names.filter((name) => !listed.has(name));
    for (const name of names) listed.add(name);
    if (names.length > 0) groups.push({ ...group, names });
  }
  return groups;
}

function countMoves(entries: readonly NightEntry[]): NightSummary['moves'] {
  const counts: Partial<Record<MoveOutcome, number>> = {};
  for (const [, , outcome] of entries.flatMap((entry) => (entry.kind === 'campaign' ? [] : entry.moves)))
    counts[outcome] = (counts[outcome] ?? 0) + 1;
  return counts;
}

/** `Nightshift rebooted 8 hypervisors. hv17 failed, and 10 others were not rebooted.` */
export function nightHeadline(summary: NightSummary): string {
  const { rebooted, reinstalled = [], inProgress, notRebooted } = summary;
  const failed = notRebooted.flatMap(({ state, names }) => (state === 'failed' ? names : []));
  const others = notRebooted.flatMap(({ state, names }) => (state === 'failed' ? [] : names));
  const noun = failed.length + rebooted.length > 0 ? 'other' : 'hypervisor';
  const clauses = [
    ...(failed.length === 0 ? [] : [`${formatList(failed, 3)} failed`]),
    ...(others.length === 0
      ? []
      : [`${formatCount(others.length, `${noun} was`, `${noun}s were`)} not ${nameUndone(others, summary)}`]),
  ];
  const work =
    rebooted.length === 0
      ? `${nameUndone([...failed, ...others], summary)} no hypervisors`
      : describeWork(rebooted.length - reinstalled.length, reinstalled.length);
  const soFar = rebooted.length === 0 ? '' : ` has ${work} so far and`;
  return [
    inProgress.length === 0
      ? `Nightshift ${work}.`
      : `Nightshift${soFar} is working on ${formatList(inProgress, 3)}.`,
    ...(clauses.length === 0 ? [] : [`${clauses.join(', and ')}.`]),
  ].join(' ');
}

/** What these hypervisors should have been, such as `rebooted`. */
export function nameUndone(names: readonly string[], { dueForNewSystem = [] }: NightSummary): string {
  return nameCampaignWork(
    'done',
    names.length,
    names.filter((name) => dueForNewSystem.includes(name)).length,
  );
}

function describeWork(rebooted: number, reinstalled: number): string {
  const { reboot, reinstallation } = WORDS;
  if (reinstalled === 0) return `${reboot.done} ${formatCount(rebooted, 'hypervisor')}`;
  if (rebooted === 0) return `${reinstallation.done} ${formatCount(reinstalled, 'hypervisor')}`;
  return `${reboot.done} ${formatCount(rebooted, 'hypervisor')} and ${reinstallation.done} ${reinstalled}`;
}

/** What people have had done outside the window. Undefined if that has touched nothing. */
export function describeDayWork(entries: readonly NightEntry[]): string | undefined {
  const summary = summariseNight(entries.filter(({ kind }) => kind !== 'campaign'));
  const { rebooted, reinstalled = [], inProgress, notRebooted, moves } = summary;
  const listWith = (state: NotRebooted['state']) =>
    notRebooted.flatMap((group) => (group.state === state ? group.names : []));
  const tell = (names: readonly string[], singular: string, plural: string): string[] =>
    names.length === 0 ? [] : [`${formatList(names, 3)} ${names.length === 1 ? singular : plural}.`];
  const count = (servers: number, what: string): string[] =>
    servers === 0 ? [] : [`${formatCount(servers, 'server was', 'servers were')} ${what}.`];
  const { migrated = 0, retried = 0, stopped = 0, cold = 0 } = moves;
  const undone = nameUndone(listWith('returned'), summary);
  const sentences = [
    ...tell(
      rebooted.filter((name) => !reinstalled.includes(name)),
      ...formatDone('reboot'),
    ),
    ...tell(reinstalled, ...formatDone('reinstallation')),
    ...tell(inProgress, 'is in progress', 'are in progress'),
    ...tell(listWith('failed'), 'failed', 'failed'),
    ...tell(listWith('returned'), `was not ${undone}`, `were not ${undone}`),
    ...count(migrated + retried, 'live-migrated'),
    ...count(stopped + cold, 'shut down'),
  ];
  return sentences.join(' ') || undefined;
}

interface NightFigure {
  readonly label: string;
  readonly value: string;
  readonly of?: string;
  readonly note: string;
}

export function nightFigures({
  rebooted,
  reinstalled = [],
  inProgress,
  notRebooted,
  moves,
}: NightSummary): NightFigure[] {
  const { migrated = 0, retried = 0, failed = 0, cold = 0, stopped = 0 } = moves;
  const notRebootedCount = notRebooted.flatMap(({ names }) => names).length;
  const troubles = [
    ...(retried === 0 ? [] : [`${retried} needed a retry.`]),
    ...(failed === 0 ? [] : [`${formatCount(failed, 'migration')} failed.`]),
  ];
  return [
    {
      label: `Hypervisors ${nameCampaignWork('done', rebooted.length, reinstalled.length)}`,
      value: String(rebooted.length),
      of: notRebootedCount > 0 ? `of ${rebooted.length + inProgress.length + notRebootedCount}` : undefined,
      note: rebooted.length === 0 ? '' : formatList(rebooted, 3),
    },
    {
      label: 'Live migrations',
      value: String(migrated + retried),
      note: troubles.join(' ') || (migrated === 0 ? '' : 'None needed a retry.'),
    },
    {
      label: 'Servers stopped',
      value: String(stopped + cold),
      note:
        stopped + cold === 0
          ? 'No server was shut down.'
          : `${countStates([
              [stopped, 'for a reboot'],
              [cold, 'for a cold migration'],
            ])}.`,
    },
  ];
}

/** The latest defragmentation of the last few nights with a record. Work by day does not replace it. */
export async function readLatestDefragmentation(
  source: Pick<FactSource, 'rows'>,
): Promise<{ readonly date: string; readonly entry: DefragmentEntry } | undefined> {
  const dates = [...(await source.rows(NIGHTS)).keys()].toSorted().slice(-RECENT_NIGHTS);
  for (const date of dates.toReversed()) {
    const [entry] = splitByDay((await source.rows(nightTable(date))).values())
      .atNight.filter((one) => one.kind === 'defragment')
      .toSorted((a, b) => b.run.localeCompare(a.run));
    if (entry !== undefined) return { date, entry };
  }
  return undefined;
}

/** `Night of Tue 24 Nov 2026`. */
export function nightTitle(date: string): string {
  return `Night of ${formatDay(new Date(date), 'UTC')}`;
}
