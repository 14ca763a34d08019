/** Decides whether a machine answers, and whether a fault that has silenced machines is over. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ServiceState } from '../../../openstack/fleet/cloud.ts';
import type { HostBoot } from './host-boot.ts';

export type BootAnswer =
  /** `bootedAt` is by the machine's own clock. */
  | { readonly kind: 'answered'; readonly boot: HostBoot; readonly bootedAt: EpochMs | undefined }
  | { readonly kind: 'silent' }
  /** The machine refuses the login, or the fault may be on the way there. */
  | { readonly kind: 'unknown' };

/** What a machine says over SSH, and what Nova says of it. */
export interface MachineReading {
  readonly answer: BootAnswer;
  /** Its compute service in Nova. A controller has none. */
  readonly service?: (Pick<ServiceState, 'up' | 'disabled'> & { readonly heardAt: EpochMs }) | undefined;
}

/** By name. Undefined if OpenStack does not answer. */
export type Readings = ReadonlyMap<string, MachineReading> | undefined;

type Reach = 'answers' | 'only-ssh' | 'only-nova' | 'silent';

/** A host that refuses our login or shows another key has answered, so waiting for it would not help. */
export function judgeReach({ answer, service }: MachineReading): Reach {
  if (answer.kind === 'silent') return service?.up ? 'only-nova' : 'silent';
  return service?.up === false ? 'only-ssh' : 'answers';
}

/** The hosts that lack SSH, their compute service or both. */
export function listUnreachable(readings: NonNullable<Readings>): string[] {
  return [...readings].flatMap(([name, reading]) => (judgeReach(reading) === 'answers' ? [] : name));
}

/** OpenStack must answer, and at least half of the hosts. The few that stay away have a fault of their own. */
export function hasFaultPassed(readings: Readings): boolean {
  return readings !== undefined && listUnreachable(readings).length <= readings.size / 2;
}
