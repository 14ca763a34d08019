/** Parser for news feeds in RSS 2.0, RSS 1.0 or Atom. */

import { XMLParser } from 'fast-xml-parser';
import { z } from 'zod';
import { compareText } from '../../../../common/text/compare-text.ts';
import type { NewsEntry } from '../../announcements/announcement-source.ts';

/** An element's text, with attributes or without. */
const Text = z
  .union([
    z.string(),
    z.looseObject({ '#text': z.string().default('') }).transform((element) => element['#text']),
  ])
  .catch('');
const first = (values: readonly string[]): string =>
  values.find((value) => value.trim() !== '')?.trim() ?? '';
const Texts = z.array(Text).default([]).transform(first);

/** RSS: the text of `link`. Atom: the `href` of the link without `rel`, or with `rel="alternate"`. */
const Links = z
  .array(
    z
      .union([
        z.string(),
        z
          .looseObject({
            '@href': z.string().default(''),
            '@rel': z.string().default('alternate'),
            '#text': z.string().optional(),
          })
          .transform((link) => link['#text'] ?? (link['@rel'] === 'alternate' ? link['@href'] : '')),
      ])
      .catch(''),
  )
  .default([])
  .transform(first);

const Entry = z.object({
  title: Texts,
  link: Links,
  guid: Texts,
  id: Texts,
  pubDate: Texts,
  'dc:date': Texts,
  published: Texts,
  updated: Texts,
  'content:encoded': Texts,
  content: Texts,
  description: Texts,
  summary: Texts,
});
/** Invalid entries are skipped. */
const Entries = z
  .array(Entry.optional().catch(undefined))
  .default([])
  .transform((entries) => entries.filter((entry) => entry !== undefined));

const Feed = z.union([
  z
    .object({ rss: z.tuple([z.looseObject({ channel: z.tuple([z.looseObject({ item: Entries })]) })]) })
    .transform(({ rss }) => rss[0].channel[0].item),
  z.object({ feed: z.tuple([z.looseObject({ entry: Entries })]) }).transform(({ feed }) => feed[0].entry),
  z
    .object({ 'rdf:RDF': z.tuple([z.looseObject({ item: Entries })]) })
    .transform((rdf) => rdf['rdf:RDF'][0].item),
]);

/**
 * The entries, oldest first as far as they have dates. Throws if the text is not a feed, or declares entities of its own:
 * only the predefined entities of XML are expanded.
 */
export function readNewsFeed(xml: string): NewsEntry[] {
  if (/<!(DOCTYPE|ENTITY)/i.test(xml))
    throw new Error('the feed declares XML entities, which are not allowed');
  const parser = new XMLParser({
    ignoreAttributes: false,
    attributeNamePrefix: '@',
    parseTagValue: false,
    parseAttributeValue: false,
    isArray: (_name, _path, _isLeaf, isAttribute) => !isAttribute,
  });
  const parsed = Feed.safeParse(parser.parse(xml, true));
  if (!parsed.success) throw new Error('the document is not an RSS or Atom feed');
  const entries = parsed.data.map(entryOf).filter(({ id }) => id !== '');
  // Feeds list the newest entry first, so entries of the same date are reversed, too.
  return entries.toReversed().toSorted((a, b) => compareText(a.date ?? '', b.date ?? ''));
}

function entryOf(entry: z.output<typeof Entry>): NewsEntry {
  const { title, link, guid, id, content, description, summary } = entry;
  const date = first([entry.pubDate, entry.updated, entry.published, entry['dc:date']]);
  const at = Date.parse(date);
  return {
    id: first([guid, id, link, title]),
    title,
    ...(link !== '' && { link }),
    ...(!Number.isNaN(at) && { date: new Date(at).toISOString() }),
    text: first([entry['content:encoded'], content, description, summary]),
  };
}
