/** The history of each hypervisor. An event is written when it happens, and is never worked out from other rows later. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable, type TableName } from '../../../core/engine/table-name.ts';
import type { ReportText } from '../../../core/reports/text.ts';
import type { EventOf, NotedFacts } from '../names/event.ts';
import type { RebootRecord } from './reboots.ts';
import type { Crash } from './watched-machines.ts';

/** Each host has a table of its own, so that an event is added without reading the others. */
export function hostEventTable(hypervisor: string): TableName<HostEvent> {
  return defineTable<HostEvent>(`host-events-${hypervisor}`);
}

/** The time of the oldest event, for each host that has a history. A host that has left Nova stays in it. */
export const HOST_HISTORIES = defineTable<EpochMs>('host-histories');

/** The key of the event with the latest note of a job about a host, by the names of the host and the job. */
export const LATEST_NOTES = defineTable<string>('host-latest-notes');

export type HostEvent<Code extends HostEventCode = HostEventCode> = EventOf<HostEventFacts, Code>;
export type HostEventCode = keyof HostEventFacts;

type Nothing = Readonly<Record<string, never>>;
type Servers = { readonly count: number };
type Outcome = Pick<RebootRecord, 'why' | 'reason'>;
/** `reason` is in the words of the person. */
type Request = { readonly reason: string };
type Dates = { readonly from?: EpochMs | undefined; readonly until?: EpochMs | undefined };

/** Codes and facts are stored, so never rename them. */
export type HostEventFacts = {
  // What Nightshift does.
  readonly disabled: {
    readonly why: 'work' | 'reservation' | 'loss' | 'removal' | 'claim' | 'checks' | 'earlier-reason';
    /** It was disabled already, for something else. */
    readonly isHandOver?: true | undefined;
  };
  readonly 'moved-away': Servers;
  readonly 'shut-down': Servers;
  /** `kernel` is set if it boots another one next. */
  readonly installed: { readonly packages: number; readonly kernel?: string | undefined };
  readonly 'reboot-began': { readonly kernel: string };
  readonly erased: Nothing;
  readonly reset: Nothing;
  readonly started: Servers;
  readonly enabled: Nothing;
  readonly pinned: { readonly kernel: string; readonly insteadOf: string };
  readonly unpinned: { readonly kernel: string };

  // How its work ends.
  readonly rebooted: Outcome;
  readonly failed: Outcome;
  readonly returned: Outcome;
  /** It has passed its checks with an update that it has booted without a request, as after a power cut. */
  readonly passed: { readonly why: string };
  /** An obstacle has kept a campaign from it. A host that only waits for its turn has no event. */
  readonly 'left-out': { readonly nights: readonly string[]; readonly why: string };

  // What Nightshift notices.
  /** It has begun to need a reboot, or has stopped or begun to answer the check of the fleet. */
  readonly checked: { readonly hasAnswered: boolean; readonly why: string };
  /** `wasInService`: a check of the fleet has found the boot afterwards, so nobody knows its cause. */
  readonly booted: { readonly kernel: string; readonly wasInService?: true | undefined };
  readonly crashed: Pick<Crash, 'kind' | 'isUncertain'>;
  readonly 'fell-silent': Nothing;
  readonly answered: Nothing;
  readonly 'left-nova': Nothing;

  // Its maintenances.
  readonly drained: Request;
  readonly 'outage-planned': Request & Dates;
  readonly redated: Partial<Request> & Dates;
  readonly 'put-off': Nothing;
  readonly 'called-off': Partial<Request>;
  /** `isRemoved`: the host has left Nova meanwhile, which has an event of its own. */
  readonly 'maintenance-ended': {
    readonly outcome?: string | undefined;
    readonly isRemoved?: true | undefined;
  };
  readonly 'maintenance-given-up': { readonly why: string };

  // What people do.
  readonly claimed: Request & Pick<Dates, 'until'>;
  readonly unclaimed: Request;
  readonly 'kernel-rejected': Request & { readonly kernel: string };
  /** `what` continues the name of the person. */
  readonly action: Request & { readonly what: ReportText };
  /** `firstAt` is the time of the first of several runs in a row that have noted the same. */
  readonly noted: NotedFacts & { readonly firstAt?: EpochMs | undefined };
};
