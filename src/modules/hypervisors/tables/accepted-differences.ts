/** Differences after a reboot that an operator has accepted. */
import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** Differences that are accepted once, by hypervisor, in full or up to the first dot. */
export const ACCEPTED_DIFFERENCES = defineTable<Acceptance>('accepted-differences');

/** The row with this key has the CPU features that all hypervisors of the kind may lose. It stays. */
export function keyOfKind(kind: string): string {
  return `kind ${kind}`;
}

export const AcceptanceSchema = z.object({
  differences: z
    .array(z.string())
    .describe(
      'Names of the changes that an operator has accepted after the reboot, such as a missing device. * is a wildcard',
    ),
  by: z.string(),
  since: Timestamp,
});

export type Acceptance = RecordOf<typeof AcceptanceSchema>;
