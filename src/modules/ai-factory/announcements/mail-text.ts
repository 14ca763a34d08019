/** The author's own text and links of a mail, separated from what it quotes. */

import { readHtml } from '../../../common/text/html-to-text.ts';
import type { AnnouncementMail } from './announcement-mail.ts';
import { linksIn } from './links.ts';

export interface MailText {
  /** The subject on one line. */
  readonly subject: string;
  /** The author's text, plain text first, without quoted or hidden parts. */
  readonly text: string;
  /** The text for people, including what it quotes line by line. */
  readonly body: string;
  /** Links in the author's text, in order, visible ones first. */
  readonly links: readonly string[];
  readonly quotes: boolean;
  /** Links in quoted text. */
  readonly quotedLinks: readonly string[];
  /** Only the part with a valid PGP signature was read. */
  readonly isSigned: boolean;
}

/** Outlook appends quoted mails without marking each line, below header fields in the language of its user. */
const BELOW =
  /^[ \t*]*(?:from|von|de|da|van)[ \t*]*:.*\n[\s*]*(?:sent|gesendet|envoyé|enviado(?: el)?|inviato|verzonden)[ \t*]*:/im;

/** If the signature is valid, only the signed part counts, because anybody can add text around it. */
export function textOfMail(mail: AnnouncementMail): MailText {
  const { pgp } = mail.proof;
  const isSigned = pgp.state === 'good';
  const written = isSigned ? pgp : mail;
  const html = readHtml(written.html);
  const parts = [written.text, html.text].map(partedByOutlook);
  const lines = parts.flatMap(([own]) => own.split('\n'));
  const quoted = lines.filter(isQuoted);
  const text = lines.filter((line) => !isQuoted(line)).join('\n');
  return {
    subject: mail.subject.replaceAll(/[\p{Cc}\s]+/gu, ' ').trim(),
    text,
    body: partedByOutlook(written.body)[0].trim(),
    links: [...new Set([...linksIn(text), ...html.links])],
    quotes: quoted.length > 0 || /<blockquote\b/i.test(mail.html),
    quotedLinks: linksIn([...quoted, ...parts.map(([, below]) => below)].join('\n')),
    isSigned,
  };
}

/** The author's text, and the mail that it answers or forwards. */
function partedByOutlook(text: string): readonly [own: string, below: string] {
  const end = BELOW.exec(text)?.index ?? text.length;
  return [text.slice(0, end), text.slice(end)];
}

function isQuoted(line: string): boolean {
  return /^\s{0,3}>/.test(line);
}
