/** Derives the state of a release, its reason, and the next download from its record. */

import { type CombinedOffer, combineOffers, preferMails, sumsOf } from '../announcements/statements.ts';
import type { BundleRequest } from '../bundles/bundle.ts';
import type { AnnouncementFacts, BundleBasis, ReleaseRecord } from './release-record.ts';
import { lineOf, NODE_OS } from './version-lines.ts';

type ChecksumAuthor = BundleBasis['author'];
type ConfirmedOffer = Omit<CombinedOffer, 'author'> & { readonly author: ChecksumAuthor };
type DerivedFields = Pick<
  ReleaseRecord,
  'security' | 'nodeOs' | 'maintenanceWindow' | 'components' | 'cves' | 'state' | 'why'
>;

/** Derives all facts from the announcements and the result of the bundle. */
export function deriveFacts(release: ReleaseRecord): DerivedFields {
  const relevant = preferMails(release.announcements);
  return {
    security: relevant.some(({ security }) => security),
    nodeOs: relevant.some(({ nodeOs }) => nodeOs),
    maintenanceWindow: relevant.some(({ maintenanceWindow }) => maintenanceWindow),
    components: sortDistinct(relevant.flatMap(({ components }) => components)),
    cves: sortDistinct(relevant.flatMap(({ cves }) => cves)),
    ...deriveState(release, relevant),
  };
}

/** What the bundle has to be verified by now. */
export function basisOf(release: ReleaseRecord): BundleBasis {
  const { sha256, author } = chooseOffer(release);
  const corrections = preferMails(release.announcements).filter(({ kind }) => kind === 'correction').length;
  return { sha256, corrections, author };
}

/**
 * The request for the bundle if it is due at `now`; undefined if there is nothing to fetch now. `channel` is the version
 * of the channel file: a new one may verify a bundle that the old one did not.
 */
export function bundleRequestOf(
  release: ReleaseRecord,
  now: Date,
  channel?: string,
): BundleRequest | undefined {
  const { state, version, waiting, bundle } = release;
  const { url, sha256, checksumUrl, signatureUrls, author, isOfNotes } = chooseOffer(release);
  const isDue =
    state === 'announced' ||
    (state === 'unverified' && bundle?.channel !== channel) ||
    (state === 'waiting' && Date.parse(waiting?.until ?? '') <= now.getTime());
  if (!isDue || url === undefined) return undefined;
  return {
    version,
    url,
    sha256,
    saidBy: findChecksumSource(author, isOfNotes),
    checksumUrl,
    signatureUrls,
    // It is fetched again because more is known than when it was refused.
    again: bundle?.state === 'refused' ? true : undefined,
  };
}

function findChecksumSource(author: ChecksumAuthor, isOfNotes: boolean): BundleRequest['saidBy'] {
  if (author === 'person') return 'person';
  if (isOfNotes) return 'notes';
  return author === 'signed' ? 'signed mail' : 'unsigned mail';
}

/** A checksum that a person has confirmed overrides all others. */
function chooseOffer({ announcements, confirmed }: ReleaseRecord): ConfirmedOffer {
  if (confirmed === undefined) return combineOffers(announcements);
  const { sha256 } = confirmed;
  const agreeing = announcements.filter(
    (announcement) => announcement.sha256 === undefined || announcement.sha256 === sha256,
  );
  const offer = combineOffers(agreeing.some(({ url }) => url !== undefined) ? agreeing : announcements);
  return { ...offer, sha256, author: 'person', isOfNotes: false };
}

/** Whether the release has a bundle at all. */
export function hasBundle({ announcements }: Pick<ReleaseRecord, 'announcements'>): boolean {
  return combineOffers(announcements).url !== undefined;
}

/** The only component that a release without a bundle changes; undefined for a release of the whole platform. */
export function soleComponentOf(
  release: Pick<ReleaseRecord, 'product' | 'nodeOs' | 'announcements'>,
): string | undefined {
  const isOnlyNodeOs = release.nodeOs && !hasBundle(release);
  return lineOf(release)?.component ?? (isOnlyNodeOs ? NODE_OS.component : undefined);
}

/** All announced checksums, and that of a verified bundle. More than one is a dispute. */
export function disputedSums({ announcements, bundle, confirmed }: ReleaseRecord): readonly string[] {
  const sums = sortDistinct([
    ...sumsOf(announcements),
    ...(bundle?.state === 'verified' ? [bundle.sha256] : []),
  ]);
  if (confirmed === undefined) return sums;
  return sortDistinct([confirmed.sha256, ...sums.filter((sum) => !confirmed.over.includes(sum))]);
}

function deriveState(
  release: ReleaseRecord,
  relevant: readonly AnnouncementFacts[],
): Pick<ReleaseRecord, 'state' | 'why'> {
  const withdrawal = relevant.find(
    ({ kind, messageId }) => kind === 'withdrawal' && !release.liftedWithdrawals?.includes(messageId),
  );
  if (withdrawal !== undefined) return { state: 'withdrawn', why: withdrawal.why };
  const { bundle, waiting } = release;
  const sums = disputedSums(release);
  if (sums.length > 1) return { state: 'disputed', why: formatDispute(sums, bundle) };
  if (bundle !== undefined && isVerdictCurrent(release, bundle))
    return { state: bundle.state, why: bundle.why };
  if (waiting !== undefined) return { state: 'waiting', why: waiting.why };
  return { state: 'announced', why: formatAnnounced(release) };
}

/** A verified bundle stays verified until a correction arrives; others are verified again when more is known. */
function isVerdictCurrent(
  release: ReleaseRecord,
  { state, basis }: NonNullable<ReleaseRecord['bundle']>,
): boolean {
  const current = basisOf(release);
  if (current.corrections !== basis.corrections) return false;
  return state === 'verified' || (current.sha256 === basis.sha256 && current.author === basis.author);
}

function formatAnnounced(release: ReleaseRecord): string {
  if (release.bundle !== undefined)
    return 'new information has arrived since the bundle was downloaded, so the bundle will be verified again';
  if (hasBundle(release)) return 'the bundle has not been downloaded yet';
  if (lineOf(release) !== undefined) return 'this release does not need a bundle';
  const barred = preferMails(release.announcements).find(
    ({ kind, download }) => kind !== 'withdrawal' && download === false,
  );
  if (barred !== undefined) return barred.why;
  const hasNotes = combineOffers(release.announcements).notes !== undefined;
  return `the announcement does not link to a bundle${hasNotes ? '; the release notes may link to one' : ''}`;
}

function formatDispute(sums: readonly string[], bundle: ReleaseRecord['bundle']): string {
  const verified = bundle?.state === 'verified' ? bundle.sha256 : undefined;
  const named = sums.map((sum) => `${sum.slice(0, 12)}…${sum === verified ? ' (the verified bundle)' : ''}`);
  return `the announcements give different checksums: ${named.join(' and ')}`;
}

function sortDistinct(values: readonly string[]): readonly string[] {
  return [...new Set(values)].toSorted();
}
