/**
 * Splits a large row into a shared part and one part for each subject, and joins them again. All are fields of the table's
 * hash: the shared part has the key of the row, and the others have that key, a tab and the name of their subject.
 * A list is a part of its own, with two tabs and its name.
 */
import type { Json } from './runs/records.ts';
import type { Splitting } from './table-name.ts';

/** Texts by their field in the hash. */
export type Fields = ReadonlyMap<string, string>;

type Row = Readonly<Record<string, Json>>;
/** `position` is the place of the entry in the whole record, whose order may matter. */
type Entry = readonly [position: number, key: string, value: Json];
/** The entries of one subject, by the name of the record that has them. */
type Part = Record<string, Entry[]>;

export const SEPARATOR = '\t';
/** Those who see one subject cannot know the positions of the others, so their new entries come last. */
const LAST = Number.MAX_SAFE_INTEGER;

export function rowKeyOf(field: string): string {
  return field.split(SEPARATOR, 1)[0]!;
}

/** Takes the fields of one row. A record or list that is null in the shared part is in the other parts. */
export function joinRow({ records, lists }: Splitting, key: string, fields: Fields): Row | undefined {
  const text = fields.get(key);
  if (text === undefined) return undefined;
  const row = JSON.parse(text) as Record<string, Json>;
  const parts = readParts(key, fields);
  for (const name of Object.keys(records).filter((record) => row[record] === null)) {
    const entries = parts.flatMap((part) => part[name] ?? []).toSorted(([a], [b]) => a - b);
    row[name] = Object.fromEntries(entries.map(([, id, value]) => [id, value]));
  }
  for (const name of lists.filter((list) => row[list] === null))
    row[name] = JSON.parse(fields.get(fieldOfList(key, name)) ?? '[]') as Json;
  return row;
}

/** `partial` has the fields from which the row was joined, if those were not all. Their entries keep their positions. */
export function splitRow({ records, lists }: Splitting, key: string, row: Row, partial?: Fields): Fields {
  const shared = { ...row };
  const parts = new Map<string, Part>();
  const earlier = partial && readParts(key, partial);
  for (const [name, subjectOf] of Object.entries(records)) {
    const positions =
      earlier && new Map(earlier.flatMap((part) => part[name] ?? []).map(([at, id]) => [id, at]));
    for (const [index, [id, value]] of Object.entries(row[name] as Row).entries()) {
      const part = parts.getOrInsert(key + SEPARATOR + subjectOf(id, value), {});
      (part[name] ??= []).push([positions ? (positions.get(id) ?? LAST) : index, id, value]);
    }
    shared[name] = null;
  }
  const texts = new Map(parts.entries().map(([field, part]) => [field, JSON.stringify(part)]));
  for (const name of lists.filter((list) => row[list] !== undefined)) {
    const list = row[name] as readonly Json[];
    if (list.length > 0) texts.set(fieldOfList(key, name), JSON.stringify(list));
    shared[name] = null;
  }
  return new Map([[key, JSON.stringify(shared)], ...texts]);
}

/** A row that was written with `set` is in one field until its first update. */
export function isSplit({ records }: Splitting, shared: string | undefined): boolean {
  const row = JSON.parse(shared ?? '{}') as Row;
  return Object.keys(records).some((name) => row[name] === null);
}

function readParts(key: string, fields: Fields): Part[] {
  const isOfSubject = (field: string): boolean => field !== key && !field.startsWith(fieldOfList(key, ''));
  return [...fields].flatMap(([field, text]) => (isOfSubject(field) ? [JSON.parse(text) as Part] : []));
}

function fieldOfList(key: string, name: string): string {
  return key + SEPARATOR + SEPARATOR + name;
}
