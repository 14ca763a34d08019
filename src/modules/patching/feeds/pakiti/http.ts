/** HTTP client for the API of a Pakiti server. */

import { codeOf, isRetryable, messageOf } from '../../../../common/errors.ts';
import { inOneLine, readBody, readExcerpt } from '../../../../core/http-client/body.ts';
import {
  type HttpSettings,
  openHttpClient,
  type StreamedResponse,
} from '../../../../core/http-client/client.ts';
import { HttpError, noResponse, statusError } from '../../../../core/http-client/error.ts';

export interface PakitiServer extends HttpSettings {
  /** The URL above `api/hosts.php`: `https://pakiti.example.org/pakiti`. */
  readonly url: string;
}

const MAX_EXPORT = 64 * 1024 * 1024;
/** Responses that are web pages instead of data. A retry does not help. */
const WEB_PAGE = new Set(['text/html', 'application/xhtml+xml']);

/** `called` names the request, and begins error messages. */
type ReadResponse<T> = (answer: StreamedResponse, called: string) => Promise<T>;

/** The API during one poll. */
export interface PakitiApi {
  /** Parses the response with `read`, whose errors mean that the response is invalid. @throws HttpError */
  read<T>(script: string, query: object, read: ReadResponse<T>): Promise<T>;
  /** Like `read`, for a text that fits into memory. */
  readText<T>(script: string, query: object, read: (text: string) => T | Promise<T>): Promise<T>;
  close(): void;
}

export function openPakitiApi({ url, ...settings }: PakitiServer, signal: AbortSignal): PakitiApi {
  const source = openHttpClient(settings);
  const base = url.replace(/\/+$/, '');
  const { host } = new URL(base);

  async function read<T>(script: string, query: object, read: ReadResponse<T>): Promise<T> {
    const target = new URL(`${base}/api/${script}`);
    for (const [key, value] of Object.entries(query)) target.searchParams.set(key, String(value));
    const called = `GET api/${script} to Pakiti at ${host}`;
    let answer: StreamedResponse;
    try {
      answer = await source.get(target, signal);
    } catch (error) {
      signal.throwIfAborted();
      throw noAnswer(called, error, target.protocol === 'https:' && settings.certificate === undefined);
    }
    try {
      await assertData(called, answer, target);
      return await read(answer, called);
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof HttpError) throw error;
      const isBrokenOff = isRetryable(error);
      const why = isBrokenOff ? 'was interrupted' : 'is not valid';
      const { status } = answer;
      throw new HttpError(`the response to ${called} ${why}: ${inOneLine(messageOf(error))}`, {
        retryable: isBrokenOff,
        status,
        cause: error,
      });
    } finally {
      answer.body.destroy();
    }
  }

  return {
    read,
    readText: (script, query, parse) =>
      read(script, query, async (answer, called) => {
        const text = await readBody(answer, MAX_EXPORT);
        if (text === '') throw emptyResponse(called, answer);
        return parse(text);
      }),
    close: () => source.close(),
  };
}

/** Throws for responses that are not data. Without its database, Pakiti returns 200 and an empty web page. */
async function assertData(called: string, answer: StreamedResponse, target: URL): Promise<void> {
  const { status, headers } = answer;
  const location =
    status >= 300 && status < 400 && headers.location ? URL.parse(headers.location, target.href) : null;
  if (location !== null) {
    // The query of a login page may hold a token.
    const where = inOneLine(`${location.origin}${location.pathname}`);
    const advice =
      'Nightshift does not follow redirects. Configure the final URL or, if this is a login page, the credentials';
    throw new HttpError(`${called} returned ${status}, a redirect to ${where}. ${advice}`, {
      retryable: false,
      status,
    });
  }
  if (status !== 200) throw statusError(called, status, await readExcerpt(answer));
  const [type = ''] = (headers['content-type'] ?? '').split(';');
  if (!WEB_PAGE.has(type.trim().toLowerCase())) return;
  const words = await readExcerpt(answer);
  if (words === '') throw emptyResponse(called, answer);
  throw new HttpError(`${called} returned a web page instead of data: "${words}"`, {
    retryable: false,
    status,
  });
}

export function emptyResponse(called: string, { status }: StreamedResponse): HttpError {
  const why = 'returned an empty response, which usually means that the Pakiti database is down';
  return new HttpError(`${called} ${why}`, { retryable: true, status });
}

/** Apache closes the connection if it requires a client certificate and gets none. */
function noAnswer(called: string, error: unknown, isAnonymous: boolean): HttpError {
  const failure = noResponse(called, error);
  if (isAnonymous && /^(ECONNRESET|EPIPE)$|ALERT/.test(codeOf(error)))
    failure.message += '. If the server requires a client certificate, set `cert` and `key`';
  return failure;
}

/** For optional data: returns `otherwise` and the fault after a `HttpError`. Other errors are thrown. */
export async function tryOptional<T>(
  api: () => Promise<T>,
  otherwise: T,
): Promise<{ got: T; faults: string[] }> {
  try {
    return { got: await api(), faults: [] };
  } catch (error) {
    if (!(error instanceof HttpError)) throw error;
    return { got: otherwise, faults: [messageOf(error)] };
  }
}
