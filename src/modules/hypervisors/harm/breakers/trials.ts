/** Whether a kernel has been tried: enough hosts have passed their checks with it, and one has had living guests. */
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import { isRingOfKinds } from '../../options/start-limit-options.ts';
import type { StopRules } from '../../options/stop-rules.ts';
import { isOwnReason } from '../../tables/disable-reason.ts';
import type { SeenHypervisor } from '../../tables/last-seen.ts';
import type { Trial, WatchedBoot, WatchedMachines } from '../../tables/watched-machines.ts';

export type KnownHosts = ReadonlyMap<string, Pick<SeenHypervisor, 'kind' | 'up' | 'disabled' | 'aggregates'>>;

/** Undefined if no ring comes before the last one. */
export function findTrial(
  hypervisor: string,
  { rings, ringDays }: Pick<StopRules, 'rings' | 'ringDays'>,
  hosts: KnownHosts,
): Trial | undefined {
  const available = [...hosts.values()].filter(
    ({ up, disabled }) => up && (disabled === undefined || isOwnReason(disabled)),
  );
  const guestsMs = ringDays * DAY_MS;
  const { perKind } = rings.find(isRingOfKinds) ?? {};
  if (perKind !== undefined) {
    const kind = hosts.get(hypervisor)?.kind;
    return {
      kind,
      hosts: Math.min(perKind, available.filter((host) => host.kind === kind).length),
      guestsMs,
    };
  }
  const sizes = rings.slice(0, -1).map((ring) => {
    if (ring === 'all' || isRingOfKinds(ring)) return available.length;
    return 'hypervisors' in ring
      ? ring.hypervisors
      : available.filter(({ aggregates }) => aggregates.includes(ring.aggregate)).length;
  });
  return sizes.length === 0 ? undefined : { hosts: sum(sizes), guestsMs };
}

/** For how long the machine had run guests until `at`, or until it went down before that. Negative if it has had none. */
export function timeWithGuests(
  { guestsSince = Infinity, crashes, endedAt }: WatchedBoot,
  at: EpochMs,
): number {
  return Math.min(at, crashes[0]?.at ?? at, endedAt ?? at) - guestsSince;
}

export function hasPassedTrial(
  kernel: string,
  trial: Trial,
  machines: WatchedMachines,
  at: EpochMs,
): boolean {
  const boots = Object.values(machines).flatMap(({ boot }) =>
    boot?.kernel === kernel &&
    boot.kind === 'hypervisor' &&
    (trial.kind === undefined || boot.trial?.kind === trial.kind)
      ? boot
      : [],
  );
  return boots.length >= trial.hosts && boots.some((boot) => timeWithGuests(boot, at) >= trial.guestsMs);
}
