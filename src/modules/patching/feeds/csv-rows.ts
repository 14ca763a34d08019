/** Streaming reader for the rows of a CSV file. */
import { type Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { type Options, parse } from 'csv-parse';
import { inSlices } from './in-slices.ts';

/** Far larger than any real list. */
const MAX_BYTES = 2 * 1024 ** 3;
/** Limits what an unclosed quote can take in. A row of a scanner includes the output of its check. */
const MAX_ROW_BYTES = 4 * 1024 ** 2;

/** The last two bytes of a whole file. In UTF-16, a zero byte follows the line break. */
const LINE_END = /[\r\n]\0?$/;

interface Dialect {
  readonly delimiter?: string;
  /** Written by people: line ends may be mixed, and spaces may precede a quoted cell. */
  readonly byHand?: boolean;
  /** A stray quote is an error. For files whose cells span lines, where it could swallow rows unnoticed. */
  readonly strictQuotes?: boolean;
  /** csv-parse would notice UTF-16 by itself, but then trim single bytes, which garbles a cell that begins with `Č`. */
  readonly encoding?: 'utf8' | 'utf16le';
}

/** The options of csv-parse with which `readRows` reads. */
export function csvOptions({
  delimiter = ',',
  byHand = false,
  strictQuotes = false,
  encoding = 'utf8',
}: Dialect) {
  return {
    bom: true,
    encoding,
    max_record_size: MAX_ROW_BYTES,
    // Without a list, the first line end applies to all rows, which is faster.
    ...(byHand && { record_delimiter: ['\n', '\r\n', '\r'] }),
    delimiter,
    ltrim: byHand && delimiter !== '\t',
    relax_column_count: true,
    relax_quotes: !strictQuotes,
  } satisfies Options;
}

/**
 * Passes the cells of each row to `take`, the header first. Rows may differ in length, and empty lines count as rows, so
 * that row numbers match the file. Throws csv-parse's error if a quote is not closed, and what `take` throws. Returns
 * false if the last row has no newline, so that the file may be cut off.
 */
export async function readRows(
  source: Readable,
  take: (cells: string[]) => void,
  dialect: Dialect = {},
): Promise<boolean> {
  const rows = parse(csvOptions(dialect));
  let [bytes, end] = [0, ''];
  async function* watched(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of inSlices(chunks)) {
      bytes += chunk.length;
      if (bytes > MAX_BYTES) throw new Error(`the file is larger than ${MAX_BYTES} bytes`);
      end = (end + chunk.subarray(-2).toString('latin1')).slice(-2);
      yield chunk;
    }
  }
  // Not `for await`, which costs several promises per row.
  const sink = new Writable({
    objectMode: true,
    write(cells: string[], _encoding, done) {
      try {
        take(cells);
      } catch (error) {
        return done(error as Error);
      }
      done();
    },
  });
  await pipeline(source, watched, rows, sink);
  return LINE_END.test(end);
}
