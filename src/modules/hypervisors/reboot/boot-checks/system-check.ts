/** The check of a reinstalled hypervisor: it has its new system, and a reboot does not install that again. */

import type { HostCheck } from '../../machine/probes/check.ts';
import { type Difference, judgeDifferences, REINSTALL_CHECK } from '../../machine/probes/differences.ts';
import { describeSystem, judgeSystem, type ReportedSystem, type SystemChange } from '../../names/system.ts';

export type ExpectedSystem = SystemChange & {
  readonly probe?: string | undefined;
  /** The one that it had before its second reboot. Absent if that reboot has not taken place. */
  readonly machineId?: string | undefined;
};

/** For a command that does not say which system it installs. */
export const ANY_SYSTEM: ExpectedSystem = { from: '', to: '*' };

interface SeenSystem {
  readonly system: ReportedSystem;
  readonly machineId: string | undefined;
}

const MAY_BE_ARMED = 'It may still be set to install at its next boot, which would erase its servers';

/** No wildcard accepts these differences, so only a person returns such a host, after she has read the warning. */
export function checkSystem(
  expected: ExpectedSystem,
  seen: SeenSystem,
  accepted: readonly string[],
): HostCheck {
  const difference = findDifference(expected, seen);
  const differences = difference
    ? [{ id: REINSTALL_CHECK + difference.id, text: `${difference.text}. ${MAY_BE_ARMED}` }]
    : [];
  const system = 'name' in seen.system ? seen.system.name : undefined;
  const check = judgeDifferences({ name: 'system', unchanged: system ?? '', differences }, accepted);
  const hasAnswered = system !== undefined && seen.machineId !== undefined;
  return { ...check, system, isFinal: (!check.ok && hasAnswered) || undefined };
}

function findDifference(expected: ExpectedSystem, { system, machineId }: SeenSystem): Difference | undefined {
  if (judgeSystem(system, expected) !== 'new')
    return {
      id: 'system',
      text: 'name' in system ? `${describeSystem(system)} instead of ${expected.to}` : describeSystem(system),
    };
  if (expected.machineId === undefined)
    return { id: 'second-boot', text: 'Nightshift has not rebooted the host since its reinstallation' };
  if (machineId === expected.machineId) return undefined;
  const text =
    machineId === undefined
      ? 'the machine ID of the host cannot be read'
      : 'the host has a new machine ID, so its reboot has installed it again';
  return { id: 'machine-id', text };
}
