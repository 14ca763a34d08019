/** Classifies replies of mail servers by what they say about the recipient's address. */

/** RFC 3463: class, subject, detail. */
const ENHANCED = /(?<![\d.])([245])\.(\d{1,3})\.(\d{1,3})(?![\d.])/;
const LONGEST_WHY = 300;
/** Gmail's daily limit, and the limits of Exchange Online for a sender and for its tenant. */
const SENDER_LIMIT_CODE = /^5\.(?:4\.5|1\.90|2\.25\d|7\.23[23])$/;
/** For relays that have no code of their own for it. Exchange calls a sender over its limit a "bad outbound sender". */
const SENDER_LIMIT_WORDS =
  /SubmissionQuotaExceeded|bad outbound sender|\b(?:sending|daily (?:message|(?:SMTP )?relay)) (?:limit|quota)/i;
/** Exchange and Gmail throttle a busy mailbox with a permanent code. */
const RECIPIENT_THROTTLED = /\b5\.2\.12[12]\b|receiving mail at a rate/i;
/** The mailbox or its domain does not exist, the address is invalid, or the mailbox has moved (RFC 3463, RFC 7505). */
const NO_RECIPIENT_CODE = /^5\.1\.(?:[1236]|10)$/;
/** For servers that give no specific code. */
const NO_RECIPIENT_WORDS =
  /\b(?:no such|unknown) (?:user|mailbox|recipient)|\b(?:user|mailbox|recipient) (?:unknown|not found|does not exist)/i;
/** Postfix and Exim report a fault of the sender in their reply about each recipient, and Exchange after the text. */
const ABOUT_SENDER = /\bsender (?:address|verify)|SendAsDenied|\bSTOREDRV\.Submission\b.*QuotaExceeded/i;
/** The size or the format of the mail (RFC 3463). */
const MAIL_CODE = /^5\.(?:2\.3|3\.4|6\.\d+)$/;
const TOO_LARGE_WORDS = /\btoo (?:large|big)\b|\bmessage size\b/i;
/** The address, its mailbox or its route, or the size or the format of the mail (RFC 3463). 5.1.7 and 5.1.8 mean the sender. */
const ADDRESS_OR_MAIL_CODE = /^5\.(?:1\.(?:[0-6]|10)|[26]\.\d+|3\.4|4\.4)$/;
/** For servers that give no specific code: the replies of RFC 5321 about an address or a size, or their words. */
const ADDRESS_OR_MAIL_WORDS = /^\s*(?:501|55[1236])\b|\bmailbox\b|\bunrouteable address/i;
/** Postfix defers these, although they last until somebody corrects its configuration. */
const MISCONFIGURED = /\bRelay access denied\b|\b4\.3\.5\b/i;

/**
 * `bounced`: the recipient does not exist. `doubtful`: this mail was permanently refused for any other reason, such as
 * a full mailbox, a policy or a fault of the sender. `passing`: it may succeed later.
 */
export type AddressVerdict = 'bounced' | 'doubtful' | 'passing';

/** The enhanced status code in a text, such as `5.1.1`; undefined if there is none. */
function enhancedStatus(text: string): string | undefined {
  return ENHANCED.exec(text)?.[0];
}

/** Whether a reply says that the sender may send no more for now. Such a reply says nothing about the recipient. */
export function isSenderLimit(reply: string): boolean {
  return SENDER_LIMIT_CODE.test(enhancedStatus(reply) ?? '') || SENDER_LIMIT_WORDS.test(reply);
}

/** Whether a reply shows a fault of the relay, whatever its code. Greylisting never does. */
export function showsMisconfiguredRelay(reply: string): boolean {
  return MISCONFIGURED.test(reply);
}

/** Such a refusal concerns every mail, whoever its recipient is. */
export function blamesSender(reply: string): boolean {
  return ABOUT_SENDER.test(reply);
}

/**
 * As `blamesAddressOrMail`, for the reply to the text of a mail. The relay has accepted the recipients by then, so a
 * full or disabled mailbox is likely to be the sender's.
 */
export function blamesTransmittedMail(reply: string): boolean {
  if (blamesSender(reply)) return false;
  if (TOO_LARGE_WORDS.test(reply) || NO_RECIPIENT_WORDS.test(reply)) return true;
  const code = enhancedStatus(reply);
  const isSpecific = code !== undefined && !code.endsWith('.0.0');
  return isSpecific ? MAIL_CODE.test(code) || NO_RECIPIENT_CODE.test(code) : /^\s*552\b/.test(reply);
}

/**
 * Whether a refusal blames the recipient's address or the mail itself, so that another try is useless. Any other
 * refusal, such as `554 5.7.1 Access denied`, may come from a relay that refuses everybody until it is repaired.
 */
export function blamesAddressOrMail(reply: string): boolean {
  if (ABOUT_SENDER.test(reply)) return false;
  if (NO_RECIPIENT_WORDS.test(reply)) return true;
  const code = enhancedStatus(reply);
  const isSpecific = code !== undefined && !code.endsWith('.0.0');
  return isSpecific ? ADDRESS_OR_MAIL_CODE.test(code) : ADDRESS_OR_MAIL_WORDS.test(reply);
}

/**
 * Classifies a reply (`550 5.1.1 no such user`), a status (`5.2.2`), or a status with its explanation. The first
 * specific code counts. A refusal that is not understood is `doubtful`, because `bounced` stops all mail to the address.
 */
export function classifyStatus(...texts: readonly string[]): AddressVerdict {
  const says = (words: RegExp) => texts.some((text) => words.test(text));
  if (texts.some(isSenderLimit) || says(RECIPIENT_THROTTLED)) return 'passing';
  const codes = texts.flatMap((text) => enhancedStatus(text) ?? []);
  const specific = codes.find((code) => !code.endsWith('.0'));
  const isPermanent = (specific ?? codes[0])?.startsWith('5') ?? says(/^\s*5\d\d/);
  if (!isPermanent) return 'passing';
  if (says(ABOUT_SENDER)) return 'doubtful';
  const isUnknown = specific === undefined ? says(NO_RECIPIENT_WORDS) : NO_RECIPIENT_CODE.test(specific);
  return isUnknown ? 'bounced' : 'doubtful';
}

/** The reply of another mail system as a single line, without control and formatting characters, truncated. */
export function quoteReply(text: string): string {
  const line = text
    .slice(0, 4 * LONGEST_WHY)
    .replaceAll(/[\p{Cc}\p{Cf}\s]+/gu, ' ')
    .trim();
  return line.length > LONGEST_WHY ? `${line.slice(0, LONGEST_WHY)} …` : line;
}
