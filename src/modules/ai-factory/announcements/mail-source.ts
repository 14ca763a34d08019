/** Determines who wrote a mail, and why it may not be trusted. */
import type { Announcement } from './announcement.ts';
import type { AnnouncementMail } from './announcement-mail.ts';
import type { Channel } from './channel.ts';

export interface MailSource {
  /** `announcer`: on the allow list. `robot`: the mailing list software. */
  readonly role: 'announcer' | 'robot' | 'stranger';
  /** Reasons not to trust the mail even if its sender is trusted, such as a missing List-Id header. */
  readonly faults: readonly string[];
  readonly author: Announcement['author'];
  /** A person posted it to one of our lists, as far as its header shows. */
  readonly isPosted: boolean;
  /** Why its author is unknown, if the list has put its own address in place of hers. */
  readonly whyAuthorIsHidden: string | undefined;
}

const REPLACED_SENDER = 'the list has replaced the sender’s address with its own';

/** `within`: a digest of one of our lists proves that the list sent the mails in it. */
export function sourceOfMail(
  mail: AnnouncementMail,
  channel: Channel,
  within: 'list' | 'digest',
): MailSource {
  const listFault = within === 'digest' ? undefined : listFaultOf(mail, channel);
  const author = authorOf(mail, channel);
  const role = roleOf(mail, channel);
  const hasListAsSender = channel.lists.map(postingAddress).includes(senderOf(mail));
  return {
    role,
    whyAuthorIsHidden: hasListAsSender && role === 'robot' ? whyAuthorIsHidden(mail, channel) : undefined,
    isPosted: listFault === undefined && (role !== 'robot' || hasListAsSender),
    faults: [
      ...doubledFields(mail),
      // A mail whose author is proven may arrive by any route.
      ...(listFault !== undefined && author.state === 'claimed' ? [listFault] : []),
      ...(mail.proof.ownMx?.dmarc === 'fail' && author.state === 'claimed'
        ? ['the mail failed the DMARC check']
        : []),
      ...pgpFault(mail),
    ],
    author,
  };
}

/** Decided by the From address; a mail without one, or with several, is from a stranger. */
function roleOf(mail: AnnouncementMail, channel: Channel): MailSource['role'] {
  const sender = senderOf(mail);
  if (isAnnouncer(sender, channel)) return 'announcer';
  const list = channel.lists.map(postingAddress).find((address) => isRobotOf(sender, address));
  if (list === undefined) return 'stranger';
  // Lists replace the address of a sender whose DMARC policy forbids forwarding by their own.
  return sender === list && isMunged(mail, channel) ? 'announcer' : 'robot';
}

function senderOf({ from }: AnnouncementMail): string {
  return from.length === 1 ? from[0]!.address.trim().toLowerCase() : '';
}

function isAnnouncer(address: string, { senders }: Channel): boolean {
  return senders.some((each) => each.toLowerCase() === address);
}

/** The posting address `name@host` of the list `name.host`. */
function postingAddress(list: string): string {
  return list.toLowerCase().replace('.', '@');
}

function isRobotOf(sender: string, posting: string): boolean {
  const [name, host] = posting.split('@') as [string, string];
  if (!sender.endsWith(`@${host}`)) return false;
  const local = sender.slice(0, -host.length - 1);
  return local === name || local.startsWith(`${name}-`) || /^mailman(?:-|$)/.test(local);
}

/**
 * Lists keep the author in these fields, or else in Cc. All addresses there must be those of announcers, because a forger
 * may have added one. An announcer may only ask for replies to another address of the same domain, such as that of support.
 *
 * Mailman adds the author to Reply-To, or to Cc if the list sets Reply-To itself. Nothing in the mail says which it has
 * done, so an address in Reply-To may be the author's unless the channel names it as a list.
 */
function isMunged(mail: AnnouncementMail, channel: Channel): boolean {
  const isTrusted = (address: string) => isAnnouncer(address, channel);
  const recorded = peopleIn(mail, channel, 'x-mailfrom', 'x-original-from');
  const replyTo = peopleIn(mail, channel, 'reply-to');
  const authors =
    recorded.length + replyTo.length === 0
      ? peopleIn(mail, channel, 'cc')
      : [...recorded, ...replyTo.filter(isTrusted)];
  const domains = new Set(authors.map(domainOf));
  return (
    authors.length > 0 &&
    authors.every(isTrusted) &&
    replyTo.every((address) => domains.has(domainOf(address)))
  );
}

