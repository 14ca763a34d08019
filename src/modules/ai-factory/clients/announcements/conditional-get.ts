/** Conditional GET: fetches a URL only if it has changed since it was last read. */

import { isRetryable, messageOf } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { inOneLine, readExcerpt } from '../../../../core/http-client/body.ts';
import {
  type HttpSettings,
  openHttpClient,
  type StreamedResponse,
} from '../../../../core/http-client/client.ts';
import { statusError } from '../../../../core/http-client/error.ts';
import { SourceError } from './error.ts';

export interface WebSource extends HttpSettings {
  /** Errors name only its host, because the query may hold a key. */
  readonly url: string;
}

/** `ETag` and `Last-Modified` of the version that was read. */
export interface CacheValidators {
  readonly etag?: string;
  readonly modified?: string;
}

/**
 * Passes the response to `use`. Undefined if nothing has changed. Throws `SourceError`, which names the source and the
 * host, but nothing else of the URL.
 */
export async function getIfChanged<T>(
  name: string,
  place: WebSource,
  { known, signal }: { readonly known: CacheValidators; readonly signal: AbortSignal },
  use: (answer: StreamedResponse, version: CacheValidators) => Promise<T>,
): Promise<T | undefined> {
  signal.throwIfAborted();
  const url = new URL(place.url);
  const source = openHttpClient(place);
  try {
    const answer = await source.get(url, signal, {
      ...(known.etag !== undefined && { 'if-none-match': known.etag }),
      ...(known.modified !== undefined && { 'if-modified-since': known.modified }),
    });
    try {
      if (answer.status === 304) return undefined;
      if (answer.status !== 200) throw statusError('the server', answer.status, await readExcerpt(answer));
      const { etag, 'last-modified': modified } = answer.headers;
      return await use(answer, { ...(etag && { etag }), ...(modified && { modified }) });
    } finally {
      answer.body.destroy();
    }
  } catch (error) {
    signal.throwIfAborted();
    const why = inOneLine(messageOf(error), 500);
    throw new SourceError(joinClauses(`announcements.sources.${name} (${url.host}) cannot be read`, why), {
      retryable: isRetryable(error) || isIoError(error),
      cause: error,
    });
  } finally {
    source.close();
  }
}

/** An error of the file system, or damaged gzip data. */
function isIoError(error: unknown): boolean {
  return (
    error instanceof Error && 'code' in error && ('syscall' in error || String(error.code).startsWith('Z_'))
  );
}
