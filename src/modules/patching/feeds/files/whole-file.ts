/**
 * Reads the formats that cannot be parsed in slices: JSON and workbooks. A large file is parsed in another thread, so that
 * the daemon keeps answering and renewing its leases.
 */
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deserialize, serialize } from 'node:v8';
import { messageOf } from '../../../../common/errors.ts';
import { computeAside } from '../../../../core/engine/execution/worker-thread.ts';
import { SMALL_BYTES } from '../parse-aside.ts';
import { readCsv } from './csv.ts';
import { findHeader } from './csv-header.ts';
import { readDocument } from './document.ts';
import { DropError, unknownLayout } from './error.ts';
import type { FeedLines, LineReader } from './gather.ts';
import { readNdjson } from './ndjson.ts';

type Format = 'JSON' | 'JSON or NDJSON' | 'workbook';
type Hosts = FeedLines['hosts'];

/** An error loses its class and fields between threads. Hosts travel in batches, which are unpacked one at a time. */
type Packed =
  | {
      readonly kind: 'read';
      readonly rest: Omit<FeedLines, 'hosts'>;
      readonly batches: readonly Uint8Array[];
    }
  | { readonly kind: 'refused'; readonly message: string; readonly retryable: boolean };

const FINDINGS_IN_BATCH = 5000;
const HEADER_LENGTH = 64 * 1024;

/** @throws DropError if the file is damaged or its layout is not known */
export async function readWhole(format: Format, bytes: Buffer, tools: LineReader): Promise<FeedLines> {
  if (bytes.length <= SMALL_BYTES) return parse(format, bytes, tools);
  const packed = await computeAside('feeds')(import.meta.url, parseAndPack, format, bytes, tools);
  if (packed.kind === 'refused') throw new DropError(packed.message, { retryable: packed.retryable });
  const batches: Hosts[] = [];
  for (const batch of packed.batches) {
    batches.push(deserialize(batch) as Hosts);
    await nextTurn();
  }
  return { ...packed.rest, hosts: batches.flat() };
}

/**
 * Runs in the other thread, which finds it by its name.
 * @public
 */
export async function parseAndPack(format: Format, bytes: Uint8Array, tools: LineReader): Promise<Packed> {
  try {
    const { hosts, ...rest } = await parse(
      format,
      Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
      tools,
    );
    return { kind: 'read', rest, batches: inBatches(hosts).map((batch) => serialize(batch)) };
  } catch (error) {
    if (!(error instanceof DropError)) throw error;
    return { kind: 'refused', message: messageOf(error), retryable: error.retryable };
  }
}

function inBatches(hosts: Hosts): Hosts[] {
  let size = 0;
  const batches = Map.groupBy(hosts, ({ findings }) => {
    size += 1 + findings.length;
    return Math.floor(size / FINDINGS_IN_BATCH);
  });
  return [...batches.values()];
}

function parse(format: Format, bytes: Buffer, tools: LineReader): Promise<FeedLines> {
  return format === 'workbook' ? readWorkbook(bytes, tools) : readJson(bytes, format === 'JSON', tools);
}

async function readJson(bytes: Buffer, isDocument: boolean, tools: LineReader): Promise<FeedLines> {
  let root: unknown;
  try {
    root = JSON.parse(bytes.toString());
  } catch (error) {
    if (isDocument)
      throw new DropError(`the file is cut off or not valid JSON: ${messageOf(error)}`, { retryable: false });
  }
  const lines = await readDocument(root, tools);
  if (lines !== undefined) return lines;
  if (!isDocument) return readNdjson(Readable.from([bytes]), tools);
  throw unknownLayout(
    "the file is JSON in an unknown layout (Nightshift's own format has one host per line; jq -c '.[]' converts a JSON array to it)",
  );
}

/** Sheets without a known header, such as a summary, are left out. */
async function readWorkbook(bytes: Buffer, tools: LineReader): Promise<FeedLines> {
  const { sheetsAsCsv } = await import('./workbook.ts');
  const errors: unknown[] = [];
  const { sheets, date1904 } = await sheetsAsCsv(bytes);
  const lists = sheets.flatMap((csv) => {
    try {
      return [{ csv, header: findHeader(csv.slice(0, HEADER_LENGTH), tools.layouts) }];
    } catch (error) {
      errors.push(error);
      return [];
    }
  });
  const [list, other] = lists;
  if (list === undefined) throw errors[0];
  if (other !== undefined)
    throw new DropError(
      `${lists.length} sheets in the workbook look like lists of findings; keep only one of them`,
      {
        retryable: false,
      },
    );
  return {
    ...(await readCsv(Readable.from([Buffer.from(list.csv)]), list.header, { ...tools, date1904 })),
    endVerified: true,
  };
}
