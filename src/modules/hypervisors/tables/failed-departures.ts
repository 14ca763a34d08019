/** What is remembered of the servers that a drain could not live-migrate. */
import { type EpochMs } from '../../../common/time/instant.ts';

/** A server that could not be live-migrated off the hypervisor `from`. */
export type FailedDeparture = {
  readonly from: string;
  /** The time of the latest failure. */
  readonly at: EpochMs;
  /** The time of the first failure that the server itself may have caused. */
  readonly firstAt?: EpochMs;
  /** Nova's explanation of the latest failure. It gives none when libvirt fails. */
  readonly message?: string;
  /** The hypervisors that it did not reach. */
  readonly targets: readonly string[];
  /** The targets that campaigns have requested in their nightly retries of the migration. */
  readonly named?: readonly string[];
  /** Placement refused to let it leave `from`, which says nothing about the server. */
  readonly isSourceAtFault?: true;
  /** Nova could not reach this service, which says nothing about the server either. */
  readonly outage?: UnreachableService;
};

export type UnreachableService = 'Cinder' | 'Neutron';

/** The keys are server IDs. */
export type FailedDepartures = Readonly<Record<string, FailedDeparture>>;
