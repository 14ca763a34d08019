/** Reads a night for the console: its stored record, and the reboots that are still under way. */

import type { Visit } from '../../../../core/console/visit.ts';
import { jobSchedule } from '../../../../core/installation/scheduled-starts.ts';
import { type NightSummary, summariseNight } from '../../campaign/reports/night-summary.ts';
import { CAMPAIGN_JOB, REBOOT_JOB } from '../../names/jobs.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import { rebootEntry, rebootStory } from '../../reboot/reboot-story.ts';
import {
  type CampaignEntry,
  isByDay,
  NIGHTS,
  type NightEntry,
  type NightTotals,
  type NightWindow,
  nightOf,
  nightTable,
  splitByDay,
} from '../../tables/nights.ts';
import { type TimelineRow, timelineRows } from './timeline-rows.ts';

export interface Night {
  readonly entries: readonly NightEntry[];
  readonly byDay: readonly NightEntry[];
  readonly summary: NightSummary;
  readonly timeline: readonly TimelineRow[];
  /** The campaigns that have ended, the latest first. */
  readonly campaigns: readonly CampaignEntry[];
  /** The maintenance window of the latest campaign that had one. */
  readonly window: NightWindow | undefined;
}

/** The nights with a record, by date, oldest first. */
export async function readNights({ control }: Visit): Promise<ReadonlyMap<string, NightTotals>> {
  return new Map([...(await control.rows(NIGHTS))].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

export async function readNight(visit: Visit, date: string): Promise<Night> {
  const { control, engine, zone } = visit;
  const now = engine.clock.now();
  const runningReboots = date === nightOf(now, zone) ? await readRunningReboots(visit, date) : [];
  const byRun = new Map(await control.rows(nightTable(date)));
  for (const entry of runningReboots) byRun.set(entry.run, entry);
  const { atNight: entries, byDay } = splitByDay(byRun.values());
  const rebootsAndDefragmentations = entries.filter((entry) => entry.kind !== 'campaign');
  const storedRuns = await engine.runs.briefs(rebootsAndDefragmentations.map(({ run }) => run));
  const runs = new Map(storedRuns.map((run) => [run.id, run]));
  const campaigns = entries
    .filter((entry) => entry.kind === 'campaign')
    .toSorted((a, b) => b.endedAt - a.endedAt);
  const window = campaigns.find((campaign) => campaign.window !== undefined)?.window;
  return {
    entries,
    byDay,
    summary: summariseNight(entries),
    timeline: timelineRows(rebootsAndDefragmentations, { now: now.getTime(), runs }),
    campaigns,
    window,
  };
}

async function readRunningReboots(
  { engine, overview, config, zone }: Visit,
  date: string,
): Promise<NightEntry[]> {
  const window = jobSchedule(config, REBOOT_JOB).window ?? jobSchedule(config, CAMPAIGN_JOB).window;
  const { open: openRuns, observed, hypervisors } = overview;
  const mayBeDraining = ({ name, run = '' }: HypervisorStatus): boolean => {
    const { job, state } = openRuns.get(run) ?? {};
    const { disabled, drainedSince } = observed.get(name)?.seen ?? {};
    const hasDisabledHost = disabled !== undefined || Boolean(drainedSince);
    // A large cloud has many runs that wait before they disable their hypervisor, and journals are costly to read.
    const isOnlyWaiting = state === 'waiting' && !hasDisabledHost;
    return job === REBOOT_JOB && !isOnlyWaiting;
  };
  const entries = hypervisors.filter(mayBeDraining).map(async ({ name, run = '' }) => {
    const story = rebootStory(await engine.runs.journal(run), { hasRunEnded: false });
    const { from } = story.phases.drain;
    if (from === undefined || nightOf(from, zone) !== date) return [];
    return {
      ...rebootEntry({ run, name, verdict: 'running', why: '' }, story),
      isByDay: isByDay(run, from, window),
    };
  });
  return (await Promise.all(entries)).flat();
}
