/** Tells operators that the daily limit is too low, in the same words for the report and for `status`. */
import { formatCount } from '../../../common/format.ts';
import { type ReportText, reportText } from '../../../core/reports/text.ts';
import type { LimitShortfall } from '../notices/notice-types.ts';

export function describeShortfall({ limit, owners, due, needed }: LimitShortfall): {
  clause: string;
  text: ReportText;
} {
  const cause = `The daily limit of ${formatCount(limit, 'owner')} will cost them more than half of their time to patch.`;
  const remedy = `Set the option maxOwnersPerDay of patch-compliance to ${needed} or more.`;
  return {
    clause: `${formatCount(owners, 'owner')} will be notified too late`,
    text: reportText`${cause} Their first due date is ${{ at: due }}. ${remedy}`,
  };
}
