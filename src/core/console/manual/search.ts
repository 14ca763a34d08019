/** Full-text search in the manual. It ranks sections, and quotes the passage of each that matches best. */
import MiniSearch, { type SearchOptions } from 'minisearch';
import { stemmer } from 'stemmer';
import { isComment, type ManualPage, type ManualSection, passagesOf } from './parse-page.ts';
import { INDEX_FILE } from './places.ts';
import { rankSections, type WordMatch } from './rank-sections.ts';

export interface ManualHit {
  readonly page: ManualPage;
  readonly section: ManualSection;
  /** Every second part is a word that was searched for. */
  readonly excerpt: readonly string[];
}

interface ManualHits {
  readonly hits: readonly ManualHit[];
  readonly total: number;
  /** Otherwise no section has all the words, and the hits have some of them or similar ones. */
  readonly isExact: boolean;
}

export type SearchManual = (text: string, limit: number) => ManualHits;

/** Captures, so that `split` keeps the words. */
const WORD = /([\p{L}\p{N}]+)/u;
const STOP_WORDS = new Set(
  `a about an and any anything are at be but by can could did do does for from get had happens has have how i if in into is
  it its let many me much my need needed needs now of on or our should so some that the their there they this to us want was
  we were what when where which who why will with would you your`.split(/\s+/),
);
/** Operators use these words for each other, and the manual mostly uses only one of each row. */
const SYNONYMS = [
  'hypervisor host node',
  'server vm instance',
  'mail email',
  'rollback undo revert',
  'user colleague',
  'project tenant',
  'console ui gui',
  'repair fix',
  'memory ram',
  'move migrate',
  'daemon service',
].map((row) => row.split(' ').map(stemmer));
/** A compute node is just a node, and the word "compute" would favour the few pages that use it. */
const COMPUTE_NODE = /\bcompute (?=node|host)/gi;
/** The word that was typed counts for more than its synonyms. */
const SYNONYM_WEIGHT = 0.7;
const MAX_WORDS = 10;
const EXCERPT_LENGTH = 220;
/** How much of a long passage is shown before its first match. */
const LEAD_LENGTH = 70;

const AS_TYPED: SearchOptions = { prefix: (term) => term.length > 3 };
const MISSPELT: SearchOptions = { fuzzy: (term) => term.length > 4 && 0.2 };

export async function indexManual(pages: readonly ManualPage[]): Promise<SearchManual> {
  const entries = pages.flatMap((page) =>
    page.sections.map((section) => ({
      page,
      section,
      prose: passagesOf(section.blocks.filter(({ type }) => type !== 'code')),
      examples: passagesOf(section.blocks.filter(({ type }) => type === 'code')),
    })),
  );
  const index = new MiniSearch({
    fields: ['heading', 'title', 'prose', 'examples'],
    tokenize: wordsOf,
    processTerm: termsOf,
    searchOptions: {
      // `find` passes one term at a time, which is already a stem.
      processTerm: (term) => term,
      boost: { heading: 3, examples: 0.3 },
      boostDocument: (id: number) => weightOf(entries[id]!.page),
    },
  });
  // In chunks, so that the daemon keeps renewing its leases.
  await index.addAllAsync(
    entries.map(({ page, section, prose, examples }, id) => ({
      id,
      heading: `${withJoinedWords(section.title)} ${otherNamesOf(section)}`,
      title: page.title,
      prose: prose.join('\n'),
      examples: examples.join('\n'),
    })),
  );
  const find = (term: string): WordMatch[] => [
    ...index.search(term, AS_TYPED),
    ...synonymsOf(term).flatMap((other) => index.search(other, { boostTerm: () => SYNONYM_WEIGHT })),
  ];
  return (text, limit) => {
    const words = wordsOf(text.replaceAll(COMPUTE_NODE, ''));
    const asked = [...new Set(words.flatMap((word) => termsOf(word)[0] ?? []))].slice(0, MAX_WORDS);
    const found = asked.map(find);
    const results = rankSections(
      found.map((matches, i) => (matches.length > 0 ? matches : index.search(asked[i]!, MISSPELT))),
      entries.length,
    );
    const isExact = found.every(({ length }) => length > 0) && results.some((one) => one.hasAllWords);
    const hits = results.slice(0, limit).map(({ id, terms }) => {
      const { page, section, prose, examples } = entries[id]!;
      return { page, section, excerpt: excerptOf([...prose, ...examples], new Set(terms)) };
    });
    return { hits, total: results.length, isExact };
  };
}

/** An operator's question is more likely answered by a guide than by a list or a page for developers. */
function weightOf({ file }: ManualPage): number {
  if (file === INDEX_FILE || file.startsWith('docs/development/')) return 0.4;
  return file.startsWith('docs/reference/') ? 0.7 : 1;
}

function synonymsOf(term: string): string[] {
  return SYNONYMS.find((row) => row.includes(term))?.filter((other) => other !== term) ?? [];
}

function wordsOf(text: string): string[] {
  return text.split(WORD).filter((_, i) => i % 2 === 1);
}

/** So that "backup" finds "Back up", and "setup" finds "Set up". */
function withJoinedWords(heading: string): string {
  return heading.replaceAll(/\b(\w+) (up|back|out)\b/g, '$& $1$2');
}

/** A section can list what else people call its subject, as in `<!-- Search: decommission -->`. */
function otherNamesOf({ blocks }: ManualSection): string {
  return blocks
    .filter(isComment)
    .flatMap(({ raw }) => /<!-- Search: (.+) -->/.exec(raw)?.[1] ?? [])
    .join(' ');
}

/** The stem of a word, followed by those of its parts, so that "room" finds `makeRoom`. */
function termsOf(word: string): string[] {
  const parts = word.split(/(?<=[a-z])(?=[A-Z])/);
  return (parts.length > 1 ? [word, ...parts] : parts)
    .map((part) => part.toLowerCase())
    .filter((part) => !STOP_WORDS.has(part))
    .map(stemmer);
}

/** From the first passage with the most of the terms. */
function excerptOf(passages: readonly string[], terms: ReadonlySet<string>): string[] {
  const matchesOf = (word: string): string[] => termsOf(word).filter((term) => terms.has(term));
  const counts = passages.map((passage) => new Set(wordsOf(passage).flatMap(matchesOf)).size);
  const best = passages[counts.indexOf(Math.max(...counts))] ?? '';
  const mark = (text: string): string[] => {
    const parts = [''];
    for (const piece of text.split(WORD))
      if (matchesOf(piece).length > 0) parts.push(piece, '');
      else parts[parts.length - 1] += piece;
    return parts;
  };
  const [beforeMatch = '', match] = mark(best);
  return mark(shortenAround(best, match === undefined ? 0 : beforeMatch.length));
}

/** Cuts between words. */
function shortenAround(text: string, position: number): string {
  const wanted = Math.min(position - LEAD_LENGTH, text.length - EXCERPT_LENGTH);
  const start = wanted > 0 ? text.lastIndexOf(' ', wanted) + 1 : 0;
  const end = text.indexOf(' ', Math.max(wanted, 0) + EXCERPT_LENGTH);
  return `${start > 0 ? '… ' : ''}${end < 0 ? text.slice(start) : `${text.slice(start, end)} …`}`;
}
