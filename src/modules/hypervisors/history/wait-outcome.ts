/** How a wait has ended for its hypervisor, and for each server whose owner was asked or that was shut down. */
import type { ServerFate } from '../drain/owners/shutdowns.ts';
import { Verdict } from '../names/verdict.ts';
import type { RebootOutcome } from '../reboot/reboot-outcome.ts';

/** `postponed`: the hypervisor still needs its reboot. `failed`: it needs an operator. */
type WaitEnd = 'rebooted' | 'not-needed' | 'postponed' | 'failed';

const WAIT_ENDS = {
  [Verdict.rebooted]: 'rebooted',
  [Verdict.notNeeded]: 'not-needed',
  [Verdict.notStarted]: 'postponed',
  [Verdict.returnedToService]: 'postponed',
  [Verdict.failed]: 'failed',
} as const satisfies Record<Verdict, WaitEnd>;

export type ServerOutcome = {
  readonly id: string;
  readonly name: string;
  readonly fate: ServerFate;
  /** The status in Nova, after the run has done everything else. */
  readonly status: string;
  /** When Nightshift shut it down, if it did. */
  readonly stoppedAt?: string;
  /** The address that has been told of this outcome. */
  readonly told?: string;
};

export function toWaitEnd({ verdict }: Pick<RebootOutcome, 'verdict'>): WaitEnd {
  return WAIT_ENDS[verdict];
}
