/** Lists the manual changes that were lost, for the operator who is about to accept a Redis that lost data. */

import { formatInstant } from '../../common/format.ts';
import { quoteReason } from '../../common/text/no-reason.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import type { AuditEntry } from '../engine/audit-trail.ts';
import { describeEntries } from './activity.ts';

const SHOWN_CHANGES = 30;

/** Says which claims, pauses and other changes by people are lost. */
export async function describeLostChanges(lost: readonly AuditEntry[], zone: string): Promise<string[]> {
  const elsewhere =
    'Hypervisor claims, schedule pauses and exemptions that were made on other machines since the backup are lost';
  if (lost.length === 0) return [`${elsewhere}. None were recorded on this machine.`];
  const latest = lost.slice(-SHOWN_CHANGES);
  const shown = (await describeEntries(latest, zone)).map(({ at, by, what, why }) =>
    toSingleLine(`${formatInstant(new Date(at), zone)}  ${quoteReason(`${by} ${what}`, why)}`),
  );
  const older = lost.length - shown.length;
  return [
    'The following changes were lost. Repeat any that you still need:',
    ...[
      ...(older > 0 ? [`${older} older changes: see manual-changes.jsonl in the state directory`] : []),
      ...shown,
    ].map((line) => `  ${line}`),
    `${elsewhere} too.`,
  ];
}
