/** The hypervisors that earlier failures have made poor targets, or forbidden ones. */

import { shortName } from '../../../../common/names.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { resetCommand } from '../../../../core/breakers/breakers.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { imageOfBreaker, targetOfBreaker } from '../../names/breakers.ts';
import { type ClaimedRoom, type Reason, type ReasonFacts } from '../../names/reason.ts';
import { packageNameIn } from '../../names/update.ts';
import { type Claims, claimOn, keepClaimsAt } from '../../tables/claims.ts';
import { kernelBreaker, listAccused, type StoppedTarget } from '../../tables/reboot-breakers.ts';
import type { OutageAhead } from './outage-targets.ts';

export interface AvoidedTargets {
  /** Hypervisors that get servers only if no other has room. */
  readonly lastChoices: readonly string[];
  /** Hypervisors that work, but should not be filled. They still come before exceeding the physical memory of another. */
  readonly lateChoices: readonly string[];
  /** By hypervisor. */
  readonly stoppedKernels: Readonly<Record<string, StoppedTarget>>;
  /** Failed hypervisors that have not shown a repair. They get no server, even if somebody has enabled them. */
  readonly unrepaired?: readonly string[];
  /** The claims that are in force. Their hypervisors get no server. Absent if there is none. */
  readonly claims?: Claims | undefined;
  /** Absent if there is none. */
  readonly outages?: readonly OutageAhead[] | undefined;
  /** Hypervisors whose kernel needs guests for its trial. Servers from their own kind go there first. */
  readonly awaitingGuests?: readonly string[];
  /** The hypervisors whose update leaves their QEMU as it is, in a cloud where others may have a newer system. */
  readonly keepingQemu?: readonly string[] | undefined;
  /** The host types that Nova has recently refused to let a server leave. */
  readonly confirmedHostTypes: readonly string[];
  /** The lost CPU features for lack of which a migration has recently failed. */
  readonly bindingFeatures?: readonly string[];
}

export type Bars = Pick<AvoidedTargets, 'stoppedKernels' | 'unrepaired' | 'claims'>;

export const NO_BARS: Bars = { stoppedKernels: {}, unrepaired: [], claims: undefined };

/** All hypervisors that a drain would rather not use. */
export function listAvoided(avoided: AvoidedTargets): string[] {
  return [...listLastChoices(avoided), ...avoided.lateChoices];
}

export function listLastChoices({ lastChoices, stoppedKernels }: AvoidedTargets): string[] {
  return [...lastChoices, ...Object.keys(stoppedKernels)];
}

/**
 * Whether the move is forbidden even if no other target has room. A guest is no worse off on the stopped kernel
 * that it is leaving, unless that has harmed arriving guests, and a corrected kernel needs an empty hypervisor.
 */
export function isBarred(
  { stoppedKernels: stopped, unrepaired, claims }: Bars,
  from: string,
  to: string,
): boolean {
  if (unrepaired?.includes(to) || (claims && claimOn(claims, to))) return true;
  const target = stopped[to];
  if (target === undefined || target.isOnlyAvoided) return false;
  return target.kernel !== stopped[from]?.kernel || target.hasHarmedArrivals;
}

/** A claimed hypervisor has the name that was typed, which may be short. So ask `isBarred` about a given one. */
export function listBarredTargets(bars: Bars, from: string): string[] {
  const names = new Set([
    ...Object.keys({ ...bars.stoppedKernels, ...bars.claims }),
    ...(bars.unrepaired ?? []),
  ]);
  return [...names].filter((to) => to !== from && to !== shortName(from) && isBarred(bars, from, to));
}

/** As `listBarredTargets`, with full names. */
export function listBarredHosts(
  bars: Bars,
  from: string,
  hosts: Iterable<Pick<Hypervisor, 'name'>>,
): string[] {
  if (bars.claims === undefined) return listBarredTargets(bars, from);
  return Array.from(hosts, ({ name }) => name).filter((to) => to !== from && isBarred(bars, from, to));
}

/** The claims whose hypervisors could take servers of `from`. */
export function listClaimed(
  { claims = {} }: Bars,
  from: string,
  hypervisors: readonly Pick<Hypervisor, 'name' | 'up' | 'disabled'>[],
): ClaimedRoom[] {
  return hypervisors.flatMap(({ name, up, disabled }) => {
    const claim = name !== from && up && disabled === undefined ? claimOn(claims, name) : undefined;
    return claim
      ? { key: name in claims ? name : shortName(name), by: claim.by, until: toIso(claim.until) }
      : [];
  });
}

/** The same targets at a later time. */
export function withClaimsAt<Avoided extends Bars>(avoided: Avoided, at: EpochMs): Avoided {
  return avoided.claims === undefined ? avoided : { ...avoided, claims: keepClaimsAt(avoided.claims, at) };
}

/** A failed hypervisor that is still disabled, or has left Nova, gets no server anyway. */
export function keepEnabled(
  names: readonly string[],
  hypervisors: readonly Pick<Hypervisor, 'name' | 'disabled'>[],
): string[] {
  return names.filter((name) =>
    hypervisors.some((host) => host.name === name && host.disabled === undefined),
  );
}

/** The same targets once the hypervisor has been rebooted, which is never into a stopped kernel. Its image stays. */
export function afterReboot(avoided: AvoidedTargets, name: string): AvoidedTargets {
  const { [name]: left, ...others } = avoided.stoppedKernels;
  if (left === undefined && !avoided.unrepaired?.includes(name)) return avoided;
  const stoppedKernels = imageOfBreaker(left?.breaker ?? '') ? avoided.stoppedKernels : others;
  return { ...avoided, stoppedKernels, unrepaired: avoided.unrepaired?.filter((other) => other !== name) };
}

/** Names the breakers and the failures that keep the guests of `from` off other hypervisors. */
export function noSafeTarget(
  { stoppedKernels: stopped, unrepaired: failed = [] }: Bars,
  from: string,
  fleet: Parameters<typeof keepEnabled>[1],
): Reason<'no-safe-target'> {
  const hypervisors = listBarredTargets({ stoppedKernels: stopped }, from);
  const unrepaired = keepEnabled(failed, fleet).filter((name) => name !== from);
  const breakers = [
    ...new Set(hypervisors.map((name) => stopped[name]!.breaker ?? kernelBreaker(stopped[name]!.kernel))),
  ];
  return {
    code: 'no-safe-target',
    facts: { breakers, hypervisors, ...(unrepaired.length > 0 && { unrepaired }) },
  };
}

export function formatHowToReset({ breakers, unrepaired }: ReasonFacts['no-safe-target']): string {
  if (unrepaired) return `To see what needs a repair, run: nightshift why ${unrepaired[0]}`;
  const accused = breakers.flatMap(listAccused).every((version) => packageNameIn(version) === 'kernel')
    ? 'kernel'
    : 'update';
  const suspect = breakers.some(targetOfBreaker) ? 'hypervisor' : accused;
  return `If the ${suspect} is not at fault, run: ${breakers.map(resetCommand).join(' && ')}`;
}
