/** Decides which mail about a release is due to operators: one for each event, and reminders. */

import { HOUR_MS } from '../../../common/time/duration.ts';
import { authorOf, combineOffers } from '../announcements/statements.ts';
import type { UpdatePlan } from '../update/plan-format.ts';
import type { UpdateProgress } from '../update/update-progress.ts';
import { type Occasion, type ReleaseMail, releaseMail } from './release-mail-text.ts';
import { fixesVulnerabilities, isWorthFetching, supersededBy } from './release-order.ts';
import type { ReleaseRecord } from './release-record.ts';
import { basisOf, disputedSums, hasBundle, soleComponentOf } from './release-state.ts';
import { compareVersions, parseVersion } from './version.ts';
import { lineOf } from './version-lines.ts';

export interface NotificationRequest {
  readonly release: ReleaseRecord;
  /** All known releases of the product, including this one. */
  readonly cases: readonly ReleaseRecord[];
  /** Undefined if there is none yet. */
  readonly plan: UpdatePlan | undefined;
  /** The installed version; undefined if unknown. */
  readonly installed: string | undefined;
  readonly now: Date;
  /** Its update, if that has stopped before it was complete. */
  readonly unfinished?: UpdateProgress;
  /** When to remind operators after the last mail; undefined: never. */
  readonly remindAt: (last: Date) => Date | undefined;
}

export interface DueMail extends ReleaseMail {
  /** Identifies the mail, as in `reminder 2`. The list `told` of the release holds those that were sent. */
  readonly what: string;
}

/** A missing bundle is only reported after this time, because it may still appear. */
const NOTIFY_DELAY_MS = 2 * HOUR_MS;

/**
 * The mail that is due now; undefined if there is none. Returns the same mail for the same request, until it is recorded
 * as sent. At most one at a time; what blocks a release comes first.
 */
export function notificationDue(request: NotificationRequest): DueMail | undefined {
  const due = findDueNotification(request);
  if (due === undefined) return undefined;
  return { what: due.what, ...releaseMail(due.occasion, request) };
}

export function isReminder({ what }: Pick<DueMail, 'what'>): boolean {
  return what.startsWith('reminder ');
}

interface DueNotification {
  readonly what: string;
  readonly occasion: Occasion;
}

function findDueNotification(request: NotificationRequest): DueNotification | undefined {
  const { release } = request;
  const news = findNews(request);
  if (news !== undefined && !release.told.some(({ what }) => what === news.what) && concernsSite(request))
    return news;
  return findDueReminder(request);
}

/** The notification for the current state, whether or not it was already sent. */
function findNews({ release, now }: NotificationRequest): DueNotification | undefined {
  const { state, bundle, waiting, since, announcements, told } = release;
  const isWithinDelay = (from: string) => now.getTime() - Date.parse(from) < NOTIFY_DELAY_MS;
  const shortChecksum = bundle?.sha256.slice(0, 12) ?? '';
  switch (state) {
    case 'withdrawn':
      return { what: ['withdrawn', ...(release.liftedWithdrawals ?? [])].join(' '), occasion: 'withdrawn' };
    case 'disputed': {
      const sums = disputedSums(release).map((checksum) => checksum.slice(0, 12));
      return { what: `disputed ${sums.join(' ')}`, occasion: 'disputed' };
    }
    case 'verified':
    case 'unverified':
    case 'refused': {
      const what = `${state} ${shortChecksum}`.trimEnd();
      const { corrections } = basisOf(release);
      const wasNotified = told.some((sent) => sent.what === what);
      const wasCheckedAfterCorrection = corrections > 0 && bundle?.basis.corrections === corrections;
      return wasNotified && wasCheckedAfterCorrection
        ? { what: `corrected ${corrections}`, occasion: 'corrected' }
        : { what, occasion: 'here' };
    }
    case 'waiting':
      return isWithinDelay(waiting?.since ?? since) ? undefined : { what: 'waiting', occasion: 'waiting' };
    case 'announced': {
      if (hasBundle(release)) return undefined;
      // Release notes may still link to a bundle, and a mail may follow the entry of a feed.
      const mayGetBundle =
        soleComponentOf(release) === undefined && combineOffers(announcements).notes !== undefined;
      const isOnlyInFeeds = announcements.every((announcement) => authorOf(announcement) === 'hint');
      return (mayGetBundle || isOnlyInFeeds) && isWithinDelay(since)
        ? undefined
        : { what: 'announced', occasion: 'here' };
    }
  }
}

/**
 * Whether the release matters to the site. A superseded release, or one older than the installed version, does not,
 * unless operators were notified of it or have its bundle.
 */
function concernsSite({ release, cases, installed }: NotificationRequest): boolean {
  const isBlocked = release.state === 'withdrawn' || release.state === 'disputed';
  const isAtSite = installed === release.version || release.bundle !== undefined;
  if (isBlocked && isAtSite)
    return installed === undefined || compareVersions(installed, release.version) <= 0;
  // Once operators know of a release, they also hear of later changes, even if it is superseded.
  return isWorthFetching(release, installed, release.told.length > 0 ? [] : cases);
}

/** A reminder of a release that is partly installed, or that fixes vulnerabilities, until the update is done. */
function findDueReminder(request: NotificationRequest): DueNotification | undefined {
  const { release, unfinished, remindAt, now } = request;
  if (unfinished === undefined && !awaitsSecurityUpdate(request)) return undefined;
  const lastActivityAt = [...release.told, ...(unfinished?.done ?? [])]
    .map(({ at }) => at)
    .toSorted()
    .at(-1);
  if (lastActivityAt === undefined) return undefined;
  const due = remindAt(new Date(lastActivityAt));
  if (due === undefined || due.getTime() > now.getTime()) return undefined;
  const count = release.told.filter(isReminder).length;
  return { what: `reminder ${count + 1}`, occasion: unfinished === undefined ? 'reminder' : 'unfinished' };
}

function awaitsSecurityUpdate({ release, cases, installed }: NotificationRequest): boolean {
  if (installed === undefined || compareVersions(installed, release.version) >= 0) return false;
  const isInstallable =
    release.state === 'verified' || release.state === 'unverified' || release.state === 'announced';
  if (!isInstallable || release.level === 'pre-release' || !fixesVulnerabilities(release, installed, cases))
    return false;
  if (isMisfiled(release, installed) || supersededBy(release, cases) !== undefined) return false;
  // If the vendor links its bundles, a release without one is only promised.
  return hasBundle(release) || soleComponentOf(release) !== undefined || !cases.some(hasBundle);
}

/**
 * Whether a release of the node OS is stored as one of the platform, although its major version shows that it has its
 * own numbering. No update of the platform would ever end its reminders.
 */
function isMisfiled(release: ReleaseRecord, installed: string): boolean {
  if (lineOf(release) !== undefined || soleComponentOf(release) === undefined) return false;
  return parseVersion(release.version)?.major !== parseVersion(installed)?.major;
}
