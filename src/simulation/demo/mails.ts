/** Reads the mails that the demo has written to its folder. */

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { linkPath } from '../../modules/openstack/clients/mail-links.ts';
import type { OwnerQuestion } from './facts.ts';

const REPLY_PATH = new RegExp(linkPath('reply', '[\\w-]+'));

export type SavedMail = Readonly<Record<'messageId' | 'to' | 'subject' | 'text', string>>;

export async function readMails(folder: string): Promise<SavedMail[]> {
  const { simpleParser } = await import('mailparser');
  const files = await readdir(folder).catch(() => []);
  const mails: SavedMail[] = [];
  for (const file of files.filter((name) => name.endsWith('.eml'))) {
    const mail = await simpleParser(await readFile(join(folder, file)), { skipTextToHtml: true });
    const { messageId = '', subject = '', text = '' } = mail;
    mails.push({ messageId, subject, text, to: [mail.to].flat()[0]?.text ?? '' });
  }
  return mails;
}

/** The page on which the visitor can answer in an owner's place. Undefined if the mail is not in the folder. */
export async function findReplyPath(
  folder: string,
  { to, subject }: OwnerQuestion,
): Promise<string | undefined> {
  const theirs = (await readMails(folder)).filter((mail) => mail.to === to && mail.subject === subject);
  return theirs.flatMap(({ text }) => REPLY_PATH.exec(text) ?? [])[0];
}
