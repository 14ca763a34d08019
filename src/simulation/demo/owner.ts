/** Finds the link in the mail to a server's owner, so that the visitor can answer in that owner's place. */

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { linkPath } from '../../modules/openstack/clients/mail-links.ts';
import type { OwnerQuestion } from './facts.ts';

const REPLY_PATH = new RegExp(linkPath('reply', '[\\w-]+'));

/** Returns the path of the reply page. Undefined if the mail is not in the folder. */
export async function findReplyPath(
  mailFolder: string,
  { to, subject }: OwnerQuestion,
): Promise<string | undefined> {
  const { simpleParser } = await import('mailparser');
  const files = await readdir(mailFolder).catch(() => []);
  for (const file of files.filter((name) => name.endsWith('.eml'))) {
    const mail = await simpleParser(await readFile(join(mailFolder, file)), { skipTextToHtml: true });
    const isTheirs = mail.subject === subject && [mail.to].flat().some((one) => one?.text === to);
    const [path] = REPLY_PATH.exec(mail.text ?? '') ?? [];
    if (isTheirs && path !== undefined) return path;
  }
  return undefined;
}
