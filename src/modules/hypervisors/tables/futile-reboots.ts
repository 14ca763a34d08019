/** Guard against reboot loops: remembers hypervisors that still report a need for a reboot right after one. */

import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { Reason } from '../names/reason.ts';
import {
  asKernelVersion,
  type BootChange,
  listNewVersions,
  listVersions,
  withoutStandIns,
} from '../names/update.ts';
import type { RebootNeed } from './reboot-need.ts';

/** Futile reboots, by hypervisor. */
export const FUTILE_REBOOTS = defineConvertedTable<FutileReboot>('rebooted-in-vain', {
  instants: { at: true },
});

export type FutileReboot = {
  /** When the hypervisor was rebooted. */
  readonly at: EpochMs;
  readonly bootId: string;
  /** The need that it still reported. */
  readonly why: string;
  /** The codes of the reasons in `why`. */
  readonly signs: readonly string[];
};

/** Whether the host is due for a version that its reboot, which was to bring `brought`, did not try to install. */
export function needsNewerUpdate(
  need: RebootNeed,
  brought: BootChange | undefined,
  intendedKernel = '',
): boolean {
  if (need.need !== 'yes' || need.kernelAfterUpdate === undefined || brought === undefined) return false;
  const had = [...listVersions({ kernel: need.running, brings: brought }), asKernelVersion(intendedKernel)];
  const next = withoutStandIns({ kernel: need.kernelAfterUpdate, brings: need.brings });
  return listNewVersions(next).some((version) => !had.includes(version));
}

/** Returns the record to store if the host still needs a reboot, unless another kernel boots next. */
export function detectFutileReboot(need: RebootNeed, at: Date): FutileReboot | undefined {
  if (need.need !== 'yes' || need.running !== need.next) return undefined;
  return { at: at.getTime(), bootId: need.bootId, why: need.why, signs: need.signs ?? [] };
}

/** Why the hypervisor is not rebooted for the same need again; undefined when anything has changed since. */
export function whyFutile(
  futileReboot: FutileReboot | undefined,
  need: RebootNeed | undefined,
): Reason | undefined {
  if (futileReboot === undefined || need?.need !== 'yes') return undefined;
  if (
    need.bootId !== futileReboot.bootId ||
    JSON.stringify(need.signs ?? []) !== JSON.stringify(futileReboot.signs)
  )
    return undefined;
  return { code: 'futile-reboot', facts: { at: toIso(futileReboot.at), why: futileReboot.why } };
}
