/**
 * Checks mail addresses where they come in. It accepts none that nodemailer refuses, because one such recipient would
 * stop a mail for all others. nodemailer's own parser is not used, because every command would have to load it.
 */

const CHARACTER = String.raw`[^\s\p{Cc}\p{Default_Ignorable_Code_Point}@<>()[\]\\,;:"]`;
const LOCAL_PART = String.raw`(?![.。])${CHARACTER}{1,64}`;
const DOMAIN = String.raw`(?![.。]|.*[.。]{2})${CHARACTER}{1,189}`;
const PLAIN = new RegExp(`^${LOCAL_PART}@${DOMAIN}$`, 'u');
const RARE = /^(?:"[\w.+-]+"@[\w-]+(?:\.[\w-]+)*|\w[\w.+-]*@\[(?:[\d.]+|IPv6:[\da-f:.]+)\])$/i;

/** A single plain address, without a display name or anything that could break out of a mail header. */
export function isPlainAddress(text: string | null | undefined): text is string {
  if (typeof text !== 'string' || !PLAIN.test(text)) return false;
  // Wide and composed characters may stand for punctuation. Only a real dot may end a domain.
  const normal = text.replace(/\.$/, '').normalize('NFKC');
  return PLAIN.test(normal) && !/[.。]$/.test(normal);
}

/** An operator may also write `"ops"@example.org` or `root@[10.0.0.1]`. */
export function isMailAddress(text: string): boolean {
  return RARE.test(text) || isPlainAddress(text);
}

/** Splits `Name <address>`. The name is any text, and is empty for a bare address. */
export function splitMailbox(mailbox: string): { readonly name: string; readonly address: string } {
  const [, name = '', address = mailbox] = /^([^<>\p{Cc}]*)<([^<>]*)>$/u.exec(mailbox) ?? [];
  return { name: name.trim(), address };
}
