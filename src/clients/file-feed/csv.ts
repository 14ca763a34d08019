/** Reader for CSV patch lists: one finding per row. A machine without findings has one row without an id. */
import type { Readable } from 'node:stream';
import { messageOf } from '../../common/errors.ts';
import { formatCount } from '../../common/format.ts';
import { didYouMeanMessage, quoteValue } from '../../common/validation-messages.ts';
import { readRows } from '../csv-rows.ts';
import { inOneLine } from '../http/body.ts';
import { DropError } from './error.ts';
import { CUT_OFF, type FeedLines, type LineReader, lineCollector } from './gather.ts';
import type { ReadReport } from './host-schema.ts';

const HOST_COLUMNS = [
  'host',
  'serverId',
  'projectId',
  'addresses',
  'os',
  'lastReport',
  'rebootRequired',
  'securityUpdates',
];
const FINDING_COLUMNS = [
  'id',
  'tags',
  'score',
  'package',
  'installed',
  'fixed',
  'needsReboot',
  'advisedAt',
  'url',
];
const COLUMNS = [...HOST_COLUMNS, ...FINDING_COLUMNS];

const LISTS = new Set(['addresses', 'tags']);
const NUMBERS = new Set(['score', 'securityUpdates']);
const FLAGS = new Set(['rebootRequired', 'needsReboot']);
const YES_OR_NO = new Map([
  ...['true', 'yes', '1'].map((word) => [word, true] as const),
  ...['false', 'no', '0'].map((word) => [word, false] as const),
]);

/** Cell separators: spreadsheets use different ones, depending on the locale. */
const SEPARATOR = /[,;\t]/;

/** `head` is the beginning of the file. @throws DropError if the header is not valid, or no row can be read */
export async function readCsv(source: Readable, head: string, tools: LineReader): Promise<FeedLines> {
  const gathered = lineCollector({ ...tools, read: (row) => inColumns(tools.read(row)) });
  let columns: readonly string[] | undefined;
  let row = 0;
  const take = (cells: readonly string[]) => {
    row += 1;
    if (cells.every((cell) => cell.trim() === '')) return;
    if (columns === undefined) columns = columnsOf(cells);
    else if (cells.length === columns.length) gathered.take(`row ${row}`, rowOf(columns, cells));
    else
      gathered.fault(
        `row ${row}`,
        `has ${formatCount(cells.length, 'cell')}, but the header has ${columns.length}`,
      );
  };
  const [delimiter] = SEPARATOR.exec(head) ?? [','];
  try {
    const isWhole = await readRows(source, take, { byHand: true, delimiter });
    return gathered.told(isWhole ? [] : [CUT_OFF]);
  } catch (error) {
    if (!isCsvError(error)) throw error;
    // The rows before the error are complete; the rest is unreadable.
    gathered.fault(`after row ${row}`, inOneLine(messageOf(error)));
    return gathered.told([]);
  }
}

/** Names the column in messages: a row has a single finding instead of a list. */
function inColumns(report: ReturnType<ReadReport>): ReturnType<ReadReport> {
  if (!('faults' in report)) return report;
  return { faults: report.faults.map((fault) => fault.replace('findings[0].', '')) };
}

function isCsvError(error: unknown): boolean {
  return error instanceof Error && 'code' in error && String(error.code).startsWith('CSV_');
}

/** Ignores case, spaces, hyphens and underscores: `last_report` is `lastReport`. Columns without a name must be empty. */
function columnsOf(head: readonly string[]): string[] {
  const plain = (name: string) => name.replaceAll(/[\s_-]/g, '').toLowerCase();
  const known = new Map(COLUMNS.map((name) => [plain(name), name]));
  const columns = head.map((name) => known.get(plain(name)) ?? name);
  const faults = columns
    .filter((name) => name !== '' && !COLUMNS.includes(name))
    .map((name) => `column ${quoteValue(name)}: ${didYouMeanMessage('column', name, COLUMNS)}`);
  const doubled = columns.find((name, at) => name !== '' && columns.indexOf(name) < at);
  if (doubled !== undefined) faults.push(`column ${quoteValue(doubled)}: occurs twice`);
  if (!['host', 'serverId', 'addresses'].some((name) => columns.includes(name)))
    faults.push('there must be a column host, serverId or addresses');
  if (faults.length > 0) throw new DropError(faults.slice(0, 10).join('; '), { retryable: false });
  return columns;
}

/** The row in the form of an NDJSON line. */
function rowOf(columns: readonly string[], cells: readonly string[]): object {
  const host: Record<string, unknown> = {};
  const finding: Record<string, unknown> = {};
  columns.forEach((name, at) => {
    const cell = cells[at]?.trim() ?? '';
    if (cell !== '') (HOST_COLUMNS.includes(name) ? host : finding)[name] = valueOf(name, cell);
  });
  return Object.keys(finding).length === 0 ? host : { ...host, findings: [finding] };
}

function valueOf(name: string, cell: string): unknown {
  if (LISTS.has(name)) return cell.split(/[;,]/).map((part) => part.trim());
  if (FLAGS.has(name)) return YES_OR_NO.get(cell.toLowerCase()) ?? cell;
  // Scores are at most 10, so a comma is a decimal separator.
  const number = NUMBERS.has(name) ? Number(name === 'score' ? cell.replace(',', '.') : cell) : Number.NaN;
  return Number.isNaN(number) ? cell : number;
}
