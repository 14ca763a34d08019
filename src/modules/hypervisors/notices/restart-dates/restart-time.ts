/** When an announced restart can really happen. The date in a plan or a notice assumes a prompt relay and no missed night. */
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { JobSchedule } from '../../../../core/context.ts';
import { ownerRulesOf } from '../../options/owner-options.ts';
import type { SiteSettings } from '../../options/site.ts';
import { nightStartFor } from '../../options/timetable.ts';
import { endOfNotice, type TrackedNotice } from '../notice-delivery.ts';

/** What decides how soon after its notice a server can be restarted. */
export interface RestartTerms {
  readonly noticeHours: number;
  /** That of the campaign. */
  readonly schedule: JobSchedule | undefined;
  readonly now: EpochMs;
}

/** Undefined if the site does not notify owners, or its configuration is unknown. */
export function restartTermsOf({ rules, schedules }: SiteSettings, now: EpochMs): RestartTerms | undefined {
  const owners = ownerRulesOf(rules);
  return owners && { noticeHours: owners.noticeHours, schedule: schedules.campaign, now };
}

/** The first time from `intended` on at which the notice period is over and a scheduled campaign can act. */
export function findRestartTime(
  intended: EpochMs,
  { delivery }: Pick<TrackedNotice, 'delivery'>,
  terms: RestartTerms,
): EpochMs {
  if (delivery.kind === 'undelivered') return inComingNight(intended, terms);
  const end = endOfNotice(delivery, terms.noticeHours, terms.now);
  return inComingNight(Math.max(intended, end), terms);
}

/** The first time at which servers with these notices can stop together. A notice that lapses first has to be sent again. */
export function findCommonRestartTime(
  intended: EpochMs,
  notices: readonly TrackedNotice[],
  terms: RestartTerms,
): EpochMs {
  const time = Math.max(intended, ...notices.map((notice) => findRestartTime(intended, notice, terms)));
  const areStillValid = notices.every(({ restart }) => restart === undefined || time < restart.until);
  if (areStillValid) return time;
  const renewedAt = nightStartFor(terms.schedule, terms.now) ?? terms.now;
  return inComingNight(Math.max(time, renewedAt + terms.noticeHours * HOUR_MS), terms);
}

function inComingNight(earliest: EpochMs, { schedule, now }: RestartTerms): EpochMs {
  return Math.max(earliest, nightStartFor(schedule, Math.max(earliest, now)) ?? earliest);
}
