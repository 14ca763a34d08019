/** A piece of news about a maintenance, and what its text depends on besides the row. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { StructuredReport } from '../../../../core/reports/report.ts';
import type { OutageRisk } from '../../outlook/maintenances/outage-risks.ts';

export interface News {
  /** It is news unless all of these have been reported. */
  readonly keys: readonly string[];
  readonly subject: string;
  readonly report: StructuredReport;
}

export interface Reader {
  readonly now: EpochMs;
  readonly zone: string;
  /** Sentences about the hosts that would boot a stopped or untried version. Null unless `isLastDayDue`. */
  readonly boots?: readonly string[] | null;
  readonly risks?: readonly OutageRisk[];
}
