/** Downloads a file from a mirror with retries, and resumes interrupted downloads. */

import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { backoffMs } from '../../../../common/time/backoff.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { StreamedResponse } from '../../../../core/http-client/client.ts';
import type { OnProgress } from '../../bundles/bundle.ts';
import { type Meaning, parseRangeResponse, type RangeAnswer } from '../../bundles/http-range-response.ts';
import { BundleError } from './error.ts';
import { formatUrl, type Mirror, networkError } from './mirror.ts';
import { PartialDownload } from './partial-download.ts';
import { freeBytes } from './unpack.ts';

export interface FetchOptions {
  readonly mirror: Mirror;
  readonly progress: OnProgress;
  readonly signal: AbortSignal;
  /** Maximum size of the file. */
  readonly maxBytes: number;
  /** Bytes to leave free on the disk. */
  readonly reserve: number;
  /** Pause after the given number of tries in a row without progress. Default 1, 2, 4, 8 s. */
  readonly pauseMs?: (tries: number) => number;
}

export interface FetchedFile {
  readonly sha256: string;
  readonly bytes: number;
}

/** Maximum number of tries in a row without progress. */
const MAX_TRIES = 5;
/** Maximum number of requests, in case a server sends only a few bytes each time. */
const MAX_REQUESTS = 100;
/** If a server asks for a longer pause, the download fails and is retried later. */
const LONGEST_PAUSE_MS = 20_000;
/** Free space required for unpacking, as a multiple of the archive's size. */
const UNPACKED_FACTOR = 3;
/** Free space is checked again after this many bytes: the size may be unknown, and others write to the disk, too. */
const DISK_CHECK_BYTES = 16 * 1024 ** 2;

/**
 * Resolves once the file is complete. Until then its bytes are in `<file>.part`, even after an error. Undefined if the
 * mirror does not have the file (404, 410). Throws `LinkRefused`, a `BundleError` that is retryable if a later try may
 * succeed, or the signal's reason.
 */
export async function fetchFile(
  url: URL,
  file: string,
  options: FetchOptions,
): Promise<FetchedFile | undefined> {
  const { signal, pauseMs = (tries) => backoffMs({ firstMs: 1000, maxMs: LONGEST_PAUSE_MS }, tries) } =
    options;
  const part = await PartialDownload.open(file, formatUrl(url), signal);
  try {
    for (let tries = 1, requests = 1; ; tries += 1, requests += 1) {
      const bytesBefore = part.bytes;
      const outcome = await attempt(url, part, options);
      if (outcome.kind === 'complete') return { bytes: part.bytes, sha256: await part.finish() };
      if (outcome.kind === 'absent') return undefined;
      if (part.bytes > bytesBefore) tries = 0;
      const afterMs = outcome.error.againInMs ?? pauseMs(tries);
      const isExhausted = tries >= MAX_TRIES || requests >= MAX_REQUESTS;
      if (isExhausted || afterMs > LONGEST_PAUSE_MS) throw outcome.error;
      await sleep(afterMs, undefined, { signal });
    }
  } catch (error) {
    signal.throwIfAborted();
    throw diskError(error, file);
  } finally {
    await part.leave();
  }
}

type Outcome =
  | { readonly kind: 'complete' }
  | { readonly kind: 'absent' }
  | { readonly kind: 'retry'; readonly error: BundleError };

/** Sends one request. Throws if another try cannot succeed. */
async function attempt(url: URL, part: PartialDownload, options: FetchOptions): Promise<Outcome> {
  const { mirror, signal } = options;
  const { bytes, etag } = part.known;
  if (bytes === 0 && part.bytes > 0) await part.restart(undefined);
  const headers: Record<string, string> =
    bytes > 0 && etag !== undefined ? { range: `bytes=${bytes}-`, 'if-range': etag } : {};
  try {
    const answer = await mirror.get(url, signal, headers);
    const meaning = parseRangeResponse(toRangeAnswer(answer), part.known, new Date());
    if (meaning.kind !== 'append' && meaning.kind !== 'whole') answer.body.destroy();
    return await handleResponse(meaning, { url, part, answer, options });
  } catch (error) {
    signal.throwIfAborted();
    const failure = networkError(error, url);
    if (failure instanceof BundleError && failure.retryable) return { kind: 'retry', error: failure };
    throw failure;
  }
}

