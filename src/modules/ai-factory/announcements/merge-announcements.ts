/**
 * Merges announcements and events into the record of a release. The record is derived from the set of announcements, so
 * neither their order nor duplicates change the result.
 */

import { joinClauses } from '../../../common/text/sentence.ts';
import type { ObtainedBundle } from '../bundles/bundle.ts';
import { formatPlanDowntime } from '../releases/format-release.ts';
import type {
  AnnouncementFacts,
  Confirmation,
  ReleaseRecord,
  ReleaseSource,
} from '../releases/release-record.ts';
import { basisOf, deriveFacts } from '../releases/release-state.ts';
import { compareVersions, levelOf } from '../releases/version.ts';
import { isDated, lineOf } from '../releases/version-lines.ts';
import type { UpdatePlan } from '../update/plan-format.ts';
import type { Announcement } from './announcement.ts';
import { addAnnouncement, announcementFactsOf, sumsOf } from './statements.ts';

/** An announcement about one release. */
export type ReleaseAnnouncement = Announcement & {
  readonly kind: AnnouncementFacts['kind'];
  readonly product: string;
  readonly version: string;
};

/** Kind of change for people. `more`: new information that needs no action. */
export type ReleaseChange = 'new' | 'same' | 'more' | 'corrected' | 'withdrawn' | 'disputed';

export interface MergeResult {
  /** The record of the release. It is the same object as before if nothing has changed. */
  readonly case: ReleaseRecord;
  readonly change: ReleaseChange;
  readonly why: string;
}

/** The release announcements in a mail: itself, or those in a digest. Empty if the mail is ignored or rejected. */
export function releasesIn(announcement: Announcement): readonly ReleaseAnnouncement[] {
  if (announcement.kind === 'digest') return (announcement.contains ?? []).flatMap(releasesIn);
  return [announcement, ...(announcement.also ?? [])].map(withVersion).filter(isOfRelease);
}

/** A release without a number is known by the day of its announcement. */
function withVersion(announcement: Announcement): Announcement {
  const { version = announcement.date?.slice(0, 10) } = announcement;
  return lineOf(announcement) === undefined || version === undefined
    ? announcement
    : { ...announcement, version };
}

/** Adds an announcement that was read at the time `at`. A duplicate from any source is reported as `same`. */
export function mergeAnnouncement(
  release: ReleaseRecord | undefined,
  announcement: ReleaseAnnouncement,
  source: ReleaseSource,
  at: string,
): MergeResult {
  const before = release ?? emptyRecord(announcement, at);
  const announcements = addAnnouncement(before.announcements, announcementFactsOf(announcement, source, at));
  if (release !== undefined && announcements === release.announcements) {
    return { case: release, change: 'same', why: 'this announcement has already been read' };
  }
  const after = withDerivedFields({ ...before, announcements }, at);
  return { case: after, ...changeBetween(release, after) };
}

/** Adds the result of fetching and verifying the bundle. */
export function mergeBundle(
  release: ReleaseRecord,
  bundle: ObtainedBundle & { readonly channel?: string },
  at: string,
): ReleaseRecord {
  const { waiting: _, ...rest } = release;
  return withDerivedFields({ ...rest, bundle: { ...bundle, at, basis: basisOf(release) } }, at);
}

/**
 * Adds the checksum that a person has confirmed; the bundle is verified against it. Refused, with the reason, if it
 * contradicts a bundle that is already verified.
 */
export function mergeConfirmation(
  release: ReleaseRecord,
  confirmation: Omit<Confirmation, 'over'>,
): { readonly case: ReleaseRecord } | { readonly refused: string } {
  const { bundle, state } = release;
  if (state === 'withdrawn')
    return {
      refused: `the release was withdrawn. If the vendor has cleared it since, run: nightshift release correct ${release.version} --reinstate --reason '…'`,
    };
  if (bundle?.state === 'verified' && bundle.sha256 !== confirmation.sha256)
    return { refused: `its bundle is already verified with the checksum ${bundle.sha256}` };
  const { waiting: _, ...rest } = release;
  return {
    case: withDerivedFields(
      { ...rest, confirmed: { ...confirmation, over: sumsOf(release.announcements) } },
      confirmation.at,
    ),
  };
}

/** Lifts the withdrawals so far. A further one blocks the release again. */
export function liftWithdrawals(release: ReleaseRecord, at: string): ReleaseRecord {
  const liftedWithdrawals = release.announcements.flatMap(({ kind, messageId }) =>
    kind === 'withdrawal' ? messageId : [],
  );
  return withDerivedFields({ ...release, liftedWithdrawals }, at);
}

