/** Evaluates a mail: what it announces, and whether its bundle may be fetched. Never throws. */

import { plainName } from '../../../common/names.ts';
import { bundleLinkOf, correctedBundleLink } from '../bundles/bundle-link.ts';
import { containsVersion, isInSeries, levelOf } from '../releases/version.ts';
import { NODE_OS, type VersionLine } from '../releases/version-lines.ts';
import { conditionsIn } from '../update/upgrade-conditions.ts';
import { ANNOUNCEMENT_DEFAULTS, type Announcement, type UntrustedSender } from './announcement.ts';
import type { AnnouncementMail } from './announcement-mail.ts';
import { attachedBundles } from './attached.ts';
import type { Channel } from './channel.ts';
import { mailKindOf, withdrawalReason, withdrawnIn } from './mail-kind.ts';
import { type MailSource, sourceOfMail } from './mail-source.ts';
import { type MailText, textOfMail } from './mail-text.ts';
import { asksForWindow, componentsIn, cvesIn, isNodeOs, isSecurity } from './named-components.ts';
import { linkedVersions, type NamedRelease, namedReleases, partAbout } from './named-releases.ts';
import { namesProduct, seriesIn, versionsIn, withoutForeignVersions } from './named-version.ts';
import { describeMailReply, isReply, whyNoAnnouncement, whyOnlyAbout } from './non-announcements.ts';
import { ownWords } from './own-words.ts';
import { releaseLinks } from './release-links.ts';

const MAX_REFUSED_LINKS = 100;
const MAX_REASONS = 6;
/** Stands in for the version when a mail names none. */
const NO_VERSION = 'none';
const UNKNOWN_SENDER = 'the sender is not listed under `senders` in the channel file';

/**
 * Evaluates a mail by its content, its author and its route. The result is only a hint: a bundle is proven by its
 * signature. Returns a result for any mail, and always the same one for the same mail. The rules are based on real lists,
 * where replies, reminders and forged mails contain links to releases, too.
 */
export function readAnnouncement(mail: AnnouncementMail, channel: Channel): Announcement {
  return mail.digest === undefined
    ? readSingleMail(mail, channel, 'list')
    : readDigest(mail, mail.digest, channel);
}

function readDigest(
  mail: AnnouncementMail,
  mails: readonly AnnouncementMail[],
  channel: Channel,
): Announcement {
  const source = sourceOfMail(mail, channel, 'list');
  const faults = [
    ...(source.role === 'stranger' ? ['the digest was not sent by the mailing list'] : []),
    ...source.faults,
  ];
  if (faults.length > 0) {
    const why = faults.join('; ');
    const rejected: Announcement = { ...readCommonFields(mail, source), kind: 'reject', why };
    return source.isPosted ? { ...rejected, ...asUntrusted(mail, why) } : rejected;
  }
  const contains = mails.map((enclosed) => readSingleMail(enclosed, channel, 'digest'));
  const releaseMailCount = contains.filter(({ kind }) => kind !== 'ignore' && kind !== 'reject').length;
  return {
    ...readCommonFields(mail, source),
    kind: 'digest',
    download: contains.some(({ download }) => download !== false),
    contains,
    why: `the digest contains ${mails.length} ${mails.length === 1 ? 'mail' : 'mails'}, of which ${releaseMailCount} ${releaseMailCount === 1 ? 'is' : 'are'} about a release`,
  };
}

/** Returns the result for the first release that the mail names, with any further results in its field `also`. */
function readSingleMail(mail: AnnouncementMail, channel: Channel, within: 'list' | 'digest'): Announcement {
  const words = textOfMail(mail);
  const source = sourceOfMail(mail, channel, within);
  const releases = namedReleases(words, channel);
  const mentionsProduct = namesProduct(words.subject, channel) || namesProduct(words.text, channel);
  const evaluateRelease = ({ line, version }: NamedRelease): Announcement => {
    const kind = mailKindOf(words, version ?? NO_VERSION);
    const context = {
      mail,
      words: partAbout(words, version, releases),
      source,
      line,
      version,
      kind,
      mentionsProduct,
      channel,
    };
    const why = whyIgnored(context);
    const result: Announcement =
      why === undefined ? evaluateClaim(context) : { ...readCommonFields(mail, source), kind: 'ignore', why };
    return { ...result, ...forOperators(mail, words, source, result.kind === 'reject') };
  };
  const announcements = releases.map(evaluateRelease);
  // A mail that names no release is still evaluated once.
  const first = announcements[0] ?? evaluateRelease({ version: undefined });
  const isPlatformRelease = first.kind === 'release' && releases[0]?.line === undefined;
  const withdrawals = (isPlatformRelease ? replacedVersions(words, channel) : [])
    .filter((version) => !releases.some((release) => release.version === version))
    .map(
      (version): Announcement => ({
        ...readCommonFields(mail, source),
        kind: 'withdrawal',
        product: channel.products[0]!,
        version,
        why: `the announcement of ${first.version} says that ${version} is withdrawn`,
      }),
    );
  const further = [...announcements.slice(1), ...withdrawals];
  return further.length === 0 ? first : { ...first, also: further };
}

