/** How the health check treats the services of machines that Nightshift has rebooted, or that an operator has claimed. */
import { mayBeSameHost } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { type Claims, currentClaim, hasClaimEnded } from '../../tables/claims.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';
import { stateOfMachine } from '../crashed-machines/crashes.ts';
import { stageOn } from '../trial/watched-boots.ts';
import { type Baseline, parseService } from './health-check.ts';

interface Machines {
  readonly machines: WatchedMachines;
  readonly claims: Claims;
  readonly now: EpochMs;
}

/**
 * A service that came back after a reboot into an unproven kernel, and has failed since, may be that kernel's fault. It
 * must fail the health check in every later night too. After a crash or a silence, the breaker of the kernel decides instead.
 */
export function listDownSinceReboot(down: readonly string[], { machines, claims, now }: Machines): string[] {
  return down.filter((service) => {
    const { binary, host } = parseService(service);
    return Object.entries(machines).some(([name, machine]) => {
      const { boot } = machine;
      if (boot === undefined || !mayBeSameHost(name, host)) return false;
      const isUp = stateOfMachine(machine, now) === 'running';
      const isClaimed = currentClaim(claims, name, now) !== undefined;
      return (
        isUp && !isClaimed && boot.services.includes(binary) && stageOn(name, machines, now) !== 'proven'
      );
    });
  });
}

export function withoutDownSinceReboot(baseline: Baseline, machines: Machines): Baseline {
  const downSinceReboot = listDownSinceReboot(baseline.downServices, machines);
  return { ...baseline, downServices: baseline.downServices.filter((one) => !downSinceReboot.includes(one)) };
}

/** The hosts whose failure stops nothing: those that are claimed, and rebooted ones whose outage is not put down to the kernel. */
export function listIgnoredHosts({ machines, claims, now }: Machines): string[] {
  const claimed = Object.entries(claims).filter(([, claim]) => !hasClaimEnded(claim, now));
  const crashed = Object.entries(machines).filter(([, machine]) => {
    const { boot, silence } = machine;
    if (stateOfMachine(machine, now) === 'silent')
      return silence?.bootId !== undefined && !silence.isBlamed && !silence.isShared;
    return boot?.bootId === undefined && boot?.crashes.at(-1)?.isBlamed === false;
  });
  return [...claimed, ...crashed].map(([name]) => name);
}
