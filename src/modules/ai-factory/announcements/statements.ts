/** Combines several announcements of one release, by priority of their authors. */

import { compareText } from '../../../common/text/compare-text.ts';
import type { AnnouncementFacts, Author, ReleaseSource } from '../releases/release-record.ts';
import { type Announcement, DOWNLOAD_CONDITIONS } from './announcement.ts';

/** Maximum number of announcements per release; those with the lowest priority are dropped. */
const MAX_ANNOUNCEMENTS = 100;
const MAX_LINKS = 20;

const KINDS = ['withdrawal', 'correction', 'release'] as const satisfies readonly AnnouncementFacts['kind'][];
/** How well the author is proven, best first. */
const AUTHORS = ['signed', 'list', 'claimed', 'hint'] as const satisfies readonly Author[];

/** The stored part of an announcement. */
export function announcementFactsOf(
  announcement: Announcement & { readonly kind: AnnouncementFacts['kind'] },
  source: ReleaseSource,
  at: string,
): AnnouncementFacts {
  const { messageId, kind, date, url, sha256, checksumUrl, notes, upgradeGuide, download, why } =
    announcement;
  const { security, nodeOs, maintenanceWindow, components, cves, author, signatureUrls } = announcement;
  return {
    messageId,
    kind,
    date,
    url,
    sha256,
    checksumUrl,
    signatureUrls: signatureUrls.slice(0, MAX_LINKS),
    notes,
    upgradeGuide,
    download,
    security,
    nodeOs,
    maintenanceWindow,
    components: [...components].toSorted(),
    cves: [...cves].toSorted(),
    conditions: announcement.conditions,
    text: announcement.text,
    author,
    why,
    source,
    at,
  };
}

/** Adds an announcement to the sorted set; returns the same array if nothing changes. */
export function addAnnouncement(
  known: readonly AnnouncementFacts[],
  added: AnnouncementFacts,
): readonly AnnouncementFacts[] {
  // A withdrawal is a duplicate only if it has the same Message-ID. Otherwise it would be lost if it repeated the words
  // of a withdrawal that an operator has lifted.
  const candidates = known.filter(
    ({ kind, messageId }) => kind !== 'withdrawal' || messageId === added.messageId,
  );
  const duplicate = candidates.find((stored) => serializeContent(stored) === serializeContent(added));
  if (duplicate !== undefined && byStorageOrder(duplicate, added) <= 0) return known;
  const next = [...known.filter((stored) => stored !== duplicate), added]
    .toSorted(byStorageOrder)
    .slice(0, MAX_ANNOUNCEMENTS);
  return next.includes(added) ? next : known;
}

export function authorOf({ source, author }: AnnouncementFacts): Author {
  return source.kind === 'feed' ? 'hint' : author.state;
}

/** Entries of feeds are only hints, so they are left out as soon as there is a mail. */
export function preferMails(announcements: readonly AnnouncementFacts[]): readonly AnnouncementFacts[] {
  const mails = announcements.filter((announcement) => authorOf(announcement) !== 'hint');
  return mails.length > 0 ? mails : announcements;
}

/** An offer is an announcement that may link to a bundle or give its checksum: a release or a correction. */
function listOffers(announcements: readonly AnnouncementFacts[]): AnnouncementFacts[] {
  return preferMails(announcements).filter(({ kind }) => kind !== 'withdrawal');
}

/** The combined links and checksum. Each comes from the announcement with the highest priority: signed ones first, then corrections. */
export interface CombinedOffer {
  readonly url?: string;
  readonly sha256?: string;
  readonly checksumUrl?: string;
  readonly signatureUrls: readonly string[];
  readonly notes?: string;
  readonly upgradeGuide?: string;
  /** Author of the checksum, or of the announcement with the highest priority if there is none. */
  readonly author: Author;
  /** The checksum or the link was found on the page of the release notes. */
  readonly isOfNotes: boolean;
}

export function combineOffers(announcements: readonly AnnouncementFacts[]): CombinedOffer {
  const offers = listOffers(announcements).toSorted(byPriority);
  const preferredValue = (key: 'sha256' | 'checksumUrl' | 'notes' | 'upgradeGuide') =>
    offers.find((offer) => offer[key] !== undefined)?.[key];
  const decisive = offers.find(({ sha256 }) => sha256 !== undefined) ?? offers[0];
  return {
    url: offers.find(({ url, download }) => url !== undefined && download !== false)?.url,
    sha256: preferredValue('sha256'),
    checksumUrl: preferredValue('checksumUrl'),
    notes: preferredValue('notes'),
    upgradeGuide: preferredValue('upgradeGuide'),
    signatureUrls: [...new Set(offers.flatMap(({ signatureUrls }) => signatureUrls))].slice(0, MAX_LINKS),
    author: decisive === undefined ? 'hint' : authorOf(decisive),
    isOfNotes: decisive?.download === DOWNLOAD_CONDITIONS.afterNotes,
  };
}

/** All announced checksums, each once. */
export function sumsOf(announcements: readonly AnnouncementFacts[]): readonly string[] {
  const sums = listOffers(announcements).flatMap(({ sha256 }) => (sha256 === undefined ? [] : [sha256]));
  return [...new Set(sums)].toSorted();
}

/** When the release was first announced, by the date of its mails or when they were read. */
export function announcedAt(announcements: readonly AnnouncementFacts[]): string | undefined {
  const offers = listOffers(announcements);
  return (offers.length > 0 ? offers : announcements).map(({ date, at }) => date ?? at).toSorted()[0];
}

/** The content without sender and date, so that cross-posts are equal. */
function serializeContent(announcement: AnnouncementFacts): string {
  const { messageId: _m, date: _d, at: _a, source, author, why: _w, text: _t, ...content } = announcement;
  // A stored announcement has lost its undefined fields.
  const fields = Object.entries(content).filter(([, value]) => value !== undefined);
  return JSON.stringify([source.kind, author.state, ...fields.toSorted(byKey)]);
}

/** Storage order: withdrawals and corrections first, then by author, then oldest first. */
function byStorageOrder(a: AnnouncementFacts, b: AnnouncementFacts): number {
  return (
    KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) ||
    AUTHORS.indexOf(authorOf(a)) - AUTHORS.indexOf(authorOf(b)) ||
    compareText(a.date ?? '~', b.date ?? '~') ||
    compareText(a.messageId, b.messageId) ||
    compareText(serializeContent(a), serializeContent(b))
  );
}

/** Order of priority: by author, then by kind, then newest first. */
function byPriority(a: AnnouncementFacts, b: AnnouncementFacts): number {
  return (
    AUTHORS.indexOf(authorOf(a)) - AUTHORS.indexOf(authorOf(b)) ||
    KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) ||
    compareText(b.date ?? '', a.date ?? '') ||
    compareText(a.messageId, b.messageId) ||
    compareText(serializeContent(a), serializeContent(b))
  );
}

function byKey([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return compareText(a, b);
}
