/** Says who holds a hypervisor, why, and until when. Whoever wonders whether a disabled host is looked after asks here. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Claim } from './claims.ts';
import { type DisablePurpose, parseReason } from './disable-reason.ts';
import type { HostMaintenance } from './maintenances.ts';
import { isReserved, type Reservations } from './reservations.ts';
import type { WaitingHypervisor } from './waiting-hypervisors.ts';

/** The rows are those in force, by hypervisor. Each holds its host, whether or not the run that wrote it has ended. */
export interface Holds {
  /** The ids of the runs that have ended and left a hypervisor disabled. */
  readonly ended: readonly string[];
  readonly waiting: Readonly<Record<string, WaitingHypervisor>>;
  readonly reserved: Reservations;
  readonly maintenances?: Readonly<Record<string, HostMaintenance>>;
  /** Each is also in `maintenances`, unless another maintenance has its hypervisor for now. */
  readonly retirements?: Readonly<Record<string, HostMaintenance>>;
}

/** `run` has disabled the hypervisor. `nobody` means that this run has ended, and nothing will enable the host again. */
export type Holder =
  | { readonly kind: 'run' | 'nobody'; readonly run: string; readonly purpose: DisablePurpose }
  | { readonly kind: 'wait' | 'restart' | 'reservation'; readonly run: string; readonly until?: EpochMs }
  | ({ readonly kind: 'maintenance' } & HostMaintenance)
  | ({ readonly kind: 'claim'; readonly run?: undefined } & Claim)
  | { readonly kind: 'somebody-else'; readonly run?: undefined; readonly reason: string };

export interface HeldHost {
  readonly name: string;
  /** Its reason in Nova. */
  readonly disabled?: string | undefined;
  /** Its current claim, which takes over from a run that has ended. */
  readonly claim?: Claim | undefined;
}

/** Undefined for a hypervisor that is in service and not claimed. A row counts only while Nova's reason names its run. */
export function holderOf(
  host: HeldHost,
  { ended, waiting, reserved, maintenances, retirements }: Holds,
): Holder | undefined {
  const { name, disabled, claim } = host;
  const ours = parseReason(disabled);
  if (ours !== undefined) {
    const wait = waiting[name];
    const maintenance = [maintenances?.[name], retirements?.[name]].find((one) => one?.run === ours.run);
    if (isReserved(reserved, host)) {
      const { run, until, forRestarts } = reserved[name]!;
      return { kind: forRestarts ? 'restart' : 'reservation', run, until };
    }
    if (maintenance !== undefined) return { kind: 'maintenance', ...maintenance };
    if (wait?.run === ours.run) return { kind: 'wait', run: wait.run, until: wait.until };
    if (!ended.includes(ours.run)) return { kind: 'run', ...ours };
  }
  if (claim !== undefined) return { kind: 'claim', ...claim };
  if (ours !== undefined) return { kind: 'nobody', ...ours };
  return disabled === undefined ? undefined : { kind: 'somebody-else', reason: disabled };
}

/** Whether a run is draining or rebooting the hypervisor now. */
export function isRebooting(holder: Holder | undefined): holder is Holder & { readonly kind: 'run' } {
  return holder?.kind === 'run' && holder.purpose === 'reboot';
}

/** Whether only its retirement keeps the hypervisor disabled, so that other work may take it over. */
export function isRetiring(holder: Holder | undefined): boolean {
  return holder?.kind === 'maintenance' && holder.isRetirement === true;
}

/** Whether the hypervisor is kept disabled for a later campaign, with or without announced restarts. */
export function isReservation(holder: Holder | undefined): boolean {
  return holder?.kind === 'reservation' || holder?.kind === 'restart';
}

/**
 * Whether the run that has disabled the hypervisor works on it for as long as that run is open. A run that has only closed
 * it to new servers, for a later reboot or after a loss, goes on with other hosts.
 */
export function isBeingWorkedOn(holder: Holder | undefined): holder is Holder & { readonly run: string } {
  if (holder?.kind === 'run') return holder.purpose !== 'reservation' && holder.purpose !== 'loss';
  return holder?.kind === 'maintenance' || holder?.kind === 'wait';
}