interface Transfer {
  readonly url: URL;
  readonly part: PartialDownload;
  readonly answer: StreamedResponse;
  readonly options: FetchOptions;
}

async function handleResponse(meaning: Meaning, transfer: Transfer): Promise<Outcome> {
  const { url, part } = transfer;
  const explain = (why: string) => joinClauses(`${formatUrl(url)} cannot be downloaded`, why);
  switch (meaning.kind) {
    case 'complete':
    case 'absent':
      return { kind: meaning.kind };
    case 'never':
      throw new BundleError(explain(meaning.why), { retryable: false });
    case 'later':
      return {
        kind: 'retry',
        error: new BundleError(explain(meaning.why), { retryable: true, againInMs: meaning.afterMs }),
      };
    case 'restart':
      await part.restart(undefined);
      return { kind: 'retry', error: new BundleError(explain(meaning.why), { retryable: true }) };
    case 'whole':
      await part.restart(meaning.etag);
      await receive(meaning.total, transfer);
      return { kind: 'complete' };
    case 'append':
      if (part.bytes === 0) await part.restart(meaning.etag);
      await receive(meaning.total, transfer);
      return { kind: 'complete' };
  }
}

async function receive(total: number | undefined, { url, part, answer, options }: Transfer): Promise<void> {
  const { progress, maxBytes } = options;
  const tooLargeError = (bytes: number) =>
    new BundleError(
      `${formatUrl(url)} is too large: it has at least ${bytes} bytes, and the limit is ${maxBytes}`,
      { retryable: false },
    );
  try {
    if ((total ?? 0) > maxBytes) throw tooLargeError(total ?? 0);
    progress(part.bytes, total);
    let nextCheckAt = 0;
    for await (const chunk of answer.body as AsyncIterable<Buffer>) {
      if (part.bytes >= nextCheckAt) {
        await assertRoom(part, total, options);
        nextCheckAt = part.bytes + DISK_CHECK_BYTES;
      }
      await part.push(chunk);
      if (part.bytes > maxBytes) throw tooLargeError(part.bytes);
      progress(part.bytes, total);
    }
  } finally {
    answer.body.destroy();
    await part.settle();
  }
  if (total !== undefined && part.bytes !== total)
    throw Object.assign(new Error(`the download stopped after ${part.bytes} of ${total} bytes`), {
      code: 'ECONNRESET',
    });
}

async function assertRoom(
  part: PartialDownload,
  total = part.bytes,
  { reserve }: FetchOptions,
): Promise<void> {
  const needed = total - part.bytes + UNPACKED_FACTOR * total + reserve;
  const free = await freeBytes(part.folder);
  if (free >= needed) return;
  const why = `the disk that holds ${part.folder} has ${inGib(free)} free, but downloading and unpacking the bundle needs ${inGib(needed)}`;
  throw new BundleError(why, { retryable: true, againInMs: HOUR_MS });
}

export function toRangeAnswer({ status, headers }: StreamedResponse): RangeAnswer {
  return {
    status,
    contentRange: headers['content-range'],
    contentLength: headers['content-length'],
    contentType: headers['content-type'],
    etag: headers.etag,
    retryAfter: headers['retry-after'],
  };
}

function inGib(bytes: number): string {
  return `${(bytes / 1024 ** 3).toFixed(1)} GiB`;
}

function diskError(error: unknown, file: string): unknown {
  const code = codeOf(error);
  if (error instanceof BundleError || (code !== 'ENOSPC' && code !== 'EDQUOT')) return error;
  return new BundleError(`the disk that holds ${dirname(file)} is full`, { retryable: true, cause: error });
}
