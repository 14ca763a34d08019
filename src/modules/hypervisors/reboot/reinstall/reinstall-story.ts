/** Reads from the journal of a run how far the reinstallation of its hypervisor has come, and what is expected of that. */

import type { JournalEntry } from '../../../../core/engine/job.ts';
import { afterReinstallKey, newSystemKey, rebootKey, reinstallKey } from '../../names/step-keys.ts';
import type { Reinstall } from '../../options/reinstall-option.ts';
import type { ExpectedHost } from '../boot-checks/post-reboot-checks.ts';

/** What the hypervisor has said after the command, and before its second reboot. */
export type NewSystem = {
  readonly bootId: string;
  readonly next: string;
  readonly machineId: string;
  /** The required fixes, all of which it must meet. */
  readonly fixes: readonly string[];
};

/** What was seen of the hypervisor after a setback. These values are stored, so never change them. */
export type AfterCommand = 'not-started' | 'may-run' | 'same-boot' | 'new-boot' | 'away';

/** The code of a second reboot that was refused for a reason that lies outside the hypervisor. It is stored. */
export const REBOOT_HELD = 'reboot-held';

/** A step without the mark `isBeforePoint` may have acted, in any of its tries. */
export function hasCommandStarted(name: string, steps: readonly JournalEntry[]): boolean {
  return steps.some(({ key, isBeforePoint }) => key === reinstallKey(name) && !isBeforePoint);
}

/** The latest look counts. */
export function readAfterCommand(name: string, steps: readonly JournalEntry[]): AfterCommand | undefined {
  return steps.findLast(({ key }) => key.startsWith(`${afterReinstallKey(name)},`))?.value as
    | AfterCommand
    | undefined;
}

/** Undefined unless the hypervisor has been rebooted once more since it reported that system. */
export function readRebootedSystem(name: string, steps: readonly JournalEntry[]): NewSystem | undefined {
  const done = steps.filter(({ state }) => state === 'done');
  // Each resume before the reboot reads the system again.
  const isReading = (key: string) => key.split(',')[0] === newSystemKey(name);
  const latest = done.findLast(({ key, value }) => isReading(key) && value !== null);
  return done.some(({ key }) => key === rebootKey(name))
    ? (latest?.value as NewSystem | undefined)
    : undefined;
}

/** What the checks compare besides the usual. `rebooted` is undefined if the second reboot has not taken place. */
export function expectNewSystem(
  { from, to, probe }: Reinstall,
  rebooted: NewSystem | undefined,
): Pick<ExpectedHost, 'system'> {
  return { system: { from, to, probe, machineId: rebooted?.machineId } };
}
