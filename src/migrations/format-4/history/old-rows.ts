/** What releases up to 0.12.0 stored, as far as they derived histories from it. Times are ISO strings unless they are numbers. */

import type { Purpose } from '../../../modules/hypervisors/names/purpose.ts';
import type { HostEventFacts } from '../../../modules/hypervisors/tables/host-events.ts';

export interface OldNote {
  readonly run: string;
  readonly at: number;
  readonly verdict: string;
  readonly code?: string | undefined;
  readonly why: string;
}

type OldOutcome = HostEventFacts['failed'] & {
  readonly verdict: string;
  readonly isReinstallation?: true | undefined;
};

export type OldRecord = { readonly at: number; readonly run: string } & (
  | { readonly kind: 'reboot-request'; readonly kernel: string }
  | ({ readonly kind: 'outcome' } & OldOutcome)
  | { readonly kind: 'boot'; readonly why: string }
  | { readonly kind: 'left-out'; readonly night: string; readonly why: string }
);

interface OldHostInMaintenance {
  readonly stage: string;
  readonly closedAt?: number;
  readonly redatedAt?: readonly number[];
  readonly putOff?: readonly { readonly closedAt?: number; readonly at: number }[];
  readonly endedAt?: number;
  readonly askedBack?: { readonly by: string; readonly at: number };
  readonly outcome?: string;
  readonly wasChecked?: true;
}

interface OldServerInMaintenance {
  readonly host: string;
  readonly off?: { readonly kind: 'stopped' | 'crashed'; readonly at: number };
  readonly end?:
    | { readonly kind: 'moved' | 'deleted' | 'running'; readonly at: number }
    | { readonly kind: 'left' | 'failed'; readonly at: number; readonly why: string };
}

/** An open or a finished one. */
export interface OldMaintenance {
  readonly run: string;
  readonly name: string;
  readonly by: string;
  readonly reason: string;
  readonly since: number;
  readonly outage?: { readonly from: number; readonly stopAt: number; readonly isFinal?: true };
  readonly givenUp?: string;
  readonly hosts: Readonly<Record<string, OldHostInMaintenance>>;
  readonly servers: Readonly<Record<string, OldServerInMaintenance>>;
}

export interface OldMove {
  readonly name: string;
  readonly how: 'live' | 'cold' | 'stop' | 'failed';
  readonly from: string;
  readonly to?: string;
  readonly run: string;
  readonly endedAt: string;
  readonly runningAt?: string;
  readonly isForReinstallation?: true;
  readonly purpose?: Purpose;
}