/** Adds an operator's choice of components to their earlier choices. */
export function mergeCorrection(
  release: ReleaseRecord,
  change: NonNullable<ReleaseRecord['correction']>,
): ReleaseRecord {
  const isKept = (id: string) => !change.added.includes(id) && !change.removed.includes(id);
  const merged = (list: 'added' | 'removed') => [
    ...(release.correction?.[list].filter(isKept) ?? []),
    ...new Set(change[list]),
  ];
  return { ...release, correction: { ...change, added: merged('added'), removed: merged('removed') } };
}

/** Records that the bundle is not available yet, and is requested again at `until`. */
export function mergeWait(
  release: ReleaseRecord,
  { why, until }: { readonly why: string; readonly until: string },
  at: string,
): ReleaseRecord {
  return withDerivedFields({ ...release, waiting: { why, since: release.waiting?.since ?? at, until } }, at);
}

/** Records a notification to operators; duplicates are ignored. */
export function mergeNotification(release: ReleaseRecord, what: string, at: string): ReleaseRecord {
  if (release.told.some((notification) => notification.what === what)) return release;
  return { ...release, told: [...release.told, { what, at }] };
}

/** Updates `acted`, which is set as long as the site has this version or a later one. */
export function mergeInstalled(
  release: ReleaseRecord,
  installed: string | undefined,
  at: string,
): ReleaseRecord {
  const isInstalled = installed !== undefined && compareVersions(installed, release.version) >= 0;
  if (isInstalled === (release.acted !== undefined)) return release;
  const { acted: _, ...rest } = release;
  return isInstalled ? { ...rest, acted: { at, installed } } : rest;
}

/** Updates the summary of the update plan. */
export function mergePlan(release: ReleaseRecord, plan: UpdatePlan, at: string): ReleaseRecord {
  const { verdict, why, downtime, approval } = plan;
  const facts = {
    verdict,
    why,
    worst: downtime.worst,
    minutes: downtime.windowMinutes,
    needsApproval: approval.length > 0,
    unmetCondition: plan.unmetCondition,
    hasLaterMails: plan.hasLaterMails,
    said: formatPlanDowntime(plan),
  };
  const { at: _, ...before } = release.plan ?? { at };
  if (JSON.stringify(before) === JSON.stringify(facts)) return release;
  return { ...release, plan: { ...facts, at } };
}

function isOfRelease(announcement: Announcement): announcement is ReleaseAnnouncement {
  const { kind, product, version } = announcement;
  if (kind !== 'release' && kind !== 'withdrawal' && kind !== 'correction') return false;
  return (
    product !== undefined && version !== undefined && (levelOf(version) !== undefined || isDated(version))
  );
}

function emptyRecord({ product, version, level }: ReleaseAnnouncement, at: string): ReleaseRecord {
  return {
    product,
    version,
    level: level ?? levelOf(version) ?? 'patch',
    announcements: [],
    security: false,
    nodeOs: false,
    maintenanceWindow: false,
    components: [],
    cves: [],
    state: 'announced',
    why: '',
    since: at,
    told: [],
  };
}

/** Recalculates all derived fields. */
function withDerivedFields(release: ReleaseRecord, at: string): ReleaseRecord {
  const derived = deriveFacts(release);
  return { ...release, ...derived, since: derived.state === release.state ? release.since : at };
}

function changeBetween(before: ReleaseRecord | undefined, after: ReleaseRecord): Omit<MergeResult, 'case'> {
  const { why } = after;
  if (after.state === 'withdrawn' && before?.state !== 'withdrawn') return { change: 'withdrawn', why };
  if (after.state === 'disputed' && before?.state !== 'disputed') return { change: 'disputed', why };
  const newCorrections = countCorrections(after) - (before === undefined ? 0 : countCorrections(before));
  if (newCorrections > 0)
    return { change: 'corrected', why: joinClauses('the announcement was corrected', why) };
  if (before === undefined) return { change: 'new', why };
  const isSame =
    JSON.stringify({ ...before, announcements: [] }) === JSON.stringify({ ...after, announcements: [] });
  return isSame
    ? { change: 'same', why: 'the announcement contains no new information' }
    : { change: 'more', why: 'the announcement contains new information' };
}

function countCorrections({ announcements }: ReleaseRecord): number {
  return announcements.filter(({ kind }) => kind === 'correction').length;
}