/**
 * What operators are told of a mail. On the list, this depends only on its sender. The list's robot may be ending the
 * subscription, and a stranger's mail that looks like a release may come from a new address of the vendor.
 */
function forOperators(
  mail: AnnouncementMail,
  { subject, body }: MailText,
  { role, faults, isPosted, whyAuthorIsHidden }: MailSource,
  looksLikeRelease: boolean,
): Pick<Announcement, 'text' | 'passOn' | 'untrusted'> {
  if (role !== 'announcer' && isPosted) return asUntrusted(mail, whyAuthorIsHidden ?? UNKNOWN_SENDER);
  if (role === 'robot') return asUntrusted(mail, 'the mail was generated by the mailing list software', role);
  if (role === 'stranger') return looksLikeRelease ? asUntrusted(mail, UNKNOWN_SENDER, role) : {};
  if (faults.length > 0) return asUntrusted(mail, faults.join('; '));
  return { text: ownWords(`${subject}\n\n${body}`), passOn: 'it is from a trusted sender' };
}

function asUntrusted(
  mail: AnnouncementMail,
  why: string,
  kind?: UntrustedSender['kind'],
): Pick<Announcement, 'passOn' | 'untrusted'> {
  const from = plainName(mail.from.map(({ address }) => address).join(', ')) || 'no sender';
  return {
    passOn: 'it may be from the vendor, although it is not trusted',
    untrusted: { from, why, ...(kind && { kind }) },
  };
}

function replacedVersions({ subject, text, isSigned }: MailText, channel: Channel): string[] {
  const trustedText = isSigned ? text : `${subject}\n${text}`;
  return /withdrawn/i.test(trustedText) ? withdrawnIn(withoutForeignVersions(trustedText, channel)) : [];
}

/** A mail and the facts found in it. */
interface MailContext {
  readonly mail: AnnouncementMail;
  readonly words: MailText;
  readonly source: MailSource;
  readonly version: string | undefined;
  readonly kind: 'release' | 'withdrawal' | 'correction';
  readonly mentionsProduct: boolean;
  /** The component that is released with its own version numbers. It is undefined for a release of the whole platform. */
  readonly line: VersionLine | undefined;
  readonly channel: Channel;
}

/**
 * Returns why the mail can be ignored. An untrusted mail that looks like an announcement is not ignored, so that
 * `evaluateClaim` rejects it with a reason.
 */
function whyIgnored(context: MailContext): string | undefined {
  const { mail, words, source, version, kind, mentionsProduct, channel } = context;
  const noise = whyNoAnnouncement(mail, words, source);
  if (noise !== undefined) return noise;
  const isAnnouncersAmendment = kind !== 'release' && source.role === 'announcer';
  if (isReply(mail, words, source) && !isAnnouncersAmendment)
    return describeMailReply(words, source, channel);
  if (source.role === 'stranger') {
    const looksLikeAnnouncement = mentionsProduct && (version !== undefined || words.links.length > 0);
    return looksLikeAnnouncement ? undefined : 'the mail is not from a trusted sender';
  }
  if (source.faults.length > 0) return undefined;
  const isWithoutBundle = kind === 'release' && linkedVersions(words, channel).length === 0;
  return whyUnclear(context) ?? (isWithoutBundle ? whyOnlyAbout(words) : undefined);
}

/** Why it is not known which release a mail is about. */
function whyUnclear({
  words,
  version,
  kind,
  mentionsProduct,
  line,
  channel,
}: MailContext): string | undefined {
  const isPlatform = line === undefined;
  if (!mentionsProduct && isPlatform) return `the mail does not mention ${channel.products[0]}`;
  const mayLackVersion = !isPlatform && kind === 'release';
  if (version === undefined) return mayLackVersion ? undefined : 'the mail does not name a release';
  const series = isPlatform ? seriesIn(words.subject, channel) : undefined;
  // "Host OS 2027.1.2 for AI Factory 4.1" is not a release of AI Factory.
  const isOtherProduct =
    series !== undefined && !isInSeries(version, series) && linkedVersions(words, channel).length === 0;
  return isOtherProduct
    ? `the mail names version ${version}, which is not a release of ${channel.products[0]} ${series}`
    : undefined;
}

