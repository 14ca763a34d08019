/** Recognizes a scheduled run that an outage has ended at its start. Its next run takes its place. */

import { SCHEDULED_RUN } from '../../../common/run-names.ts';
import type { JournalEntry } from '../execution/journal.ts';

export const AFTER_FAILED_START =
  'The run got no answer at its start. Once that cause has ended, the next scheduled run does its work, so no command is needed.';

export function isFailedStart(
  { id, failedStep }: { readonly id: string; readonly failedStep?: string | undefined },
  journal: readonly JournalEntry[],
): boolean {
  const failedAt = journal.findIndex(({ key, isUnanswered }) => key === failedStep && isUnanswered);
  if (failedAt < 0 || !SCHEDULED_RUN.test(id)) return false;
  // From its failure on, a run may keep records and send mails. One with targets is retried on those instead.
  return journal.every(
    ({ effect, target }, i) =>
      target === undefined && (effect === 'read' || (effect === 'idempotent' && i >= failedAt)),
  );
}
