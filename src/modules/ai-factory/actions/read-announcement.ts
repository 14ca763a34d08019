/** Reads an announcement from a mail file, in the same way as the daemon reads its sources. */

import { readFile, stat } from 'node:fs/promises';
import { join, resolve, sep } from 'node:path';
import { DataFileError, parseJson } from '../../../common/data-file.ts';
import { readingFault } from '../../../common/errors.ts';
import { looksLikeUtf16, NOT_UTF8 } from '../../../common/text/decode-text.ts';
import { readDataFile } from '../../../core/installation/data-files.ts';
import type { Announcement } from '../announcements/announcement.ts';
import type { AnnouncementMail } from '../announcements/announcement-mail.ts';
import type { Channel } from '../announcements/channel.ts';
import { readAnnouncement } from '../announcements/read-announcement.ts';
import { readNotes } from '../announcements/read-notes.ts';
import { type MailReaderOptions, mailReader } from '../clients/announcements/read-mail.ts';
import { readChannel } from '../clients/read-channel.ts';

export interface ReadRequest {
  readonly file: string;
  /** Default: the channel that comes with Nightshift. */
  readonly channel?: string | undefined;
  /** The page of release notes, or a folder that contains it under the path of its URL. */
  readonly notes?: string | undefined;
  /** DNS answers as JSON: the TXT record for each name. Default: the system's DNS. */
  readonly dns?: string | undefined;
}

/**
 * Reads and evaluates one mail, with its release notes if given and needed.
 *
 * @throws DataFileError for a file that cannot be read or is not a mail
 */
export async function readAnnouncementFile({
  file,
  channel: path,
  notes,
  dns,
}: ReadRequest): Promise<Announcement> {
  const channel = await readChannel(path);
  const raw = await readFile(file).catch((error: unknown) => {
    throw new DataFileError(file, [{ path: [], message: `the file ${readingFault(error)}` }]);
  });
  if (looksLikeUtf16(raw)) throw new DataFileError(file, [{ path: [], message: `the file ${NOT_UTF8}` }]);
  const read = mailReader(channel, dns === undefined ? {} : await answersOf(dns));
  // A saved mail may begin with empty lines, which would end its header.
  const start = raw.findIndex((byte) => byte !== 0x0a && byte !== 0x0d);
  const mail = await read({ raw: raw.subarray(Math.max(0, start)) });
  if (!isMail(mail))
    throw new DataFileError(file, [
      { path: [], message: 'is not a mail message: the From, Subject and Date headers are all missing' },
    ]);
  const announcement = readAnnouncement(mail, channel);
  return notes === undefined ? announcement : withNotes(announcement, notes, channel);
}

function isMail({ from, fields }: AnnouncementMail): boolean {
  return from.length > 0 || ['from', 'subject', 'date', 'message-id'].some((name) => fields.has(name));
}

async function withNotes(announcement: Announcement, place: string, channel: Channel): Promise<Announcement> {
  const { notes: address, contains } = announcement;
  if (contains !== undefined) {
    const all = await Promise.all(contains.map((each) => withNotes(each, place, channel)));
    return { ...announcement, contains: all };
  }
  if (address === undefined || announcement.url !== undefined) return announcement;
  const folder = await stat(place).catch(() => undefined);
  const page = folder?.isDirectory() === true ? pageWithin(place, new URL(address)) : place;
  return readNotes(announcement, await readDataFile(page), channel);
}

/** URL paths contain no `..`, but an encoded slash may hide one. */
function pageWithin(folder: string, { pathname }: URL): string {
  const page = resolve(join(folder, pathname));
  if (page.startsWith(resolve(folder) + sep)) return page;
  throw new DataFileError(folder, [
    { path: [], message: 'does not contain the release notes page that the mail links to' },
  ]);
}

async function answersOf(path: string): Promise<MailReaderOptions> {
  const answers = new Map(Object.entries(parseJson(await readDataFile(path), path) as object));
  return {
    async resolve(name, type) {
      const text = type === 'TXT' ? answers.get(name) : undefined;
      if (typeof text === 'string') return [[text]];
      throw Object.assign(new Error(`${path} has no DNS record for ${name}`), { code: 'ENOTFOUND' });
    },
  };
}
