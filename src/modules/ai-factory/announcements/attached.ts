/** Finds attachments that look like bundles, to reject them: bundles may only come from an allowed host. */

import type { AnnouncementMail } from './announcement-mail.ts';
import { isArchiveName, redactLink } from './links.ts';

const ATTACHED = 'bundles that are attached to a mail are not accepted';
const ARCHIVE_TYPE = /^application\/(?:x-)?(?:gzip|tar|gtar|compressed|zip|xz|bzip2|zstd)\b/;

export function attachedBundles({
  attachments,
}: AnnouncementMail): { readonly link: string; readonly why: string }[] {
  return attachments
    .filter(({ name, type }) => isArchiveName(name) || ARCHIVE_TYPE.test(type))
    .map(({ name }) => ({
      link: redactLink(name === '' ? 'an unnamed archive' : name),
      why: ATTACHED,
    }));
}
