/** Writes the event with which the reboot or the reinstallation of a hypervisor ends. */

import type { StepScope } from '../../../../core/context.ts';
import type { Purpose } from '../../names/purpose.ts';
import { findInstalledSystem } from '../../names/reason.ts';
import { findNewSystem } from '../../names/update.ts';
import { Verdict } from '../../names/verdict.ts';
import { campaignWork } from '../../names/work.ts';
import type { HostEvent } from '../host-events.ts';
import type { RebootRecord } from '../reboots.ts';
import { setHostEvent } from './record-events.ts';

type Outcome = Pick<RebootRecord, 'at' | 'run' | 'verdict' | 'why' | 'reason' | 'brings'>;

const UNREQUESTED = 'it had passed its checks after a boot that Nightshift had not requested';

/** A second look at a failure has the time of the first, and replaces its event. */
export function recordOutcomeEvent(
  scope: Pick<StepScope, 'table'>,
  name: string,
  outcome: Outcome,
  { isUnrequested = false } = {},
): Promise<void> {
  return setHostEvent(scope, name, `outcome ${outcome.at}`, toOutcomeEvent(name, outcome, isUnrequested));
}

function toOutcomeEvent(
  name: string,
  { at, run, verdict, why, reason, brings }: Outcome,
  isUnrequested: boolean,
): HostEvent {
  // A person may have returned the host with its old system.
  const system = verdict === Verdict.rebooted ? findInstalledSystem(reason) : findNewSystem({ brings });
  const purpose: Purpose = { work: campaignWork(system), of: name };
  if (verdict === Verdict.rebooted && isUnrequested)
    return { at, run, purpose, code: 'returned', facts: { why: UNREQUESTED } };
  const code = codeOfVerdict(verdict);
  return { at, run, purpose, code, facts: { why, reason } };
}

export function codeOfVerdict(verdict: string): 'rebooted' | 'failed' | 'returned' {
  if (verdict === Verdict.rebooted) return 'rebooted';
  return verdict === Verdict.failed ? 'failed' : 'returned';
}
