/**
 * A maintenance holds a host from its closing to its return. So a host can have several, if those periods do not overlap.
 * A retirement overlaps nothing. It lends its hosts to any other work, and gets them back afterwards.
 */

import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { NEVER, type Period } from '../names/outage-plan.ts';
import { isRetirement, type Maintenance } from './maintenances.ts';

/** Servers that are off already stay off if the start is put off by less than this. */
const WORTH_STARTING_MS = 2 * HOUR_MS;

export function isOutagePutOff({ outage }: Maintenance, now: EpochMs): boolean {
  return outage !== undefined && !outage.isFinal && now < outage.stopAt - WORTH_STARTING_MS;
}

export function isHolding({ hosts }: Maintenance, name: string): boolean {
  return Object.hasOwn(hosts, name) && !['planned', 'back'].includes(hosts[name]!.stage);
}

/** From the shutdown of a host for an outage until its return. Until then, the outage moves or stops whatever runs there. */
export function isShutDown(row: Maintenance, name: string): boolean {
  const isOutage = row.outage !== undefined && !row.outage.isFinal;
  return isOutage && isHolding(row, name) && row.hosts[name]!.stage !== 'draining';
}

/** An outage closes its hosts late if a freeze or other work has held it. */
export function isLateToClose({ hosts, outage }: Maintenance, name: string, now: EpochMs): boolean {
  return hosts[name]?.stage === 'planned' && outage !== undefined && !outage.isFinal && outage.closeAt <= now;
}

/** Drains without a date come first, because they have begun. Retirements come last. */
export function byStart(a: Maintenance, b: Maintenance): number {
  return startOf(a) - startOf(b) || a.since - b.since;
}

export function startOf(row: Maintenance): EpochMs {
  return isRetirement(row) ? NEVER : (row.outage?.from ?? 0);
}

/** One that is overdue, or that lasts as long as its commands, may end at any moment. It then hands its hosts to the next. */
export function periodOf({ outage, since, until }: Maintenance): Period {
  if (outage?.isFinal) return { closeAt: 0, until: 0 };
  return { closeAt: outage?.closeAt ?? since, until: until ?? since };
}

export function doOverlap(a: Period, b: Period): boolean {
  return a.closeAt < b.until && b.closeAt < a.until;
}

/** The first of `rows` that holds one of the hosts at some time of the period. */
export function findOverlapping(
  rows: readonly Maintenance[],
  hosts: readonly string[],
  period: Period,
): Maintenance | undefined {
  return rows.find((row) => hosts.some((name) => isOpenIn(row, name)) && doOverlap(periodOf(row), period));
}

/** Whether the maintenance holds the host, or is going to. */
export function isOpenIn({ hosts }: Maintenance, name: string): boolean {
  return Object.hasOwn(hosts, name) && hosts[name]!.stage !== 'back';
}

/** When a drain that begins at `now` is over at the latest, unless its host fails. */
export function findEndOfDrain(
  until: EpochMs | null,
  commands: readonly { readonly withinMinutes: number }[],
  now: EpochMs,
): EpochMs {
  return until ?? commands.reduce((end, { withinMinutes }) => end + withinMinutes * 60_000, now);
}
