/** The releases that a mail is about, each with its version line and its part of the text. */

import { fileNameOf, versionInName } from '../bundles/bundle-name.ts';
import { containsVersion, isInSeries, plainSpelling } from '../releases/version.ts';
import { VERSION_LINES, type VersionLine } from '../releases/version-lines.ts';
import type { Channel } from './channel.ts';
import { withoutDenials } from './denials.ts';
import { mailKindOf } from './mail-kind.ts';
import type { MailText } from './mail-text.ts';
import { listedVersions, productPattern, versionsIn } from './named-version.ts';

export interface NamedRelease {
  /** Absent for the platform. */
  readonly line?: VersionLine;
  readonly version: string | undefined;
}

const MOST_RELEASES = 10;
const MOST_LINKS = 200;
const MOST_TEXT = 50_000;
/** Words that may stand between the name of a line and its version. */
const BETWEEN = 'images?|point|security|release|version|updated?|upgraded?|to';
/** Without a number, only such words tell a release from talk about a component. */
const NEWS =
  /\b(?:new|update[ds]?|upgrade|released?|refresh(?:ed)?|published|available|security|patch(?:es)?|CVE)\b/i;

/** In the order of the mail; empty if it names none. */
export function namedReleases(words: MailText, channel: Channel): readonly NamedRelease[] {
  const linked = linkedVersions(words, channel);
  const lines = namedLines(words, channel).filter(({ version }) =>
    version === undefined ? linked.length === 0 : !linked.includes(version),
  );
  const platform = platformVersions(words, linked, channel);
  // Beside another line, a version of the platform is mostly the one that it is made for.
  const isAnnounced = (version: string) => lines.length === 0 || linked.includes(version);
  return [...lines, ...platform.filter(isAnnounced).map((version) => ({ version }))].slice(0, MOST_RELEASES);
}

/** The versions whose bundles are linked, on any host. */
export function linkedVersions({ links }: MailText, { bundle }: Channel): string[] {
  const urls = links.slice(0, MOST_LINKS).flatMap((link) => URL.parse(link) ?? []);
  return [...new Set(urls.flatMap((url) => versionInName(bundle, fileNameOf(url)) ?? []))];
}

/** The lines that the subject announces, or the first sentence if the subject says nothing. */
export function namedLines(
  { subject, text, isSigned }: Pick<MailText, 'subject' | 'text' | 'isSigned'>,
  channel: Channel,
): NamedRelease[] {
  const body = text.slice(0, MOST_TEXT).replaceAll(/\s+/g, ' ');
  const isTelling = /\d\.\d/.test(subject) || VERSION_LINES.some((line) => mentions(subject, line));
  const heading = withoutDenials(isTelling ? subject : `${subject}. ${body.split('. ', 1)[0]}`);
  const platform = new RegExp(
    `(?<!\\b(?:for|on) )(?:${productPattern(channel)}):? (?:version |release )?v?\\d+\\.\\d+(?!\\d|\\.x)`,
    'i',
  );
  if (platform.test(heading)) return [];
  return VERSION_LINES.filter((line) => mentions(heading, line) && (!isSigned || mentions(body, line)))
    .map((line) => ({
      line,
      version: versionOfLine(isSigned ? `${body}. ${heading}` : `${heading}. ${body}`, line),
    }))
    .filter(({ version }) => version !== undefined || NEWS.test(heading));
}

function mentions(text: string, { names }: VersionLine): boolean {
  return new RegExp(`\\b(?:${names})\\b`, 'i').test(text);
}

function versionOfLine(text: string, { names }: VersionLine): string | undefined {
  const numbered = new RegExp(
    `\\b(?:${names})(?::? (?:${BETWEEN})){0,4}:? (v?\\d+\\.\\d+\\.\\d.{0,30})`,
    'i',
  );
  return versionsIn(numbered.exec(text)?.[1] ?? '')[0];
}

function platformVersions(words: MailText, linked: readonly string[], channel: Channel): readonly string[] {
  const { subject, text, links, isSigned } = words;
  const listed = listedVersions(subject, channel);
  // "AI Factory Gazpacho 3.0.0" reads like other software, unless a link confirms it.
  const named =
    listed.length > 0
      ? listed
      : versionsIn(subject).filter((one) =>
          links.some(
            (link) => containsVersion(link, one) && channel.hosts.includes(URL.parse(link)?.hostname ?? ''),
          ),
        );
  // The subject is not signed.
  const signed = isSigned ? [...versionsIn(text), ...linked] : named;
  const bySubject = named.filter((one) => signed.includes(one));
  if (bySubject.length > 0) return bySubject;
  const byText = listedVersions(text, channel);
  if (linked.length === 0 || byText.some((one) => mailKindOf(words, one) !== 'release')) return byText;
  const series = subject.match(/\d+\.\d+/g) ?? [];
  const ofSeries = linked.filter((one) => series.some((prefix) => isInSeries(one, prefix)));
  // A mail that withdraws or corrects may link the release to use instead.
  return (ofSeries.length > 0 ? ofSeries : linked).filter((one) => mailKindOf(words, one) === 'release');
}

/**
 * The mail without what it says only about its other releases. A paragraph belongs to the releases that it names, and
 * one that names several is split by lines. A bare checksum belongs to what precedes it, other text to all.
 */
export function partAbout(
  words: MailText,
  version: string | undefined,
  all: readonly NamedRelease[],
): MailText {
  if (version === undefined || all.length < 2) return words;
  const namedIn = (text: string) => {
    const numbers: readonly string[] =
      plainSpelling(text).match(/(?<![\d.])\d{1,9}\.\d{1,9}\.\d{1,9}(?:-[a-z]{2,5}\d+)?/g) ?? [];
    return all.flatMap((one) =>
      one.version !== undefined && numbers.includes(plainSpelling(one.version)) ? [one.version] : [],
    );
  };
  const isOurs = (owners: readonly string[]) => owners.length === 0 || owners.includes(version);
  const kept: string[] = [];
  let owners: readonly string[] = [];
  for (const paragraph of words.text.slice(0, MOST_TEXT).split(/\n[ \t]*\n/)) {
    const named = namedIn(paragraph);
    if (named.length > 0 || !/[\da-f]{64}/i.test(paragraph)) owners = named;
    for (const line of paragraph.split('\n')) {
      if (namedIn(line).length > 0) owners = namedIn(line);
      if (isOurs(owners)) kept.push(line);
    }
    kept.push('');
  }
  const links = words.links.slice(0, MOST_LINKS).filter((link) => isOurs(namedIn(link)));
  return { ...words, text: kept.join('\n'), links };
}
