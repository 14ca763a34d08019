/** Puts the reasons against a reboot into words. */

import { reasonsByName } from '../../../common/text/reasons-by-name.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { resetCommand } from '../../../core/breakers/breakers.ts';
import { formatText, type ReportText } from '../../../core/reports/text.ts';
import type { Reason } from '../names/reason.ts';
import { findKind } from './kinds/index.ts';
import { describeBlockingServers, describeResizedServers } from './servers/describe-servers.ts';

/** Returns the reasons together with their text in the released field `why`. */
export function withWhy(reasons: readonly Reason[], zone: string) {
  const clauses = reasons.map((reason) => formatText(describeReason(reason), zone));
  // A command comes last, because nothing may follow it on its line.
  const breaker = reasons.find((reason) => reason.code === 'breaker-open');
  const reset = breaker && `To lift the stop, run: ${resetCommand(breaker.facts.name)}`;
  return { why: joinClauses(...clauses, reset), reasons };
}

/** Returns a clause about the hypervisor. */
function describeReason(reason: Reason): ReportText {
  if (reason.code === 'servers-block') return describeBlockingServers(reason.facts.servers);
  if (reason.code === 'resized-away') return describeResizedServers(reason.facts.servers);
  if (reason.code === 'stop-refused')
    return reasonsByName((names) => `${names} must not be stopped`, reason.facts.servers);
  return findKind(reason).describe(reason.facts);
}
