/** Parses the arguments of `nightshift exempt`, and defines how these exemptions are stored. */

import { formatList } from '../../../common/format.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import type { Exemption } from './exemptions.ts';

/** Everything given has to match. */
export type ExemptSubject = Pick<Exemption, 'server' | 'project' | 'image' | 'cve'>;

/** A server with findings, which an operator may refer to by name. */
export interface Nameable {
  readonly id: string;
  readonly name: string;
  readonly projectId: string;
}

/** An exemption that an operator created, and how it was ended early. */
export type ExemptionRow = {
  readonly exemption: Exemption;
  /** ISO 8601 in UTC. */
  readonly at: string;
  readonly ended?: { readonly by: string; readonly why: string; readonly at: string };
};

const NOUNS = ['server', 'project', 'image', 'cve'] as const;
/** Servers have names like `web-1`, so only CVEs may be in lower case. */
const ADVISORY = /^(?:cve|[A-Z]{2,8})-[\w:.-]*\d[\w:.-]*$/;
const FINDINGS = new Set(['security-updates', 'reboot-required', 'not-reporting', 'unsupported-os']);
const UUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
const KEYSTONE_ID = /^[0-9a-f]{32}$/i;
const MAX_NAMES = 5;

/**
 * Reads `CVE-2026-1`, the id of another finding, the id of a server or project, the name of a server with findings,
 * or any of them with a prefix that says what it is (`image:3f2a…`). Otherwise returns everything that is wrong with
 * the words.
 */
export function exemptSubjectFrom(
  words: readonly string[],
  known: readonly Nameable[],
): ExemptSubject | { readonly faults: readonly string[] } {
  const subject: { -readonly [Noun in keyof ExemptSubject]: string } = {};
  const faults: string[] = [];
  for (const word of words) {
    const read = parseWord(word, known);
    if ('fault' in read) faults.push(read.fault);
    else if (subject[read.noun] !== undefined)
      faults.push(
        `${word}: ${subject[read.noun]} is already given as the ${read.noun}; an exemption can have only one`,
      );
    else subject[read.noun] = read.id;
  }
  return faults.length === 0 ? subject : { faults };
}

/**
 * `server web-1 cve CVE-2026-1`: the key of the exemption's row, and the name by which people end it. Equal for equal
 * subjects.
 */
export function exemptionKey(subject: ExemptSubject): string {
  return NOUNS.flatMap((noun) => (subject[noun] === undefined ? [] : [`${noun} ${subject[noun]}`])).join(' ');
}

/** The exemption grants no more time; what it granted stays granted. */
export function isEnded({ exemption, ended }: ExemptionRow, now: Date): boolean {
  return ended !== undefined || Date.parse(exemption.until) <= now.getTime();
}

type ParsedWord = { readonly noun: (typeof NOUNS)[number]; readonly id: string } | { readonly fault: string };

function parseWord(word: string, known: readonly Nameable[]): ParsedWord {
  const [, prefix, rest = ''] = /^(server|project|image|cve):(.+)$/.exec(word) ?? [];
  const noun = NOUNS.find((each) => each === prefix);
  if (noun !== undefined) return { noun, id: rest };
  if (known.some(({ id }) => id === word)) return { noun: 'server', id: word };
  if (known.some(({ projectId }) => projectId === word)) return { noun: 'project', id: word };
  const namesakes = known.filter(({ name }) => name === word);
  if (namesakes.length === 1) return { noun: 'server', id: namesakes[0]!.id };
  if (namesakes.length > 1) {
    const ids = namesakes.map(({ id }) => id);
    return { fault: `${word}: ${namesakes.length} servers have this name: ${formatList(ids, MAX_NAMES)}` };
  }
  if (FINDINGS.has(word)) return { noun: 'cve', id: word };
  if (UUID.test(word)) return { noun: 'server', id: word.toLowerCase() };
  if (KEYSTONE_ID.test(word)) return { noun: 'project', id: word.toLowerCase() };
  if (ADVISORY.test(word))
    return { noun: 'cve', id: word.toUpperCase().startsWith('CVE-') ? word.toUpperCase() : word };
  const near = didYouMean(
    word,
    known.map(({ name }) => name),
  );
  const hint = near === undefined ? '' : `Did you mean ${near}? `;
  return {
    fault: `No server with findings has the name ${word}. ${hint}You can also use server:ID, project:ID, image:ID or cve:ID`,
  };
}
