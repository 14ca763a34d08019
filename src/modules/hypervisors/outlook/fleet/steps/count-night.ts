/** Counts what a night has rebooted, and what is left after it. */
import type { StepScope } from '../../../../../core/context.ts';
import { Verdict } from '../../../names/verdict.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { NIGHTS, nightTable, splitByDay } from '../../../tables/nights.ts';
import { readPendingReboots } from './read-needs.ts';

/** Counts the whole fleet, because a campaign may have been limited to some hosts. */
export async function countNight(scope: StepScope, date: string): Promise<void> {
  const { table } = scope;
  const hypervisors = await table(LAST_SEEN).all();
  const left = await readPendingReboots(scope);
  const rebooted = new Set<string>();
  for (const entry of splitByDay((await table(nightTable(date)).all()).values()).atNight)
    if (entry.kind === 'reboot' && entry.verdict === Verdict.rebooted) rebooted.add(entry.name);
  table(NIGHTS).set(date, { hypervisors: hypervisors.size, left: left.length, rebooted: rebooted.size });
}
