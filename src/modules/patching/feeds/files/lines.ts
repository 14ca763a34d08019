/**
 * Detects the format of a patch list, and reads it as UTF-8. An odd byte damages only its own value, so that a comment
 * cannot stop all notices. csv-parse also reads UTF-16 that begins with the byte order mark which Windows writes.
 */
import { Readable } from 'node:stream';
import { looksLikeUtf16, NOT_UTF8 } from '../../../../common/text/decode-text.ts';
import { readBytes } from '../read-bytes.ts';
import { readCsv } from './csv.ts';
import { findHeader } from './csv-header.ts';
import { readDocument } from './document.ts';
import { DropError, unknownLayout } from './error.ts';
import type { FeedLines, LineReader } from './gather.ts';
import { readNdjson } from './ndjson.ts';
import { readWhole } from './whole-file.ts';

/** Size of the pieces that are read. The header must be in the first. */
const BLOCK_BYTES = 64 * 1024;
/** JSON and workbooks are read into memory as a whole. */
const MAX_WHOLE_BYTES = 128 * 1024 ** 2;
const ZIP = Buffer.from('PK\u0003\u0004');
const UTF8_MARK = Buffer.from('\uFEFF');
const UTF16_MARK = Buffer.from('\uFEFF', 'utf16le');

/** Goes by the content, not by the name of the file. @throws DropError if its format or layout is not known */
export async function readLines(source: Readable, tools: LineReader): Promise<FeedLines> {
  const [first, chunks] = await peek(blocksOf(source));
  if (startsWith(first, ZIP)) return readWhole('workbook', await readBytes(chunks, MAX_WHOLE_BYTES), tools);
  const hasUtf16Mark = startsWith(first, UTF16_MARK);
  const encoding = hasUtf16Mark ? 'utf16le' : 'utf8';
  const start = first.toString(encoding, 0, BLOCK_BYTES).replace(/^\uFEFF/, '');
  const isXml = /^\s*<(?!html|!doctype html)[a-z?!]/i.test(start);
  const isJson = /^\s*(?:\{|\[\s*[{\]])/.test(start);
  if (hasUtf16Mark ? isXml || isJson : looksLikeUtf16(first))
    throw new DropError(`the file ${NOT_UTF8}`, { retryable: false });
  if (isXml) return readXml(chunks, tools);
  if (isJson) return readJson(chunks, start, tools);
  return readCsv(
    Readable.from(chunks, { objectMode: false }),
    { ...findHeader(start, tools.layouts), encoding },
    tools,
  );
}

async function readXml(chunks: AsyncIterable<Buffer>, tools: LineReader): Promise<FeedLines> {
  const { parseXml } = await import('./xml.ts');
  // An element that no layout mentions is not needed, and most of a report is such prose.
  const mentioned = new Set(JSON.stringify(tools.layouts).match(/[\w.-]+/g));
  const lines = await readDocument(await parseXml(chunks, mentioned), tools);
  if (lines === undefined) throw unknownLayout('the file is XML in an unknown layout');
  return lines;
}

/** One document, or NDJSON. A document on a single line differs from NDJSON only by its layout. */
async function readJson(chunks: AsyncIterable<Buffer>, start: string, tools: LineReader): Promise<FeedLines> {
  const isDocument = /^\s*(?:\[|\{\s*[\r\n])/.test(start);
  const mayBeDocument = tools.layouts.some(({ has: [path = ''] }) =>
    start.includes(`"${path.split('/')[0]}"`),
  );
  if (!isDocument && !mayBeDocument) return readNdjson(chunks, tools);
  const bytes = await readBytes(chunks, MAX_WHOLE_BYTES);
  return readWhole(isDocument ? 'JSON' : 'JSON or NDJSON', bytes, tools);
}

/** The first chunk, and all chunks including it, without the byte order mark of UTF-8. */
async function peek(chunks: AsyncGenerator<Buffer>): Promise<[Buffer, AsyncGenerator<Buffer>]> {
  const first = await chunks.next();
  if (first.done === true) throw new DropError('the file is empty', { retryable: true });
  const head = first.value.subarray(startsWith(first.value, UTF8_MARK) ? UTF8_MARK.length : 0);
  return [head, withFirst(head, chunks)];
}

function startsWith(bytes: Buffer, mark: Buffer): boolean {
  return bytes.subarray(0, mark.length).equals(mark);
}

/** Blocks end with an ASCII byte if they have one, so that no UTF-8 character is split. */
async function* blocksOf(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let pending = Buffer.alloc(0);
  for await (const chunk of source) {
    pending = Buffer.concat([pending, chunk]);
    if (pending.length < BLOCK_BYTES) continue;
    const end = pending.findLastIndex((byte) => byte < 0x80) + 1 || pending.length;
    yield pending.subarray(0, end);
    pending = pending.subarray(end);
  }
  if (pending.length > 0) yield pending;
}

async function* withFirst(first: Buffer, rest: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  yield first;
  yield* rest;
}
