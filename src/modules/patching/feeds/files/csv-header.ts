/** Finds the header of a CSV patch list, skipping any title rows and Excel's `sep=` line. */
import { parse } from 'csv-parse/sync';
import { quoteValue } from '../../../../common/validation-messages.ts';
import { csvOptions } from '../csv-rows.ts';
import {
  FINDING_FIELDS,
  type FieldMapping,
  HOST_FIELDS,
  mapFields,
  NAMING_FIELDS,
  plain,
} from './columns.ts';
import { DropError, unknownLayout } from './error.ts';
import type { Layout } from './layouts/layout.ts';

/** Spreadsheets use different ones, depending on the locale. */
const DELIMITERS = [',', ';', '\t', '|'];
const SEARCHED_ROWS = 30;
const LIKE_A_RATING = /risk|sever|cvss|threat|rating|critical|urgency/i;

export interface CsvHeader extends FieldMapping {
  readonly delimiter: string;
  /** From 1. */
  readonly row: number;
  readonly names: readonly string[];
  /** Absent for Nightshift's own format. */
  readonly layout?: Layout;
  /** Of the whole file. The default is UTF-8. */
  readonly encoding?: 'utf8' | 'utf16le';
}

/** The header of one of the layouts, else the row with the most columns of the own format. `head`: the start of the file. @throws DropError */
export function findHeader(head: string, layouts: readonly Layout[]): CsvHeader {
  const declared = /^"?sep=(.)/i.exec(head)?.[1];
  const candidates = [...new Set([declared ?? ',', ...DELIMITERS])].flatMap((delimiter) =>
    parse(head, {
      ...csvOptions({ delimiter, byHand: true }),
      to: SEARCHED_ROWS,
      skip_records_with_error: true,
    }).map(
      (names, at): CsvHeader => ({
        delimiter,
        row: at + 1,
        names,
        ...mapFields(names, [...HOST_FIELDS, ...FINDING_FIELDS], 'column'),
      }),
    ),
  );
  for (const candidate of candidates) {
    const names = candidate.names.map(plain);
    const layout = layouts.find(({ has }) => has.every((name) => names.includes(plain(name))));
    if (layout !== undefined) return { ...candidate, layout };
  }
  const [header] = candidates.toSorted((a, b) => knownIn(b) - knownIn(a));
  if (header === undefined || knownIn(header) === 0) {
    const start = quoteValue(head.trim().split(/[\r\n]/, 1)[0]);
    throw unknownLayout(
      `the header matches no known scanner and has no column named host, serverId or addresses; the file begins with ${start}`,
    );
  }
  const has = (field: string) => header.fields.includes(field);
  const faults = [
    ...header.faults.slice(0, 10),
    ...(NAMING_FIELDS.some(has) ? [] : ['a column named host, serverId or addresses is required']),
    ...(FINDING_FIELDS.some(has) && !has('id')
      ? ['a column named id is required to identify the findings']
      : []),
  ];
  if (faults.length > 0) throw new DropError(faults.join('; '), { retryable: false });
  const rating = unreadRating(header);
  if (rating !== undefined)
    throw unknownLayout(
      `the layout of the file is not recognized, and the column ${quoteValue(rating)} may contain severity ratings that would be lost`,
    );
  return header;
}

/** The export of an unknown scanner may pass for the own format by columns such as `IP` and `CVE`. */
function unreadRating({ names, fields }: CsvHeader): string | undefined {
  const isForeign = fields.includes('id') && !names.map(plain).includes('id') && !fields.includes('tags');
  return isForeign
    ? names.find((name, at) => fields[at] === undefined && LIKE_A_RATING.test(name))
    : undefined;
}

function knownIn({ fields }: FieldMapping): number {
  return new Set(fields.filter((field) => field !== undefined)).size;
}
