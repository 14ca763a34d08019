/** What an inspection can find out about a watched machine. */
import type { HostBoot } from '../../machine/probes/host-boot.ts';
import type { Crash, Outage, Silence, WatchedBoot } from '../../tables/watched-machines.ts';

type Sharing = Pick<Silence, 'isShared' | 'witnesses'>;

export type MachineChange = {
  readonly name: string;
  /** The run that has rebooted the machine, has moved a server to it, or has noticed its silence. */
  readonly run: string;
  /** What was recorded about the machine. `boot` is absent if Nightshift has not rebooted it. */
  readonly boot: WatchedBoot | undefined;
  readonly silence: Silence | undefined;
  /** Absent if the machine does not answer. */
  readonly presentBoot?: HostBoot | undefined;
  readonly isServiceUp?: boolean | undefined;
} & (
  | ({ readonly kind: 'crashed'; readonly outage: Outage } & Pick<Crash, 'isUncertain'> & Sharing)
  | ({ readonly kind: 'fell-silent'; readonly outage: Outage; readonly hasCompany?: boolean } & Pick<
      Silence,
      'guests'
    > &
      Sharing)
  /** The hypervisors that fell silent together with it answer again. */
  | ({ readonly kind: 'witnesses-answered' } & Sharing)
  /** It answers from the boot in which it fell silent. */
  | ({ readonly kind: 'stayed-up' } & Pick<Silence, 'isServiceDown'>)
  | { readonly kind: 'back-after-crash' }
  /** It answers from a new boot, and shows that the earlier one has ended in an orderly shutdown. */
  | { readonly kind: 'rebooted-on-purpose' }
  /** Somebody has taken it down on purpose, or removed it from Nova. */
  | { readonly kind: 'taken-down' }
);
