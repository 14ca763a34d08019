/** What has become of a server whose owner was asked to agree to a restart, as the operators' mail says it. */

import type { ReportItem } from '../../../../core/reports/report.ts';
import { type ReportText, reportText } from '../../../../core/reports/text.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { Verdict } from '../../names/verdict.ts';
import type { ShutdownResult } from '../../notices/outcomes/shutdowns.ts';
import type { RebootOutcome } from '../../reboot/reboot-outcome.ts';

/** Journals store these field names. */
export type ServerOutcome = {
  readonly id: string;
  readonly name: string;
  /** Whether it was shut down, and whether it is running again. */
  readonly fate: ShutdownResult;
  /** The status in Nova, after the run has done everything else. */
  readonly status: string;
  /** When Nightshift shut it down, if it did. */
  readonly stoppedAt?: string;
  /** The address that has been told of this outcome. */
  readonly told?: string;
};

export function serverOutcomeItem(server: ServerOutcome, outcome: RebootOutcome): ReportItem {
  const { id, name, fate, told: notifiedAddress } = server;
  const text = reportText`${describeShutdown(server)}${notifiedAddress === undefined ? '' : ` Nightshift wrote to ${notifiedAddress}.`}`;
  const item = { subject: name, path: `/servers/${encodeURIComponent(id)}`, code: fate, text };
  if (fate === 'still-down') {
    const start = { label: 'After fixing the cause, start it', command: `openstack server start ${id}` };
    // Resuming the run starts the server.
    const canResume = outcome.verdict === Verdict.failed && !outcome.cancelled;
    return { ...item, state: NEEDS_ATTENTION, actions: canResume ? [] : [start] };
  }
  const isStillInTheWay = fate === 'untouched' && outcome.code === 'waited-in-vain';
  if (!isStillInTheWay) return item;
  const command = `openstack server set --property nightshift:drain=stop ${id}`;
  return { ...item, actions: [{ label: 'If you can decide for its owner, allow a restart', command }] };
}

function describeShutdown({ fate, status, stoppedAt = '' }: ServerOutcome): ReportText {
  const stopped = reportText`It was shut down on ${{ at: stoppedAt }}`;
  switch (fate) {
    case 'restarted':
      return reportText`${stopped}, and was started again.`;
    case 'still-down':
      return reportText`${stopped}, and is not running again. Its status is ${status}.`;
    case 'left-down':
      return reportText`${stopped}. Somebody else has acted on it since, so Nightshift has left it alone. Its status is ${status}.`;
    case 'off':
      return 'Somebody else has shut it down.';
    case 'untouched':
      return 'It was not shut down.';
  }
}
