/** Counts what a night has rebooted, and what is left after it. */
import type { StepScope } from '../../../../../core/context.ts';
import { Verdict } from '../../../names/verdict.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { NIGHTS, nightOf, nightTable, splitByDay } from '../../../tables/nights.ts';
import { readPendingReboots } from './read-needs.ts';

/**
 * Counts the whole fleet, because a campaign may have been limited to some hosts. Work that has outlasted its night adds
 * its reboots, but today's fleet says nothing about what was left then.
 */
export async function countNight(scope: StepScope, date: string, zone: string | undefined): Promise<void> {
  const { table } = scope;
  const hypervisors = await table(LAST_SEEN).all();
  const left = await readPendingReboots(scope);
  const rebooted = new Set<string>();
  for (const entry of splitByDay((await table(nightTable(date)).all()).values()).atNight)
    if (entry.kind === 'reboot' && entry.verdict === Verdict.rebooted) rebooted.add(entry.name);
  const closed = nightOf(scope.now(), zone) === date ? undefined : await table(NIGHTS).get(date);
  table(NIGHTS).set(date, {
    hypervisors: hypervisors.size,
    left: left.length,
    ...closed,
    rebooted: rebooted.size,
  });
}
