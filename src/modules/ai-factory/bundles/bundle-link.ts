/** The bundle that a mail links, whether it may be fetched, and on which condition. */
import { type Announcement, DOWNLOAD_CONDITIONS } from '../announcements/announcement.ts';
import type { Channel } from '../announcements/channel.ts';
import type { ReleaseLinks } from '../announcements/release-links.ts';
import { isBundleOf } from './bundle-name.ts';
import { checksumIn } from './checksums.ts';

export interface BundleLinkInput {
  /** Text of the mail without quotes. */
  readonly text: string;
  readonly links: ReleaseLinks;
  readonly version: string | undefined;
  readonly nodeOs: boolean;
  readonly isCut: boolean;
}

type Offer = Partial<Announcement> & Pick<Announcement, 'why' | 'download'>;

/** The bundle of a mail that announces a release. */
export function bundleLinkOf(offering: BundleLinkInput, channel: Channel): Offer {
  const { version, isCut, links } = offering;
  const { refused: _, refusedOffers, ...taken } = links;
  const { sha256, isDisputed } = checksumOf(offering, channel);
  const isInNotes = taken.notes !== undefined && version !== undefined && !offering.nodeOs;
  const why = [
    version === undefined ? 'the announcement does not name a version' : `${version} was announced`,
    ...(isCut ? ['the mail was too long to read completely'] : []),
    ...(taken.url === undefined && !isCut
      ? [
          isInNotes
            ? 'the link to the bundle is expected in the release notes'
            : 'the mail does not link to a bundle',
        ]
      : []),
    ...(isDisputed ? ['the mail gives different checksums for the same bundle'] : []),
    ...(refusedOffers.length > 0
      ? [`other links to the bundle were refused: ${refusedOffers.join(', ')}`]
      : []),
  ];
  const download = (): boolean | string => {
    if (isCut) return false;
    if (taken.url === undefined) return isInNotes && DOWNLOAD_CONDITIONS.afterNotes;
    if (isDisputed) return DOWNLOAD_CONDITIONS.afterConfirmation;
    return refusedOffers.length === 0 || DOWNLOAD_CONDITIONS.fromTrustedHost;
  };
  return { ...taken, ...(sha256 !== undefined && { sha256 }), download: download(), why: why.join('; ') };
}

/** The bundle of a mail that corrects an announcement. It is not fetched: a person has to look at it. */
export function correctedBundleLink(offering: BundleLinkInput, channel: Channel): Offer {
  const { refused: _, refusedOffers: __, ...taken } = offering.links;
  const { sha256 } = checksumOf(offering, channel);
  return {
    ...taken,
    ...(sha256 !== undefined && { sha256 }),
    download: false,
    why: `the announcement of ${offering.version} was corrected, so an operator should review it before the release is used`,
  };
}

function checksumOf(
  { text, version }: BundleLinkInput,
  channel: Channel,
): { sha256?: string; isDisputed: boolean } {
  if (version === undefined) return { isDisputed: false };
  const given = checksumIn(text, isBundleOf(channel.bundle, version));
  return { isDisputed: given.state === 'disputed', ...(given.state === 'given' && { sha256: given.sha256 }) };
}
