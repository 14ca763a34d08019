/** Declares a table together with the type of its rows, so that the compiler checks every read and write. */

import { formatInstants, type Instants, parseInstants } from '../../common/time/instant.ts';
import type { Json } from './runs/records.ts';

declare const ROW: unique symbol;

/** The name of a table, together with the type of its rows. At run time it is only the name. */
export type TableName<Row extends Json> = string & { readonly [ROW]: (row: Row) => Row };

/** The name of a table that was not declared, as in a site's own jobs. Its rows may be any JSON. */
export type PlainTableName = string & { readonly [ROW]?: never };

/** A table whose rows are stored in another form than its readers and writers see. */
export interface ConvertedTable<Row extends Json> {
  readonly name: string;
  readonly fromStored: (stored: Json) => Row;
  readonly toStored: (row: Row) => Json;
  readonly isReadOften?: boolean | undefined;
  readonly splitting?: Splitting | undefined;
}

export interface Splitting {
  /** For each record of the row that is stored in parts: the subject to which an entry belongs. */
  readonly records: Readonly<Record<string, (key: string, entry: Json) => string>>;
  /** Long lists that belong to no subject. Those who read only one subject may get them empty. */
  readonly lists: readonly string[];
  /** If it is set, the entries of other subjects need not be read, and must not be written. */
  readonly subject?: string | undefined;
}

/** A table of large rows that many runs change, each for its own subject. Delete a row with `update`. */
export interface SplitTable<Row extends Json> extends ConvertedTable<Row> {
  readonly splitting: Splitting;
}

export type DeclaredTable<Row extends Json> = TableName<Row> | ConvertedTable<Row>;

/** The name is stored in Redis, so it must never change. */
export function defineTable<Row extends Json>(name: string): TableName<Row> {
  return name as TableName<Row>;
}

export function defineSplitTable<Row extends Json>(
  name: string,
  records: { readonly [Name in keyof Row]?: (key: string, entry: Row[Name][keyof Row[Name]]) => string },
  lists: readonly (keyof Row & string)[] = [],
): SplitTable<Row> {
  return { ...asConverted<Row>(name), splitting: { records: records as Splitting['records'], lists } };
}

/** The same table, for a step that works on one subject. Its cost does not depend on the number of the others. */
export function forSubject<Row extends Json>(table: SplitTable<Row>, subject: string): SplitTable<Row> {
  return { ...table, splitting: { ...table.splitting, subject } };
}

interface Conversion<Row, Marks> {
  /** The fields that are stored under another name, because that name is poor but must never change. */
  readonly storedAs?: { readonly [Field in keyof Row]?: string };
  /** The fields that are stored as ISO strings. Readers and writers see them as `EpochMs`. */
  readonly instants?: Marks;
  /** Keeps the rows in memory, so that a read of the whole table fetches only those that have changed. */
  readonly isReadOften?: boolean;
}

/** Like `defineTable`, for rows that are converted whenever they are read or written. */
export function defineConvertedTable<Row extends Json>(
  name: string,
  conversion: Conversion<Row, Instants<Row>>,
): ConvertedTable<Row>;
export function defineConvertedTable(
  name: string,
  { storedAs, instants = {}, isReadOften }: UntypedConversion,
): ConvertedTable<Json> {
  const storedNames = new Map(Object.entries(storedAs ?? {}));
  const fieldNames = new Map(Array.from(storedNames, ([field, stored]) => [stored, field]));
  return {
    name,
    isReadOften,
    fromStored: (stored) =>
      parseInstants<unknown, typeof instants>(renameFields(stored, fieldNames), instants) as Json,
    toStored: (row) =>
      renameFields(formatInstants<unknown, typeof instants>(row, instants) as Json, storedNames),
  };
}

type UntypedConversion = Omit<Conversion<Json, object | true>, 'storedAs'> & {
  readonly storedAs?: object;
};

function renameFields(row: Json, newNames: ReadonlyMap<string, string>): Json {
  if (newNames.size === 0) return row;
  const fields = Object.entries(row as Readonly<Record<string, Json>>);
  return Object.fromEntries(fields.map(([field, value]) => [newNames.get(field) ?? field, value]));
}

/** The rows of a table that is known only by its name are stored as they are. */
export function asConverted<Row extends Json>(table: string | ConvertedTable<Row>): ConvertedTable<Row> {
  if (typeof table !== 'string') return table;
  return { name: table, fromStored: (stored) => stored as Row, toStored: (row) => row };
}
