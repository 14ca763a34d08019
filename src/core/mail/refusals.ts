/** The table in which the outbox records the latest permanent refusal of each recipient by the relay. */

import { defineTable } from '../engine/table-name.ts';

export const REFUSALS = defineTable<RefusedAddress>('refusals');

/** A recipient that the relay refused permanently, in response to RCPT. */
export type RefusedAddress = {
  readonly address: string;
  /** The relay's response on one line. */
  readonly reply: string;
  /** ISO 8601 in UTC. */
  readonly at: string;
  /** The time of a refusal on each of a few earlier days, the oldest first. */
  readonly earlier?: readonly string[];
  /** Message-ID. */
  readonly mail: string;
};