/** Evaluates a mail that claims to be an announcement. */
function evaluateClaim(context: MailContext): Announcement {
  const { mail, words, source, version, kind, line, channel } = context;
  const links = releaseLinks(words.links, version ?? NO_VERSION, channel);
  const attached = attachedBundles(mail);
  const refusalReasons = [...new Set([...links.refusedOffers, ...attached.map(({ why }) => why)])];
  const commonFields = {
    ...readCommonFields(mail, source),
    refusedLinks: [...links.refused, ...attached].slice(0, MAX_REFUSED_LINKS),
  };

  const faults = findFaults(context);
  const isPlatform = line === undefined;
  const hasOnlyRefusedBundles =
    kind === 'release' && isPlatform && links.url === undefined && refusalReasons.length > 0;
  if (faults.length > 0 || hasOnlyRefusedBundles)
    return {
      ...commonFields,
      kind: 'reject',
      why: [...faults, ...refusalReasons].slice(0, MAX_REASONS).join('; '),
    };

  const accepted = { ...commonFields, ...extractFacts(context), kind, author: findAuthor(context) };
  if (kind === 'withdrawal') {
    const reason = withdrawalReason(words, version ?? '');
    return { ...accepted, why: `${version} is withdrawn${reason === '' ? '' : `: "${reason}"`}` };
  }
  if (!isPlatform) {
    const { notes, upgradeGuide } = links;
    const why = `${version ?? 'a release without a version number'} was ${kind === 'release' ? 'announced' : 'corrected'} and does not need a bundle`;
    return { ...accepted, notes, upgradeGuide, why };
  }
  const offering = {
    text: words.text,
    links,
    version,
    nodeOs: isNodeOs(words.subject, ''),
    isCut: mail.isCut,
  };
  const leadsToBundle = (links.url ?? links.notes) !== undefined;
  if (kind === 'release' && !leadsToBundle && !versionsIn(words.subject).includes(version ?? ''))
    return {
      ...commonFields,
      kind: 'ignore',
      why: `the mail only mentions ${version}, and links to no bundle`,
    };
  return {
    ...accepted,
    ...(kind === 'correction' ? correctedBundleLink(offering, channel) : bundleLinkOf(offering, channel)),
  };
}

/** Somebody who forwards a signed mail may add `[WITHDRAWN]` or a version to its subject, which is not signed. */
function findAuthor({ source, words, line, version = '', kind }: MailContext): Announcement['author'] {
  const isOnlyInSubject =
    kind === 'withdrawal'
      ? withdrawalReason(words, version) === ''
      : line !== undefined && !containsVersion(words.text, version);
  return words.isSigned && isOnlyInSubject
    ? { state: 'claimed', why: 'this information is only in the subject, which the signature does not cover' }
    : source.author;
}

function findFaults({ mail, source, words, line, version }: MailContext): readonly string[] {
  const isSenderHidden = /^[^\s@]+ at [\w.-]+(?: \(|$)/.test(mail.fields.get('from')?.[0]?.trim() ?? '');
  if (source.role === 'stranger' && isSenderHidden)
    return [
      'the archive hides the sender’s address, as Mailman 2 does. Use the list’s raw mbox file, or subscribe a mailbox to the list',
    ];
  if (source.role === 'stranger') return [UNKNOWN_SENDER, ...source.faults];
  if (source.faults.length > 0) return source.faults;
  const isPlatform = line === undefined;
  return isPlatform && subjectContradictsSignedText(words, version)
    ? ['the subject and the signed text name different releases']
    : [];
}

/** Fields that every mail has, including those that announce nothing. */
function readCommonFields(mail: AnnouncementMail, source: MailSource): Omit<Announcement, 'kind' | 'why'> {
  const { subject } = mail;
  const date = mail.date ?? receivedAt(mail);
  return {
    messageId: mail.messageId ?? `<${mail.fingerprint.slice(0, 40)}@no-message-id.invalid>`,
    date: date?.toISOString(),
    subject,
    ...ANNOUNCEMENT_DEFAULTS,
    author: source.author,
  };
}

/** When the last server received it, which is after the last semicolon of the Received field. */
function receivedAt({ fields }: AnnouncementMail): Date | undefined {
  const at = new Date((fields.get('received')?.[0] ?? '').slice(-200).split(';').at(-1)!.trim());
  return Number.isNaN(at.getTime()) ? undefined : at;
}

function subjectContradictsSignedText({ subject, isSigned }: MailText, version: string | undefined): boolean {
  const named = versionsIn(subject);
  return isSigned && version !== undefined && named.length > 0 && !named.includes(version);
}

function extractFacts({
  words: { subject, text },
  line,
  version,
  channel,
}: MailContext): Partial<Announcement> {
  const level = version === undefined ? undefined : levelOf(version);
  const isPlatform = line === undefined;
  const fullText = `${subject}\n\n${text}`;
  const conditions = conditionsIn(fullText, channel);
  return {
    product: line?.product ?? channel.products[0]!,
    version,
    level,
    security: isSecurity(subject, text),
    nodeOs: isPlatform ? isNodeOs(subject, text) : line === NODE_OS,
    maintenanceWindow: asksForWindow(fullText),
    components: line === undefined ? componentsIn(fullText) : [line.component],
    cves: cvesIn(fullText),
    conditions: conditions.length > 0 ? conditions : undefined,
  };
}
