/** Parses the arguments of `nightshift exempt`, and defines how these exemptions are stored. */

import { formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { didYouMean } from '../../../common/text/did-you-mean.ts';
import { type Exemption, endingsOf } from './exemptions.ts';

/** Everything given has to match. */
export type ExemptSubject = Pick<Exemption, 'server' | 'project' | 'image' | 'cve'>;

/** A server with findings, which an operator may refer to by name. */
export interface Nameable {
  readonly id: string;
  readonly name: string;
  readonly projectId: string;
  readonly projectName?: string | undefined;
}

/** An exemption as it was made, and how it was ended early. No other exemption changes its row. */
export type ExemptionRow = {
  readonly exemption: Exemption;
  /** ISO 8601 in UTC. */
  readonly at: string;
  /** It is one of `policy.exemptions`, and `at` is when a run first saw it there. */
  readonly isConfigured?: true;
  readonly ended?: { readonly by: string; readonly why: string; readonly at: string };
  /** The early end makes nobody late before she has had a notice of it. */
  readonly owesNotice?: true;
};

const NOUNS = ['server', 'project', 'image', 'cve'] as const;
/** Servers have names like `web-1`, so only CVEs may be in lower case. */
const ADVISORY = /^(?:cve|[A-Z]{2,8})-[\w:.-]*\d[\w:.-]*$/;
const FINDINGS = new Set(['security-updates', 'reboot-required', 'not-reporting', 'unsupported-os']);
const UUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
const KEYSTONE_ID = /^[0-9a-f]{32}$/i;
const MAX_NAMES = 5;
const OTHER_FORMS = 'You can also use server:ID, project:ID, image:ID or cve:ID';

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
 * `server web-1 cve CVE-2026-1`: the name by which people end an exemption. Equal for equal subjects.
 */
export function exemptionKey(subject: ExemptSubject): string {
  return NOUNS.flatMap((noun) => (subject[noun] === undefined ? [] : [`${noun} ${subject[noun]}`])).join(' ');
}

/** Why the subject's other parts rule out the server that it names. */
export function whyContradictory(
  { project, image }: ExemptSubject,
  server: Omit<Nameable, 'id'> & { readonly image?: string | undefined },
): string | undefined {
  const name = plainName(server.name);
  if (project !== undefined && project !== server.projectId && project !== server.projectName)
    return `${name} is in another project, ${plainName(server.projectName ?? server.projectId)}`;
  return image === undefined || image === server.image
    ? undefined
    : `${name} was not created from that image`;
}

/** The exemption grants no more time; what it granted stays granted. */
export function isEnded({ exemption, ended }: ExemptionRow, now: Date): boolean {
  return ended !== undefined || Date.parse(exemption.until) <= now.getTime();
}

/** The exemption with the end that it really has. */
export function exemptionOf({ exemption, ended, owesNotice }: ExemptionRow): Exemption {
  if (ended === undefined) return exemption;
  return { ...exemption, until: ended.at, ...(owesNotice && { promisedUntil: exemption.until }) };
}

export function endEarly(row: ExemptionRow, ended: NonNullable<ExemptionRow['ended']>): ExemptionRow {
  return { ...row, ended, owesNotice: true };
}

/** The rows to write so that the table has what the policy lists: new exemptions start now, and missing ones end now. */
export function changesByPolicy(
  rows: ReadonlyMap<string, ExemptionRow>,
  listed: readonly Exemption[],
  { now, zone }: { readonly now: Date; readonly zone: string },
): Map<string, ExemptionRow> {
  const at = now.toISOString();
  const identityOf = (one: Exemption): string =>
    JSON.stringify([exemptionKey(one), one.until, one.approvedBy, one.reason]);
  const unrecorded = new Map(
    endingsOf(listed, zone)
      .filter(({ endsAt }) => endsAt > now)
      .map(({ exemption, endsAt }) => ({ ...exemption, until: endsAt.toISOString(), from: at }))
      .map((exemption) => [identityOf(exemption), exemption]),
  );
  const changes = new Map<string, ExemptionRow>();
  const ended = { by: 'the configuration', why: 'it is no longer listed in the policy', at };
  for (const [key, row] of rows)
    if (row.isConfigured && !isEnded(row, now) && !unrecorded.delete(identityOf(row.exemption)))
      changes.set(key, endEarly(row, ended));
  for (const [n, exemption] of [...unrecorded.values()].entries())
    changes.set(`policy ${at} ${rows.size + n}`, { exemption, at, isConfigured: true });
  return changes;
}

/** The ID for a form's field, which says what the word is. It accepts the same IDs and names as the command. */
export function idInField(
  noun: 'server' | 'project',
  word: string,
  known: readonly Nameable[],
): { readonly id: string } | { readonly fault: string } {
  const read = parseWord(word, known);
  if ('noun' in read && read.noun === noun) return read;
  if (noun === 'server' && 'fault' in read) return { fault: read.fault.replace(OTHER_FORMS, '').trim() };
  const named = new Set(
    known.flatMap(({ projectId, projectName }) => (projectName === word ? projectId : [])),
  );
  if (noun === 'project' && named.size === 1) return { id: [...named][0]! };
  return { fault: `${word} is neither the ID of a ${noun} nor the unique name of one with findings` };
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
    fault: `No server with findings has the name ${word}. ${hint}${OTHER_FORMS}`,
  };
}
