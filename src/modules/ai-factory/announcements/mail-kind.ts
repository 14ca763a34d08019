/** Distinguishes mails that announce, withdraw or correct a release. */
import { plainName } from '../../../common/names.ts';
import type { MailText } from './mail-text.ts';
import { versionsIn } from './named-version.ts';
import { isReplySubject } from './non-announcements.ts';

const MAX_REASON_LENGTH = 250;
const MAX_WITHDRAWN_PHRASES = 5;

const TAKEN_BACK = 'withdrawn|retracted|recalled|pulled|revoked|yanked';
/** As a tag, or at the start of a subject. */
const WITHDRAWAL = new RegExp(
  `\\[ ?(?:${TAKEN_BACK}|withdrawal|recall) ?\\]|^(?:${TAKEN_BACK}|withdrawal|recall|do not (?:install|deploy|use))\\b`,
  'i',
);
/** Matches `[ERRATUM]`, `Corrected: …`, `2.4.1: correction`, `corrects the checksum` and `wrong checksum`. */
const CORRECTION =
  /\[ ?(?:correction|corrected|corrigendum|erratum|errata) ?\]|^correct(?:ion|ed)\b|(?:[\d:(–-]|checksum|link) ?correction\b(?! (?:of|for|to|in) (?!(?:the )?(?:announcement|(?:download )?link|url|checksum|sha)))|\bcorrect(?:ed|s)\b.{0,40}\bchecksums?\b|\b(?:wrong|new|fixed) checksums?\b/i;

/**
 * Decided by the subject, unless it is that of a reply. The text only counts if it says that this version is withdrawn.
 */
export function mailKindOf(words: MailText, version: string): 'release' | 'withdrawal' | 'correction' {
  const { subject, text } = words;
  if (isReplySubject(words)) return withdrawalPattern(version, 'text').test(text) ? 'withdrawal' : 'release';
  const topic = subject.replaceAll(/\[[^\]]{1,100}\] ?(?=\S)/gy, (tag) => (isListTag(tag) ? '' : tag));
  const isWithdrawn =
    WITHDRAWAL.test(topic) ||
    withdrawalPattern(version, 'subject').test(topic) ||
    withdrawalPattern(version, 'text').test(text);
  if (isWithdrawn) return 'withdrawal';
  return CORRECTION.test(topic) ? 'correction' : 'release';
}

/**
 * The sentences that withdraw the version, up to a link or an empty line; they usually give the reason. Empty if only the
 * subject withdraws it.
 */
export function withdrawalReason({ text }: Pick<MailText, 'text'>, version: string): string {
  const at = withdrawalPattern(version, 'text').exec(text)?.index;
  if (at === undefined) return '';
  const begin = text.lastIndexOf('\n', at) + 1;
  const [excerpt = ''] = text.slice(begin, begin + MAX_REASON_LENGTH).split(/\S*:\/\/|\n\s*\n/, 1);
  const wholeSentences = /^[^]*[.!?](?=\s|$)/.exec(excerpt)?.[0];
  return plainName(wholeSentences ?? excerpt, MAX_REASON_LENGTH);
}

/** The versions that a text calls withdrawn in passing: `replaces the withdrawn 4.1.1`, `4.1.1, which was withdrawn`. */
export function withdrawnIn(text: string): string[] {
  const phrases = text.match(
    /\bthe withdrawn v?\d\S{4,30}|(?<![\w.-])v?\d\S{4,30} (?:which )?(?:is|was|has been) withdrawn\b/gi,
  );
  return versionsIn(phrases?.slice(0, MAX_WITHDRAWN_PHRASES).join(' ') ?? '');
}

/** `[ai-factory-announce]`, but not `[WITHDRAWN]`. */
function isListTag(tag: string): boolean {
  return !WITHDRAWAL.test(tag.trim()) && !CORRECTION.test(tag);
}

/** Matches `2.4.1 is WITHDRAWN` and `2.4.1 and 2.4.2 have been withdrawn`. A subject may leave out the verb. */
function withdrawalPattern(version: string, place: 'subject' | 'text'): RegExp {
  const verbQuantifier = place === 'subject' ? '?' : '';
  const padded = version.replaceAll('.', '\\.').replaceAll(/\d+/g, '0{0,8}$&');
  const name = `(?<![\\w.-])v?${padded}(?![\\w-]|\\.\\d)`;
  const verb = `(?:\\s{1,3}(?:is|are|was|were|has been|have been|had to be))${verbQuantifier}(?:\\s{1,3}(?:now|hereby|temporarily))?`;
  const otherVersions = String.raw`(?:,\sv?\d[\w.-]{4,30}){0,8},?\sand\sv?\d[\w.-]{4,30}(?!\s(?:is|was|has)\b)`;
  return new RegExp(
    `${name}(?:${otherVersions})?[:,]?(?:\\s{1,3}(?:releases?|bundles?|which))?${verb}\\s{1,3}(?:${TAKEN_BACK})\\b`,
    'i',
  );
}
