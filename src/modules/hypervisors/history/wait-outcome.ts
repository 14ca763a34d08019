/** How a wait has ended for its hypervisor, and for each server whose owner was asked or that was shut down. */
import { isMapping } from '../../../common/is-mapping.ts';
import type { JournalEntry } from '../../../core/engine/job.ts';
import { movesIn } from '../drain/story-moves.ts';
import { upgradeEarlierStep } from '../names/earlier-releases.ts';
import { Verdict } from '../names/verdict.ts';
import type { RebootOutcome } from '../reboot/reboot-outcome.ts';

/** `postponed`: the hypervisor still needs its reboot. `failed`: it needs an operator. */
export type WaitEnd = 'rebooted' | 'not-needed' | 'postponed' | 'failed';

const WAIT_ENDS = {
  [Verdict.rebooted]: 'rebooted',
  [Verdict.notNeeded]: 'not-needed',
  [Verdict.notStarted]: 'postponed',
  [Verdict.returnedToService]: 'postponed',
  [Verdict.failed]: 'failed',
} as const satisfies Record<Verdict, WaitEnd>;

/** These values are stored in journals, so never rename them. */
type ServerFate =
  /** Nightshift shut it down, and Nova shows it as running. */
  | 'restarted'
  /** Nightshift shut it down, and has not been able to start it. */
  | 'still-down'
  /** Nightshift shut it down, and it is not running, but somebody else has acted on it since. */
  | 'left-down'
  /** Nightshift did not shut it down, but somebody else did. */
  | 'off'
  | 'untouched';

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

/** A shutdown that the run has requested. */
interface Shutdown {
  readonly at: string;
  readonly isConfirmed: boolean;
}

export function toWaitEnd({ verdict }: Pick<RebootOutcome, 'verdict'>): WaitEnd {
  return WAIT_ENDS[verdict];
}

/** Returns the shutdowns that the run has requested, by server id. */
export function listShutdowns(journal: readonly JournalEntry[]): Map<string, Shutdown> {
  const steps = journal.map(upgradeEarlierStep);
  const findStep = (action: 'stop' | 'start', id: string) =>
    steps.find(({ details }) => isMapping(details) && details['by'] === action && details['id'] === id);
  const shutdowns = new Map<string, Shutdown>();
  for (const { id, outcome } of movesIn(journal, true)) {
    const at = findStep('stop', id)?.startedAt;
    if (at === undefined || (outcome !== 'stopped' && outcome !== 'failed')) continue;
    const isStarted = findStep('start', id)?.state === 'done';
    shutdowns.set(id, { at, isConfirmed: outcome === 'stopped' || isStarted });
  }
  return shutdowns;
}

/** Only the status in Nova shows that a server is running, whatever the run has done to start it. */
export function judgeServer(
  { status, isLastActionOurs }: { readonly status: string; readonly isLastActionOurs: boolean },
  shutdown: Shutdown | undefined,
): ServerFate {
  // A request that failed has had no effect, unless the server is off after all.
  if (shutdown === undefined || (!shutdown.isConfirmed && status !== 'SHUTOFF'))
    return status === 'SHUTOFF' ? 'off' : 'untouched';
  if (status === 'ACTIVE') return 'restarted';
  return isLastActionOurs ? 'still-down' : 'left-down';
}
