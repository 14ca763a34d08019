/**
 * Converts the sheets of an .xlsx workbook to CSV. Dates stay Excel's serial numbers, which the reader of dates knows.
 *
 * read-excel-file does not limit what it unpacks, and it fills in all empty cells: a 3 kB workbook with one stray cell
 * in the last row takes more than 400 MB.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { stringify } from 'csv-stringify/sync';
import { unzipSync } from 'fflate';
import { messageOf } from '../../../../common/errors.ts';
import { DropError } from './error.ts';
import { elementsIn, parseXml, textIn, type XmlNode } from './xml.ts';

const MAX_UNPACKED_BYTES = 128 * 1024 ** 2;
const MAX_COLUMNS = 1000;
/** Rows converted before other work gets a turn, such as the renewal of the run's lease. */
const ROWS_AT_ONCE = 500;
const SHEET = /^xl\/worksheets\/[^/]+\.xml$/;
const STRINGS = 'xl/sharedStrings.xml';
const WORKBOOK = 'xl/workbook.xml';
const ELEMENTS = new Set([
  'workbook',
  'workbookPr',
  'worksheet',
  'sheetData',
  'row',
  'c',
  'v',
  'is',
  'sst',
  'si',
  'r',
  't',
]);

/** @throws DropError if it is not a workbook, or too large */
export async function sheetsAsCsv(bytes: Buffer): Promise<{ sheets: string[]; date1904: boolean }> {
  const parts = unpack(bytes);
  const parse = (name: string) => parseXml([Buffer.from(parts[name] ?? [])], ELEMENTS);
  const names = Object.keys(parts).filter((name) => SHEET.test(name));
  if (names.length === 0)
    throw new DropError(
      'the file is a ZIP archive, not an .xlsx workbook; extract the archive, or export the scan as CSV',
      {
        retryable: false,
      },
    );
  const strings = elementsIn(await parse(STRINGS), 'sst', 'si').map(richText);
  const sheets: string[] = [];
  for (const name of names) {
    const rows = elementsIn(await parse(name), 'worksheet', 'sheetData', 'row');
    let csv = '';
    for (let at = 0; at < rows.length; at += ROWS_AT_ONCE) {
      csv += stringify(rows.slice(at, at + ROWS_AT_ONCE).map((row) => cellsOf(row, strings)));
      await nextTurn();
    }
    sheets.push(csv);
  }
  const [settings] = elementsIn(await parse(WORKBOOK), 'workbook', 'workbookPr');
  return { sheets, date1904: ['1', 'true'].includes(textIn(settings, '@date1904')) };
}

function unpack(bytes: Buffer): Record<string, Uint8Array> {
  let size = 0;
  try {
    return unzipSync(bytes, {
      filter({ name, originalSize }) {
        if (name !== STRINGS && name !== WORKBOOK && !SHEET.test(name)) return false;
        size += originalSize;
        if (size > MAX_UNPACKED_BYTES)
          throw new Error(`its uncompressed size is more than ${MAX_UNPACKED_BYTES} bytes`);
        return true;
      },
    });
  } catch (error) {
    throw new DropError(`the workbook cannot be opened: ${messageOf(error)}`, {
      retryable: false,
      cause: error,
    });
  }
}

/** Empty cells are not stored, so each cell names its column: `AB7`. */
function cellsOf(row: XmlNode, strings: readonly string[]): string[] {
  const cells: (string | undefined)[] = [];
  for (const cell of elementsIn(row, 'c')) {
    const letters = textIn(cell, '@r').match(/[A-Z]/g) ?? [];
    const column =
      letters.reduce((sum, letter) => sum * 26 + letter.charCodeAt(0) - 64, 0) || cells.length + 1;
    if (column <= MAX_COLUMNS) cells[column - 1] = valueOf(cell, strings);
  }
  return Array.from(cells, (cell = '') => cell);
}

function valueOf(cell: XmlNode, strings: readonly string[]): string {
  const value = textIn(elementsIn(cell, 'v')[0]);
  const type = textIn(cell, '@t');
  if (type === 's') return strings[Number(value)] ?? '';
  if (type === 'b') return value === '1' ? 'true' : 'false';
  return type === 'inlineStr' ? richText(elementsIn(cell, 'is')[0]) : value;
}

/** Excel writes control characters as `_x000D_`. */
function richText(node: XmlNode | undefined): string {
  return [...elementsIn(node, 't'), ...elementsIn(node, 'r', 't')]
    .map((text) => textIn(text))
    .join('')
    .replaceAll(/_x([\dA-F]{4})_/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}
