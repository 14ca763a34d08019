/** The record of a night. It is kept after the runs that wrote it have been deleted. */

import { SCHEDULED_RUN, topRunOf } from '../../../common/run-names.ts';
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs, Present } from '../../../common/time/instant.ts';
import { wallClockAt } from '../../../common/time/local-time.ts';
import { type SiteWindow, windowAt } from '../../../common/time/window.ts';
import { type ConvertedTable, defineConvertedTable, defineTable } from '../../../core/engine/table-name.ts';
import type { StartedVerdict } from '../names/verdict.ts';
import { type CampaignWork } from '../names/work.ts';
import type { ForecastRecord } from './forecasts.ts';

/** The totals of each night, by its date. Every night with a record has a row. */
export const NIGHTS = defineTable<NightTotals>('nights');

const NIGHT_INSTANTS = {
  endedAt: true,
  window: { opensAt: true, startBy: true, backBy: true },
  phases: { '*': { from: true, to: true } },
} as const;

/** What happened in one night, with one row for each campaign, defragmentation and reboot. */
export function nightTable(date: string): ConvertedTable<NightEntry> {
  return defineConvertedTable<NightEntry>(`night-${date}`, { instants: NIGHT_INSTANTS });
}

/** A night lasts from noon to noon, and has the date of its evening, as in `2026-11-24`. */
export function nightOf(at: EpochMs | string | Date, zone = 'UTC'): string {
  return new Date(wallClockAt(new Date(at).getTime(), zone) - 12 * HOUR_MS).toISOString().slice(0, 10);
}

/** Work between these hours is not said to be at night. */
const DAYTIME = { from: 6, until: 18 };

export function isDaytime(at: EpochMs, zone: string): boolean {
  const hour = new Date(wallClockAt(at, zone)).getUTCHours();
  return DAYTIME.from <= hour && hour < DAYTIME.until;
}

/** `Wednesday night`, or `the night of 3 Feb` if a weekday would be ambiguous. It stays true when it is read hours later. */
export function nameNightOf(night: string, { now, zone }: Present): string {
  const date = new Date(night);
  const format = (parts: Intl.DateTimeFormatOptions) =>
    date.toLocaleDateString('en-US', { ...parts, timeZone: 'UTC' });
  const isNear = date.getTime() - Date.parse(nightOf(now, zone)) < 7 * DAY_MS;
  return isNear
    ? `${format({ weekday: 'long' })} night`
    : `the night of ${date.getUTCDate()} ${format({ month: 'short' })}`;
}

/** The fleet after the night's last campaign, or after a later reboot. Empty until it has been counted. */
export type NightTotals = {
  readonly hypervisors?: number;
  /** Hypervisors that were known to need a reboot. */
  readonly left?: number;
  readonly rebooted?: number;
};

/** Names are left out, because a night can have thousands of moves. */
export type MoveSpan = readonly [from: EpochMs, to: EpochMs | null, outcome: MoveOutcome];

export type RebootEntry = {
  readonly kind: 'reboot';
  readonly run: string;
  readonly name: string;
  readonly verdict: StartedVerdict | 'running';
  /** It was given back to somebody who keeps it disabled, and not to service. */
  readonly isTakenOver?: true | undefined;
  /** Absent for a reboot. */
  readonly work?: CampaignWork | undefined;
  /** The system with which it was reinstalled. */
  readonly system?: string | undefined;
  readonly why: string;
  readonly phases: Readonly<Record<PhaseName, Phase>>;
  readonly moves: readonly MoveSpan[];
};

export type NotRebooted = {
  readonly names: readonly string[];
  /** postponed: there was no time or place for them in this night. */
  readonly state: 'failed' | 'returned' | 'blocked' | 'disabled' | 'skipped' | 'postponed' | 'unknown';
  /** They are skipped only because their ring has not begun. */
  readonly awaitsRing?: true;
  readonly why: string;
};

export type NightWindow = Readonly<Record<'opensAt' | 'startBy' | 'backBy', EpochMs>>;

export type CampaignEntry = {
  readonly kind: 'campaign';
  readonly run: string;
  readonly endedAt: EpochMs;
  readonly window?: NightWindow;
  readonly notRebooted: readonly NotRebooted[];
  /** Those of them that it was to reinstall. */
  readonly dueForNewSystem?: readonly string[] | undefined;
  readonly forecast?: ForecastRecord;
  /** What has interrupted this campaign. Another one has continued its night, and reports on all of it. */
  readonly passedFault?: string;
};

/** The memory of one hypervisor from or to which a defragmentation moved servers. */
export type MemoryChange = {
  readonly name: string;
  readonly capacityMb: number;
  readonly afterMb: number;
  readonly arrived: { readonly servers: number; readonly mb: number };
  readonly departed: MemoryChange['arrived'];
};

export type DefragmentEntry = {
  readonly kind: 'defragment';
  readonly run: string;
  readonly emptied: readonly string[];
  readonly moves: readonly MoveSpan[];
  /** Empty if the cloud could not be read afterwards. */
  readonly memory: readonly MemoryChange[];
};

export type NightEntry = (RebootEntry | CampaignEntry | DefragmentEntry) & {
  /** A person has started this work outside the maintenance window. */
  readonly isByDay?: true | undefined;
};

/** Work by day is stored under the date of a night, but is no part of that night. */
export function splitByDay(entries: Iterable<NightEntry>): Record<'atNight' | 'byDay', NightEntry[]> {
  const { atNight = [], byDay = [] } = Object.groupBy(entries, ({ isByDay }) =>
    isByDay ? 'byDay' : 'atNight',
  );
  return { atNight, byDay };
}

/** A schedule counts as the site's night, and so does any time at a site without a window. */
export function isByDay(run: string, at: EpochMs, window: SiteWindow | undefined): true | undefined {
  if (window === undefined || SCHEDULED_RUN.test(topRunOf(run))) return undefined;
  return windowAt(window.times, window.zone, at).current === undefined || undefined;
}

export type PhaseName = 'disable' | 'drain' | 'reboot' | 'checks' | 'enable';

export type Phase = {
  /** A phase is pending if the run has not come this far yet, and skipped if the run has ended without it. */
  readonly state: 'done' | 'running' | 'failed' | 'pending' | 'skipped';
  /** Absent if the phase has not begun or ended, or if the time was not recorded. */
  readonly from?: EpochMs;
  readonly to?: EpochMs;
};

export type MoveOutcome =
  | 'migrated'
  /** It was migrated after an attempt that failed or was aborted. */
  | 'retried'
  | 'cold'
  /** It was off already, and has stayed off. */
  | 'moved-stopped'
  | 'stopped'
  | 'failed'
  /** Somebody else deleted, stopped or moved it first. */
  | 'gone'
  /** The drain ended before its turn, or its target was refused. */
  | 'stayed'
  | 'running'
  | 'pending';
