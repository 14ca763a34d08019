/** Decides which hosts count as failed for a ticket system, and when such a host is back. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { ServiceState } from '../../openstack/fleet/cloud.ts';
import { stateOfMachine } from '../harm/crashed-machines/crashes.ts';
import { Verdict } from '../names/verdict.ts';
import { isLeftToDaemon, type RebootRecord } from '../tables/reboots.ts';
import { currentRepairCheck, isSoundInService, type RepairCheck } from '../tables/repair-checks.ts';
import type { WatchedMachine } from '../tables/watched-machines.ts';

export interface FaultRecords {
  readonly record?: RebootRecord | undefined;
  readonly check?: RepairCheck | undefined;
  readonly machine?: WatchedMachine | undefined;
}

/** `isAlarming` is false while operators are not told either, because the fault may pass or may not be the host's. */
export type HostFault = { readonly run: string; readonly isAlarming: boolean } & (
  | { readonly kind: 'failed'; readonly why: string }
  | { readonly kind: 'silent' | 'down' }
);

export function findHostFault({ record, check, machine }: FaultRecords, now: EpochMs): HostFault | undefined {
  if (record?.verdict === Verdict.failed && !isSoundInService(currentRepairCheck(record, check))) {
    const isAlarming = record.wasAway === true || !isLeftToDaemon(record, now);
    return { kind: 'failed', why: record.why, run: record.run, isAlarming };
  }
  const kind = stateOfMachine(machine, now);
  const { silence, boot } = machine ?? {};
  if (kind === 'silent' && silence)
    return {
      kind,
      run: silence.run,
      isAlarming: silence.told !== 'nobody' && silence.witnesses === undefined,
    };
  return kind === 'down' && boot ? { kind, run: boot.run, isAlarming: true } : undefined;
}

/** The end of a fault is no evidence: a person may have taken the host over, or its watch may have run out. */
export function isBack(facts: FaultRecords, service: ServiceState | undefined, now: EpochMs): boolean {
  if (findHostFault(facts, now) !== undefined) return false;
  if (service !== undefined) return service.up && service.disabled === undefined;
  return facts.machine?.boot?.kind === 'controller' && stateOfMachine(facts.machine, now) === 'running';
}
