/** Requests to end a campaign once the hypervisors under way are done. */
import { quoteReason } from '../../../common/text/no-reason.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** Requests, by id of the campaign's run. */
export const STOP_REQUESTS = defineTable<StopRequest>('stop-requests');

export type StopRequest = {
  readonly by: string;
  readonly why: string;
  /** ISO 8601 in UTC. */
  readonly at: string;
};

export function formatStopRequest({ by, why }: StopRequest): string {
  return quoteReason(`stopped by ${by}`, why);
}
