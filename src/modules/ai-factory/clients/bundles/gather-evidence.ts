/** Fetches the checksum lists and signatures of a bundle from the mirror, as linked in the mail or found beside it. */

import { basename } from 'node:path';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { StreamedResponse } from '../../../../core/http-client/client.ts';
import type { BundleRequest } from '../../bundles/bundle.ts';
import { fileNameOf } from '../../bundles/bundle-name.ts';
import { parseRangeResponse } from '../../bundles/http-range-response.ts';
import { BundleError } from './error.ts';
import { toRangeAnswer } from './fetch-file.ts';
import { formatUrl, type Mirror, networkError } from './mirror.ts';
import { LONGEST_SIGNATURE, signedName } from './signatures.ts';
import type { ArchiveEvidence, NamedFile } from './verify-archive.ts';

const LONGEST_SUMS = 4 * 1024 ** 2;
const LIST = 'SHA256SUMS';
const ENDS = ['.asc', '.minisig'] as const;

/**
 * Uses the URLs of the request. Without them, tries the usual files beside the bundle: `SHA256SUMS` and its signatures,
 * then a `.sha256` and signatures of the bundle. Missing files are left out, as they may be published later. Throws the
 * mirror's errors.
 */
export async function gatherEvidence(
  mirror: Mirror,
  request: BundleRequest,
  signal: AbortSignal,
): Promise<ArchiveEvidence> {
  const url = new URL(request.url);
  const name = fileNameOf(url);
  const get = (from: URL, most: number): Promise<NamedFile | undefined> =>
    getSmall(mirror, from, { signal, most });
  const beside = (other: string): URL => siblingOf(url, other);
  const sumsUrls =
    request.checksumUrl === undefined
      ? [beside(LIST), beside(`${name}.sha256`)]
      : [new URL(request.checksumUrl)];
  const sums = await firstOf(sumsUrls, (from) => get(from, LONGEST_SUMS));
  const signatureUrls =
    request.signatureUrls.length > 0 ? request.signatureUrls.map((one) => new URL(one)) : undefined;
  const guesses =
    sums === undefined ? [] : ENDS.map((end) => siblingOf(sums.url, `${sums.named.name}${end}`));
  const signatures = await allOf(signatureUrls ?? guesses, (from) => get(from, LONGEST_SIGNATURE));
  const own =
    signatures.length > 0 || signatureUrls !== undefined
      ? []
      : await allOf(
          ENDS.map((end) => beside(`${name}${end}`)),
          (from) => get(from, LONGEST_SIGNATURE),
        );
  return {
    ...(request.sha256 !== undefined && { said: { sha256: request.sha256, by: request.saidBy } }),
    ...(sums && { sums: sums.named, sumsHost: sums.url.hostname }),
    // The signature of a list proves nothing without the list.
    signatures: [...signatures, ...own].filter((one) => sums !== undefined || signedName(one.name) === name),
  };
}

async function firstOf(
  urls: readonly URL[],
  get: (url: URL) => Promise<NamedFile | undefined>,
): Promise<{ readonly url: URL; readonly named: NamedFile } | undefined> {
  for (const url of urls) {
    const named = await get(url);
    if (named !== undefined) return { url, named };
  }
  return undefined;
}

async function allOf(
  urls: readonly URL[],
  get: (url: URL) => Promise<NamedFile | undefined>,
): Promise<NamedFile[]> {
  const got: NamedFile[] = [];
  for (const url of urls) {
    const named = await get(url);
    if (named !== undefined) got.push(named);
  }
  return got;
}

/** A file in the same folder. Keeps the query, which may hold the key to the folder. */
function siblingOf(url: URL, name: string): URL {
  const sibling = new URL(url);
  sibling.pathname = url.pathname.replace(/[^/]*$/, encodeURIComponent(name));
  return sibling;
}

/** Undefined if the file does not exist or access is denied. */
async function getSmall(
  mirror: Mirror,
  url: URL,
  { signal, most }: { readonly signal: AbortSignal; readonly most: number },
): Promise<NamedFile | undefined> {
  try {
    const answer = await mirror.get(url, signal);
    const meaning = parseRangeResponse(toRangeAnswer(answer), { bytes: 0 }, new Date());
    if (meaning.kind === 'whole')
      return { name: basename(fileNameOf(url)), bytes: await wholeBody(answer, most) };
    answer.body.destroy();
    if (meaning.kind !== 'later') return undefined;
    const { why, afterMs } = meaning;
    throw new BundleError(joinClauses(`${formatUrl(url)} cannot be read`, why), {
      retryable: true,
      ...(afterMs !== undefined && { againInMs: afterMs }),
    });
  } catch (error) {
    signal.throwIfAborted();
    throw networkError(error, url);
  }
}

async function wholeBody({ body }: StreamedResponse, most: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    // What is cut off here fails verification.
    if (bytes > most) break;
  }
  return Buffer.concat(chunks).subarray(0, most);
}
