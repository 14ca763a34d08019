/** Rows of the watch of rebooted machines, with times in hours before `NOW`. */
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { EpochMs } from '../../../../src/common/time/instant.ts';
import type { Claim } from '../../../../src/modules/hypervisors/tables/claims.ts';
import type {
  Crash,
  WatchedBoot,
  WatchedMachine,
  WatchedMachines,
} from '../../../../src/modules/hypervisors/tables/watched-machines.ts';

export const NOW = Date.parse('2026-11-24T22:41:00Z');
export const KERNEL = '6.1.0-28';

export function hoursAgo(hours: number): EpochMs {
  return NOW - hours * HOUR_MS;
}

/** An empty hypervisor that was rebooted three days ago. */
export function watched(boot: Partial<WatchedBoot> = {}): WatchedMachine {
  const usual = { kind: 'hypervisor', kernel: KERNEL, since: hoursAgo(72), run: 'r', bootId: 'new' } as const;
  return { boot: { ...usual, services: ['nova-compute'], crashes: [], ...boot } };
}

/** Hypervisors that have run the kernel with guests for days. */
export function witnesses(count: number): WatchedMachines {
  const earlierGuests = [{ from: hoursAgo(70), until: NOW }];
  return Object.fromEntries(
    Array.from({ length: count }, (_, i) => [`well${i}`, watched({ earlierGuests })]),
  );
}

export function crashAt(hours: number): Crash {
  return { kind: 'down', at: hoursAgo(hours), noticedAt: hoursAgo(hours), isBlamed: false };
}

export function claimUntil(hours: number): Claim {
  return { by: 'kim', reason: 'firmware', since: hoursAgo(48), until: hoursAgo(hours) };
}
