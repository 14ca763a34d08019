/** Sheets: the tables of reports and notes. */
import { z } from 'zod';
import { formatInstant } from '../../common/format.ts';
import { type RecordOf, Strings, Timestamp } from '../../common/record-type.ts';

export const SheetSchema = z
  .object({
    columns: Strings.describe('The headings of the columns'),
    keys: Strings.optional().describe(
      'A machine-readable name for each column. Scripts should use these keys, because headings may change',
    ),
    rows: z.array(z.array(z.union([z.string(), z.number(), z.null(), z.object({ at: Timestamp })]))),
    paths: z
      .array(z.string().nullable())
      .optional()
      .describe('For each row, the path of the page of the web console to which its first cell links'),
  })
  .meta({ id: 'Sheet', description: 'A table in which each cell is a string, a number, a time or null' });
/** A table for people; numbers are aligned right, and times are shown in the reader's time zone. */
export type Sheet = RecordOf<typeof SheetSchema>;
export type Cell = Sheet['rows'][number][number];

/** `headings` maps the key of each column to its heading, in the order of the cells. */
export function createSheet(headings: Readonly<Record<string, string>>, rows: Sheet['rows']): Sheet {
  return { columns: Object.values(headings), keys: Object.keys(headings), rows };
}

/** The cells of one column. In a sheet without keys, as a site's job may write it, the heading serves as the key. */
export function readColumn({ columns, keys = columns, rows }: Sheet, key: string): Cell[] {
  const index = keys.indexOf(key);
  return index < 0 ? [] : rows.map((row) => row[index] ?? null);
}

export function withoutColumn(sheet: Sheet, key: string): Sheet {
  const { columns, keys = columns, rows } = sheet;
  const isKept = (_: unknown, i: number) => keys[i] !== key;
  return {
    ...sheet,
    columns: columns.filter(isKept),
    keys: keys.filter(isKept),
    rows: rows.map((row) => row.filter(isKept)),
  };
}

/** The sheet with its times formatted. */
export function inZone(sheet: Sheet, zone: string) {
  const format = (cell: Cell) =>
    typeof cell === 'object' && cell !== null ? formatInstant(new Date(cell.at), zone) : cell;
  return { ...sheet, rows: sheet.rows.map((row) => row.map(format)) };
}
