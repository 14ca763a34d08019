/** The hosts of whose failure webhooks and chats have heard, and whose recovery they are waiting for. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** By host. */
export const HOST_TICKETS = defineTable<HostTicket>('host-tickets');

export type HostTicket = {
  readonly openedAt: EpochMs;
  /** The run that has worked on the host. Its job decides which notifications get both events. */
  readonly run: string;
};