/** The addresses in these fields, without those of our lists. */
function peopleIn({ fields }: AnnouncementMail, { lists }: Channel, ...names: readonly string[]): string[] {
  return names
    .flatMap((name) => fields.get(name) ?? [])
    .flatMap((value) => value.toLowerCase().match(/[^\s<>",;:@]{1,64}@[\w.-]{1,255}/g) ?? [])
    .filter((address) => !lists.map(postingAddress).includes(address));
}

function whyAuthorIsHidden(mail: AnnouncementMail, channel: Channel): string {
  const [replyTo = ''] = peopleIn(mail, channel, 'reply-to');
  const list = replyTo.replace('@', '.');
  const mayBeList = /^[\w-]+@/.test(replyTo) && domainOf(replyTo) === domainOf(senderOf(mail));
  return mayBeList && isMunged(mail, { ...channel, lists: [...channel.lists, list] })
    ? `${REPLACED_SENDER}, and ${replyTo} in Reply-To may be the author. If you know that address to be a mailing list, add ${list} to \`lists\` in the channel file`
    : `${REPLACED_SENDER}, and the mail does not show that its author is listed under \`senders\` in the channel file`;
}

function domainOf(address: string): string {
  return address.slice(address.lastIndexOf('@'));
}

/** Why the mail did not come from one of our lists; undefined if it did, or if it was also posted to one of them. */
function listFaultOf(mail: AnnouncementMail, { lists }: Channel): string | undefined {
  const id = listIdOf(mail);
  if (id === undefined) return 'the mail has no List-Id header';
  const ours = lists.map((list) => list.toLowerCase());
  if (ours.includes(id)) return undefined;
  // A cross-post arrives once from each list: one on the same host, or one of the recipients.
  const isOnSameHost = ours.some((list) => id.endsWith(list.slice(list.indexOf('.'))));
  const to = ['to', 'cc']
    .flatMap((name) => mail.fields.get(name) ?? [])
    .join(',')
    .toLowerCase();
  const isCrossPost = ours.some((list) => to.includes(postingAddress(list)));
  return isOnSameHost || isCrossPost ? undefined : 'the List-Id header does not name a trusted mailing list';
}

function listIdOf({ fields }: AnnouncementMail): string | undefined {
  const given = fields.get('list-id')?.[0]?.trim().toLowerCase();
  return given === undefined || given === '' ? undefined : (/<([^<>]*)>$/.exec(given)?.[1] ?? given);
}

/** If a field occurs twice, mail programs differ in which one they show. */
function doubledFields({ fields }: AnnouncementMail): string[] {
  return ['From', 'Subject', 'List-Id'].flatMap((name) => {
    const count = fields.get(name.toLowerCase())?.length ?? 0;
    return count > 1 ? [`the mail has ${count} ${name} headers`] : [];
  });
}

function pgpFault({ proof: { pgp } }: AnnouncementMail): string[] {
  return pgp.state === 'bad' || pgp.state === 'stranger' ? [pgp.why] : [];
}

function authorOf({ proof }: AnnouncementMail, channel: Channel): MailSource['author'] {
  const { pgp, dkim, ownMx } = proof;
  if (pgp.state === 'good') return { state: 'signed', why: `signed with the PGP key ${pgp.fingerprint}` };
  const counts = (domain: string | undefined) =>
    channel.dkim.some((each) => each.toLowerCase() === domain?.toLowerCase());
  const passed = dkim.find(({ result, domain }) => result === 'pass' && counts(domain));
  if (passed) return { state: 'list', why: `the DKIM signature of ${passed.domain} is valid` };
  if (proof.arc === 'pass' && counts(proof.arcSealer))
    return { state: 'list', why: `the ARC seal of ${proof.arcSealer} is valid` };
  const seen = ownMx?.dkimDomains.find(counts);
  if (seen !== undefined)
    return { state: 'list', why: `your mail server verified the DKIM signature of ${seen}` };
  if (ownMx?.dmarc === 'pass')
    return { state: 'list', why: 'the mail passed the DMARC check of your mail server' };
  const broken = dkim.find(({ result, domain }) => result !== 'pass' && counts(domain));
  if (broken === undefined) return { state: 'claimed', why: 'nothing in the mail proves who wrote it' };
  return {
    state: 'claimed',
    why: `the DKIM signature of ${broken.domain} could not be verified: ${broken.why ?? broken.result}`,
  };
}
