/** Adds an entry to the record of a night. */
import { type EpochMs } from '../../../../common/time/instant.ts';
import { windowAt } from '../../../../common/time/window.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { isByDay, isDaytime, NIGHTS, type NightEntry, nightTable } from '../nights.ts';

/** The table `NIGHTS` also lists the nights, so each needs a row before its totals are known. */
const NOT_COUNTED_YET = {};

export async function addNightEntry(scope: StepScope, date: string, entry: NightEntry): Promise<void> {
  const { table } = scope;
  table(nightTable(date)).set(await findEntryKey(scope, date, entry), entry);
  if ((await table(NIGHTS).get(date)) === undefined) table(NIGHTS).set(date, NOT_COUNTED_YET);
}

/** Whether work that this run has begun at that time is work by day. A job without a window goes by that of the campaigns. */
export function beganByDay({ runId, window, scheduleOf }: Context<unknown>, at: EpochMs): true | undefined {
  return isByDay(runId, at, window ?? scheduleOf?.(CAMPAIGN_JOB).window);
}

/** Whether it is daytime and the window is closed, whoever has started the run. Never at a site without a window. */
export function isClosedDaytime({ window: own, scheduleOf }: Context<unknown>, at: EpochMs): boolean {
  const window = own ?? scheduleOf?.(CAMPAIGN_JOB).window;
  if (window === undefined) return false;
  return isDaytime(at, window.zone) && windowAt(window.times, window.zone, at).current === undefined;
}

/** The id of its run. A YAML job can reboot several hypervisors in one run, so the further ones add their name. */
export async function findEntryKey({ table }: StepScope, date: string, entry: NightEntry): Promise<string> {
  if (entry.kind !== 'reboot') return entry.run;
  const first = await table(nightTable(date)).get(entry.run);
  return first?.kind === 'reboot' && first.name !== entry.name ? `${entry.run} ${entry.name}` : entry.run;
}

/** The options of a step that saves a night. It changes nothing in the cloud, and is not worth a second try. */
export const NIGHT_RECORD_STEP = { effect: 'read', retry: { tries: 1 } } as const;
