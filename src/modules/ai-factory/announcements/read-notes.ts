/** Completes an announcement that links no bundle with facts from its release notes. */

import { readHtml } from '../../../common/text/html-to-text.ts';
import { isBundleOf } from '../bundles/bundle-name.ts';
import { checksumIn } from '../bundles/checksums.ts';
import { conditionsIn } from '../update/upgrade-conditions.ts';
import type { Announcement } from './announcement.ts';
import type { Channel } from './channel.ts';
import { linksIn } from './links.ts';
import { componentsIn, cvesIn } from './named-components.ts';
import { releaseLinks } from './release-links.ts';

const MOST_REFUSED = 100;

/**
 * Adds what the mail does not say: the bundle, its checksum and its signatures. Never overrides the mail, not even its
 * remark that the notes have to be read. `page` is HTML or plain text from the URL in `notes`. Announcements other than
 * releases are returned unchanged. Idempotent.
 */
export function readNotes(announcement: Announcement, page: string, channel: Channel): Announcement {
  const { version, kind } = announcement;
  if (kind !== 'release' || version === undefined || announcement.notes === undefined) return announcement;
  const { text, links } = readHtml(page);
  const found = releaseLinks([...links, ...linksIn(text)], version, channel);
  const checksum = checksumIn(text, isBundleOf(channel.bundle, version));
  const { url = found.url, checksumUrl = found.checksumUrl } = announcement;
  const { sha256 = checksum.state === 'given' ? checksum.sha256 : undefined } = announcement;
  const { conditions = conditionsIn(text, channel) } = announcement;
  return {
    ...announcement,
    ...(conditions.length > 0 && { conditions }),
    ...(url !== undefined && { url }),
    ...(sha256 !== undefined && { sha256 }),
    ...(checksumUrl !== undefined && { checksumUrl }),
    ...(found.upgradeGuide !== undefined && {
      upgradeGuide: announcement.upgradeGuide ?? found.upgradeGuide,
    }),
    signatureUrls: [...new Set([...announcement.signatureUrls, ...found.signatureUrls])],
    components: [...new Set([...announcement.components, ...componentsIn(text)])],
    cves: [...new Set([...announcement.cves, ...cvesIn(text)])],
    refusedLinks: [...announcement.refusedLinks, ...found.refused].slice(0, MOST_REFUSED),
  };
}
