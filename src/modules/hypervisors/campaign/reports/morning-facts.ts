/** What the morning mail knows besides the result of its campaign. */

import type { MailSite } from '../../../../core/reports/operator-mail.ts';
import type { ReportItem } from '../../../../core/reports/report.ts';
import type { DeadlineNews } from '../../outlook/deadlines/deadline-news.ts';
import type { MailedFacts } from '../../tables/mailed-reminders.ts';
import type { InterruptedServer } from '../../tables/watched-servers.ts';
import type { ProgressRow } from './fleet-progress.ts';
import type { IncidentNews } from './incident-news.ts';
import type { NightSummary } from './night-summary.ts';
import type { StartNews } from './start-news.ts';

/** What a rebooted hypervisor has got. */
export type Gain = {
  /** Such as `kernel 6.1.0-51`. Absent if the reboot has brought nothing new. */
  readonly update?: string | undefined;
  /** The system with which it was reinstalled, if it was. */
  readonly system?: string | undefined;
  readonly isReturn?: true | undefined;
  readonly isPatched: boolean;
};

/** How the fleet stands after the night. */
export type FleetNews = {
  readonly progress: readonly ProgressRow[];
  readonly gains: Readonly<Record<string, Gain>>;
  /** What owners have answered about restarts since the last mail. */
  readonly replies: readonly ReportItem[];
  readonly replyIds: readonly string[];
  readonly mailed: MailedFacts;
  /** The servers that are still off after somebody's reboot of their hypervisor, and that no mail has named. */
  readonly leftOff?: readonly InterruptedServer[];
  readonly starts?: StartNews;
};

export interface MorningFacts extends MailSite {
  /** The night, as in `2026-11-24`. */
  readonly date: string;
  readonly isByDay?: true | undefined;
  /** Absent if the night has no record, and therefore no page. */
  readonly moves?: NightSummary['moves'] | undefined;
  /** The part of `moves` that other runs have made. */
  readonly otherMoves?: NightSummary['moves'] | undefined;
  /** The hypervisors whose drains keep failing, and about which no mail has asked operators to decide yet. */
  readonly undecided?: readonly string[];
  readonly deadlines?: DeadlineNews | undefined;
  /** Absent if they could not be read, as is `fleet`. */
  readonly incidents?: IncidentNews | undefined;
  readonly fleet?: FleetNews | undefined;
}
