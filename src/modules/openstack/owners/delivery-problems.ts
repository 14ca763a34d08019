/** The table of mail addresses for which a mail was rejected, has bounced or was reported as spam. */
import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** By the address in lower case. An address without a row has no problem. */
export const ADDRESSES = defineTable<DeliveryProblem>('addresses');

export const DeliveryProblemSchema = z.object({
  /**
   * `doubtful`: a mail was rejected, but not because of the address. `complained`: a reader reported a mail as
   * unwanted. `clear`: an operator has cleared the address.
   */
  state: z
    .enum(['bounced', 'complained', 'doubtful', 'clear'])
    .describe('The delivery state of the mail address. Mail is blocked only in the state `bounced`'),
  /** Problems from before an address was cleared are ignored. */
  since: Timestamp,
  returnedAt: z
    .array(Timestamp)
    .optional()
    .describe(
      'When mail has lately come back for a reason that may pass. If that goes on for some days, the address counts as `bounced`',
    ),
  retryAt: Timestamp.optional().describe(
    'When mail is tried again. Only set if the address is blocked merely because mail has kept coming back',
  ),
  why: z.string(),
  source: z.enum(['refusal', 'bounce', 'complaint', 'person']),
  mail: z.string().optional().describe('The Message-ID of the mail that caused the delivery problem'),
  by: z.string().optional().describe('The user who allowed mail to be sent to this address again'),
});
export type DeliveryProblem = RecordOf<typeof DeliveryProblemSchema>;
