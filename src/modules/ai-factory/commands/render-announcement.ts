/** Formats an announcement mail as lines for people and as JSON for programs. */

import { formatCount, formatList } from '../../../common/format.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import { renderFacts } from '../../../core/cli/output/render-runs.ts';
import type { Announcement } from '../announcements/announcement.ts';

export interface LinkView {
  /** Whether links are shown with their query string, which may contain a secret. */
  readonly query: boolean;
}

const MAX_LINKS = 10;

/** What the mail announces and why it was read that way, what would be downloaded, and which links were refused. */
export function renderAnnouncement(name: string, announcement: Announcement, view: LinkView): string[] {
  const { contains, refusedLinks } = announcement;
  const more = refusedLinks.length - MAX_LINKS;
  return [
    clean(`${name}: ${formatKind(announcement)}`),
    ...renderFacts(factsOf(announcement, view)),
    ...(refusedLinks.length > 0 ? ['  refused links'] : []),
    ...refusedLinks.slice(0, MAX_LINKS).map(({ link, why }) => `    ${clean(`${link}: ${why}`)}`),
    ...(more > 0 ? [`    and ${more} more`] : []),
    ...(announcement.also ?? []).flatMap((each) => ['', ...renderAnnouncement('the same mail', each, view)]),
    ...(contains ?? []).flatMap((each, i) => ['', ...renderAnnouncement(`mail ${i + 1}`, each, view)]),
  ];
}

/** The whole announcement; links without their query string unless `view.query` is set. */
export function announcementForPrograms(announcement: Announcement, view: LinkView): object {
  const { contains, also, url, checksumUrl, signatureUrls, notes, upgradeGuide, ...rest } = announcement;
  const links = Object.entries({ url, checksumUrl, notes, upgradeGuide }).flatMap(([key, link]) =>
    link === undefined ? [] : [[key, shown(link, view)] as const],
  );
  return {
    ...rest,
    messageId: clean(rest.messageId),
    subject: clean(rest.subject),
    ...Object.fromEntries(links),
    signatureUrls: signatureUrls.map((link) => shown(link, view)),
    ...(also && { also: also.map((each) => announcementForPrograms(each, view)) }),
    ...(contains && { contains: contains.map((each) => announcementForPrograms(each, view)) }),
  };
}

function formatKind({ kind, product, version, level, contains }: Announcement): string {
  const what = [product, version].filter((part) => part !== undefined).join(' ');
  switch (kind) {
    case 'release':
      return `announces ${what}${level === undefined ? '' : ` (${level})`}`;
    case 'withdrawal':
      return `withdraws ${what}`;
    case 'correction':
      return `corrects ${what}`;
    case 'digest':
      return `a digest of ${formatCount(contains?.length ?? 0, 'mail')}`;
    case 'ignore':
      return 'not an announcement';
    case 'reject':
      return 'rejected';
  }
}

function factsOf(announcement: Announcement, view: LinkView): (readonly [string, string])[] {
  const { url, checksumUrl, notes, upgradeGuide, sha256, download, components, cves, author, why } =
    announcement;
  const traits = [
    ...(announcement.security ? ['a security release'] : []),
    ...(announcement.nodeOs ? ['a new operating system for nodes'] : []),
    ...(announcement.maintenanceWindow ? ['needs a maintenance window'] : []),
  ];
  const facts: (readonly [string, string | undefined])[] = [
    ['subject', announcement.subject],
    ['why', why],
    ['trusted', formatTrust(announcement)],
    ['author', author.why],
    ['type', traits.length === 0 ? undefined : formatList(traits)],
    ['components', components.length === 0 ? undefined : formatList(components)],
    ['condition', announcement.conditions?.join('. ')],
    ['fixes', cves.length === 0 ? undefined : formatList(cves, 10)],
    ['download', announcement.contains ? undefined : formatFetch(download, url && shown(url, view))],
    ['sha256', sha256],
    ['checksum', checksumUrl && shown(checksumUrl, view)],
    ['notes', notes && shown(notes, view)],
    ['guide', upgradeGuide && shown(upgradeGuide, view)],
  ];
  return facts.flatMap(([name, value]) =>
    value === undefined || value === '' ? [] : [[name, clean(value)] as const],
  );
}

/** Only a mail from a trusted sender has a `text`. For a stranger's mail outside the list, `why` has the reason. */
function formatTrust({ text, untrusted }: Announcement): string | undefined {
  if (untrusted !== undefined) return `no: ${untrusted.why}`;
  return text === undefined ? undefined : 'yes: its sender is in the channel file';
}

function formatFetch(download: Announcement['download'], url: string | undefined): string {
  if (download === false) return 'nothing';
  if (url === undefined) return `nothing yet: the URL of the bundle will be known ${download}`;
  return download === true ? url : `${url} (${download})`;
}

function shown(link: string, { query }: LinkView): string {
  const at = link.indexOf('?');
  return query || at === -1 ? link : link.slice(0, at);
}

/** Text from outside, without control and invisible characters. */
function clean(text: string): string {
  return toSingleLine(text).replaceAll(/\p{Cf}/gu, '�');
}
