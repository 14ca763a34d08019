/** Reader for CSV patch lists: one finding per row. A machine without findings has one row without an id. */
import type { Readable } from 'node:stream';
import { messageOf } from '../../../../common/errors.ts';
import { formatCount } from '../../../../common/format.ts';
import { memoize } from '../../../../common/memoize.ts';
import { inOneLine } from '../../../../core/http-client/body.ts';
import { readRows } from '../csv-rows.ts';
import { rowReader } from './apply-layout.ts';
import { FINDING_FIELDS, HOST_FIELDS, plain } from './columns.ts';
import { type CsvHeader } from './csv-header.ts';
import {
  ANY_CVE,
  CUT_OFF,
  type FeedLines,
  type LineCollector,
  type LineReader,
  lineCollector,
} from './gather.ts';
import type { Layout } from './layouts/layout.ts';
import type { FieldValues } from './read-host.ts';

/** @throws DropError if no row can be read */
export async function readCsv(source: Readable, header: CsvHeader, tools: LineReader): Promise<FeedLines> {
  const { names, fields, delimiter, layout, encoding } = header;
  const collector = lineCollector(tools, layout ?? 'CSV');
  const take =
    layout === undefined ? ownRows(header, collector) : scannerRows(header, layout, collector, tools);
  const finish = (faults: readonly string[]): FeedLines => ({
    ...collector.finish(faults),
    ...(layout === undefined && !fields.includes('id') && { countsOnly: true }),
    allCurrent: true,
  });

  let row = 0;
  /** A row is used once the next has come, because the last one may be cut off. */
  let last: readonly string[] = [];
  const advance = (next: readonly string[] = []) => {
    take(last, row);
    [last, row] = [next, row + 1];
  };
  try {
    const isWhole = await readRows(source, advance, {
      byHand: true,
      delimiter,
      encoding,
      strictQuotes: layout !== undefined,
    });
    const hasAllCells = last.length >= names.length;
    if (isWhole || hasAllCells) advance();
    else collector.fault(`row ${row}`, widthFault(last, header));
    // Several scanners write no line break after the last row.
    return finish(isWhole || (layout !== undefined && hasAllCells) ? [] : [CUT_OFF]);
  } catch (error) {
    if (!isCsvError(error)) throw error;
    // The rows before the error are complete; the rest is unreadable.
    advance();
    collector.fault(`after row ${row - 1}`, inOneLine(messageOf(error)));
    return finish([]);
  }
}

type TakeRow = (cells: readonly string[], row: number) => void;

function ownRows(header: CsvHeader, collector: LineCollector): TakeRow {
  const { names, fields } = header;
  const unknown = [...names.entries()].filter(([at, name]) => fields[at] === undefined && name.trim() !== '');
  for (const [, name] of unknown) collector.ignore(name);
  const [hostOf, findingOf] = [valuesReader(HOST_FIELDS, header), valuesReader(FINDING_FIELDS, header)];
  return (cells, row) => {
    if (!isData(cells, row, header)) return;
    const fault = row < header.row ? 'is above the header' : faultIn(cells, header);
    if (fault === undefined)
      collector.take(`row ${row}`, {
        host: hostOf(cells),
        findings: [findingOf(cells)],
        unread: unknown.map(([at, name]) => [name, cells[at]]),
      });
    else collector.fault(`row ${row}`, fault);
  };
}

function scannerRows(
  header: CsvHeader,
  layout: Layout,
  collector: LineCollector,
  tools: LineReader,
): TakeRow {
  const names = header.names.map(plain);
  const columnOf = memoize((place: string) => names.indexOf(plain(place)));
  const take = rowReader(layout, collector, tools);
  return (cells, row) => {
    // Sorting a sheet can move the header below findings.
    const isAbove =
      row < header.row && cells.length >= names.length && cells.some((cell) => ANY_CVE.test(cell));
    if (isAbove) return collector.fault(`row ${row}`, 'is above the header');
    if (row <= header.row || !isContent(cells, header)) return;
    const fault = overflowIn(cells, header);
    if (fault !== undefined) return collector.fault(`row ${row}`, fault);
    take(`row ${row}`, (place) => [cells[columnOf(place)] ?? []].flat());
  };
}

/** False for empty rows, titles, comments, totals and the header, which joined files repeat. */
function isData(cells: readonly string[], row: number, header: CsvHeader): boolean {
  const hasFinding = ANY_CVE.test(cells[header.fields.indexOf('id')] ?? '');
  // Sorting a sheet can move the header below findings.
  if (row <= header.row) return hasFinding && cells.filter((cell) => cell.trim() !== '').length > 1;
  return hasFinding || isContent(cells, header);
}

function isContent(cells: readonly string[], header: CsvHeader): boolean {
  const first = cells.find((cell) => cell.trim() !== '');
  if (first === undefined || /^(?:# |```|(?:Grand )?Totals?:?$)/.test(first)) return false;
  return cells.some((cell, at) => cell.trim() !== header.names[at]?.trim());
}

/** Why the cells may not be in their columns. Empty cells at the end may be missing, or too many. */
function faultIn(cells: readonly string[], header: CsvHeader): string | undefined {
  const { names, fields, delimiter } = header;
  const overflow = overflowIn(cells, header);
  if (overflow !== undefined) return overflow;
  const hasSwallowedRows = (cell: string, at: number) =>
    fields[at] !== 'id' &&
    /[\r\n]/.test(cell) &&
    cell.includes(delimiter) &&
    (cell.startsWith('"') || cell.split(delimiter).length >= names.length);
  if (cells.some(hasSwallowedRows)) return 'has a quote that is not closed until a later row';
  const id = fields.indexOf('id');
  if (ANY_CVE.test(cells[id] ?? '')) return undefined;
  // In a row that fits the header, a comment or a link may mention a CVE.
  const isSuspect = id === -1 || cells.length !== names.length;
  return isSuspect && cells.some((cell) => ANY_CVE.test(cell) && !cell.includes('://'))
    ? 'has a CVE in a column other than id'
    : undefined;
}

function overflowIn(cells: readonly string[], header: CsvHeader): string | undefined {
  const isTooWide = cells.slice(header.names.length).some((cell) => cell.trim() !== '');
  return isTooWide
    ? `${widthFault(cells, header)}; put quotes around cells that contain the separator`
    : undefined;
}

function widthFault(cells: readonly string[], { names }: CsvHeader): string {
  return `has ${formatCount(cells.length, 'cell')}, but the header has ${names.length}`;
}

function valuesReader(
  wanted: readonly string[],
  { fields }: CsvHeader,
): (cells: readonly string[]) => FieldValues {
  const columns = fields.flatMap((field = '', at) => (wanted.includes(field) ? [{ field, at }] : []));
  return (cells) => {
    const values: Record<string, unknown> = {};
    for (const { field, at } of columns) values[field] = cells[at];
    return values;
  };
}

function isCsvError(error: unknown): boolean {
  return error instanceof Error && 'code' in error && /^CSV_|_QUOTE$/.test(String(error.code));
}
