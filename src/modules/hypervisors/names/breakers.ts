/** The names of this module's breakers. They are stored, so never rename them. */

import { capitalised } from '../../../common/text/sentence.ts';
import { sortOfStandIn } from './stand-ins.ts';
import { describeVersion } from './update.ts';

/** The breaker that stops every reboot campaign. */
export const ALL_REBOOTS = 'reboot-hypervisors';

/** The breaker that stops every unattended live migration, but no reboot that needs none. */
export const LIVE_MIGRATION = 'live migration';

const TARGET_PREFIX = 'migrations to ';

/** The breaker that keeps further servers off one hypervisor. */
export function targetBreaker(hypervisor: string): string {
  return TARGET_PREFIX + hypervisor;
}

/** Undefined for any other breaker. */
export function targetOfBreaker(name: string): string | undefined {
  return name.startsWith(TARGET_PREFIX) ? name.slice(TARGET_PREFIX.length) : undefined;
}

/** Undefined for a breaker that stops anything but a kernel. */
export function kernelOfBreaker(name: string): string | undefined {
  return /^kernel (\S+)$/.exec(name)?.[1];
}

/** Undefined for a breaker that stops anything but the QEMU of a container. */
export function imageOfBreaker(name: string): string | undefined {
  return /^update (container\/qemu \S+)$/.exec(name)?.[1];
}

export function isSystemBreaker(name: string): boolean {
  return sortOfStandIn(name.replace(/^update /, '')) === 'system';
}

/** What a breaker stops, as a clause. */
export function describeStop(
  name: string,
  state: 'stopped' | 'still stopped' | 'no longer stopped' = 'stopped',
): string {
  if (name === ALL_REBOOTS) return `all reboots and migrations are ${state}`;
  if (name === LIVE_MIGRATION) return `drains are ${state}`;
  if (name.startsWith(TARGET_PREFIX)) return `${name} are ${state}`;
  const versions = name.replace(/^update /, '').split(', ');
  return `the rollout of ${versions.map(describeVersion).join(', ')} is ${state}`;
}

/** The subject of an alarm, with room for a cause of 37 characters: `Kernel 6.1.0-51 is stopped: hv06 crashed`. */
export function announceStop(name: string, cause: string): string {
  return `${capitalised(nameStopped(name))} stopped: ${cause}`;
}

function nameStopped(name: string): string {
  if (name === ALL_REBOOTS) return 'all reboots are';
  if (name === LIVE_MIGRATION) return 'drains are';
  if (name.startsWith(TARGET_PREFIX)) return `${name} are`;
  const sort = sortOfStandIn(name.replace(/^update /, ''));
  if (sort === 'system') return 'the reinstallation is';
  if (sort !== undefined) return `the ${sort === 'changes' ? 'change' : sort} is`;
  const weightiest = /^update (?:container\/)?(\S+)/.exec(name)?.[1];
  return weightiest === undefined ? `${describeVersion(name)} is` : `the ${weightiest} update is`;
}
