/** What the row of a watched server stores about the signs of life of its guest. */

import type { EpochMs } from '../../../common/time/instant.ts';

/** These names are stored, so never change them. */
export type Sign = 'packets' | 'heartbeat' | 'ports' | 'tunnels';

export const SIGN_INSTANTS = {
  signs: { since: true, readAt: true, aliveAt: true, beat: { at: true } },
  suspicion: { noticedAt: true },
} as const;

/** The latest check whether a guest has its signs. It may take several readings. */
export type SignCheck = {
  /** `unknown`: no sign could be read. `void`: the server was stopped, restarted, moved or deleted meanwhile. */
  readonly state: 'awaited' | 'alive' | 'missing' | 'unknown' | 'void';
  /** The signs that the guest had before the work. Only these can be missing. */
  readonly expected: readonly Sign[];
  /** The signs that this check has not seen yet. */
  readonly lacking: readonly Sign[];
  readonly since: EpochMs;
  readonly readAt: EpochMs;
  /** The latest heartbeat by the clock of the hypervisor, and when it was first read. */
  readonly beat?: { readonly seconds: number; readonly at: EpochMs } | undefined;
  /** The work has made the guest boot. */
  readonly isRestart: boolean;
  /** An earlier check has found the guest alive after the work. */
  readonly isRepeat?: true;
  /** When that check did, if that is known. */
  readonly aliveAt?: EpochMs | undefined;
  /** The guest has a device, and so gets longer for its boot. This is looked up only once it is late. */
  readonly hasDevice?: true;
  /** In the latest reading, Neutron called a port down, and the hypervisor could neither confirm nor deny that. */
  readonly isPortUnconfirmed?: true | undefined;
};

export type Suspicion = {
  /** `not-back`: the signs have not returned after a live migration. `vanished`: the guest has worked here at first. */
  readonly kind: 'not-back' | 'vanished' | 'not-booted';
  readonly missing: readonly Sign[];
  readonly noticedAt: EpochMs;
  /** How far the mails have got. */
  readonly told: 'nobody' | 'operators' | 'owners' | 'end';
  readonly end?: 'returned' | 'void';
  /** Nothing is missing but the status of a port in Neutron. */
  readonly isPortUnconfirmed?: true | undefined;
  /** It has stopped nothing, so operators get no alarm. */
  readonly isLone?: true | undefined;
};
