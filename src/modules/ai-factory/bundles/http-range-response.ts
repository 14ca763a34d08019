/** Interprets the response to an HTTP range request that resumes a download. */
import { parseRetryAfter } from '../../../core/http-client/retry-after.ts';

export interface RangeAnswer {
  readonly status: number;
  readonly contentRange?: string | undefined;
  readonly contentLength?: string | undefined;
  readonly contentType?: string | undefined;
  readonly etag?: string | undefined;
  readonly retryAfter?: string | undefined;
}

/** The bytes that were already downloaded, and their ETag. */
export interface DownloadedPart {
  readonly bytes: number;
  /** A strong ETag; undefined if there is none, or nothing was downloaded. */
  readonly etag?: string | undefined;
}

export type Meaning =
  /** The body continues the existing bytes. */
  | { readonly kind: 'append'; readonly total?: number; readonly etag?: string }
  /** The body is the whole file; the existing bytes are useless. */
  | { readonly kind: 'whole'; readonly total?: number; readonly etag?: string }
  /** The file is already complete. */
  | { readonly kind: 'complete' }
  /** The existing bytes do not belong to this file: request all of it again. */
  | { readonly kind: 'restart'; readonly why: string }
  | { readonly kind: 'absent' }
  | { readonly kind: 'later'; readonly afterMs?: number; readonly why: string }
  | { readonly kind: 'never'; readonly why: string };

/** Temporary client errors (RFC 9110): timeouts and rate limits. */
const PASSING = new Set([408, 421, 425, 429]);

/** Returns only strong ETags (RFC 9110, section 8.8.1), because parts may not be combined by weak ones. */
export function strongEtag(etag: string | undefined): string | undefined {
  return etag !== undefined && /^"[\x21\x23-\x7e\x80-\xff]{1,200}"$/.test(etag) ? etag : undefined;
}

/** For a request with `Range` and `If-Range` if `part` has bytes and an ETag, otherwise for one without. */
export function parseRangeResponse(answer: RangeAnswer, part: DownloadedPart, now: Date): Meaning {
  const { status } = answer;
  const etag = strongEtag(answer.etag);
  // Bundles are never HTML, but many servers answer 200 with a page that says "not found".
  if (status === 200 && /^\s*text\/html\b/i.test(answer.contentType ?? '')) return { kind: 'absent' };
  if (status === 200) return { kind: 'whole', ...lengthOf(answer), ...(etag && { etag }) };
  if (status === 206) return readPart(answer, part);
  if (status === 416) {
    const total = /^bytes \*\/(\d{1,15})$/.exec(answer.contentRange ?? '')?.[1];
    if (part.bytes > 0 && Number(total) === part.bytes) return { kind: 'complete' };
    const why =
      Number(total) < part.bytes
        ? 'the file on the server is now smaller than the part that was already downloaded'
        : 'the server refused the requested byte range (HTTP 416)';
    return { kind: 'restart', why };
  }
  if (status === 404 || status === 410) return { kind: 'absent' };
  if (status >= 500 || PASSING.has(status)) {
    const afterMs = parseRetryAfter(answer.retryAfter, now);
    return {
      kind: 'later',
      why: `the server returned HTTP ${status}`,
      ...(afterMs !== undefined && { afterMs }),
    };
  }
  if (status === 401 || status === 403)
    return { kind: 'never', why: `the server denied access (HTTP ${status}); the link may have expired` };
  return { kind: 'never', why: `the server returned HTTP ${status}` };
}

function readPart(answer: RangeAnswer, part: DownloadedPart): Meaning {
  const etag = strongEtag(answer.etag);
  const [, from, to, all] =
    /^bytes (\d{1,15})-(\d{1,15})\/(\d{1,15}|\*)$/.exec(answer.contentRange ?? '') ?? [];
  const total = all === undefined || all === '*' ? undefined : Number(all);
  if (from === undefined || Number(from) !== part.bytes || Number(to) < Number(from))
    return { kind: 'restart', why: 'the server sent a different byte range than requested' };
  if (total !== undefined && Number(to) + 1 !== total)
    return { kind: 'restart', why: 'the server sent a byte range that stops before the end of the file' };
  if (part.etag !== undefined && etag !== undefined && etag !== part.etag)
    return { kind: 'restart', why: 'the file has changed on the server' };
  return { kind: 'append', ...(total !== undefined && { total }), ...(etag && { etag }) };
}

function lengthOf({ contentLength = '' }: RangeAnswer): { total?: number } {
  return /^\d{1,15}$/.test(contentLength) ? { total: Number(contentLength) } : {};
}
