/** Decides from the other hypervisors whether a silence is the host's own, or part of an outage of the site. */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { hasFailedTogether } from '../harm/crashed-machines/judge-machines.ts';
import { hasFaultPassed, type MachineReading, type Readings } from '../machine/probes/reach.ts';

type Services = ReadonlyMap<string, NonNullable<MachineReading['service']>>;

const MOST_WITNESSES = 5;

/** A disabled hypervisor may be rebooting into the same update, and one that has long been dead shows nothing new. */
export function chooseWitnesses(name: string, services: Services, now: EpochMs): string[] {
  return [...services]
    .filter(
      ([other, { disabled, heardAt }]) => other !== name && disabled === undefined && now - heardAt < DAY_MS,
    )
    .map(([other]) => other)
    .slice(0, MOST_WITNESSES);
}

/** Most witnesses are silent too, or Nova has lost the host together with another, as when their switch fails. */
export function isSilenceShared(name: string, services: Services, witnesses: NonNullable<Readings>): boolean {
  if (!hasFaultPassed(witnesses)) return true;
  const own = services.get(name);
  if (own === undefined || own.up) return false;
  const outage = { kind: 'down', at: own.heardAt } as const;
  return [...services].some(([other, service]) => other !== name && hasFailedTogether(outage, service));
}
