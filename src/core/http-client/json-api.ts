/** HTTP client for JSON APIs such as those of Prometheus, Alertmanager and Kubernetes. */
import type { z } from 'zod';
import { inOneLine } from './body.ts';
import { type HttpResponse, type HttpSettings, openHttpClient } from './client.ts';
import { HttpError, noResponse, statusError } from './error.ts';

export interface JsonApiSettings extends HttpSettings {
  /** `https://prometheus.example.org`, with its base path, if any. */
  readonly url: string;
  /** Timeout for a whole call. Default 20 s. */
  readonly timeoutMs?: number;
  /** A GET follows redirects within the same origin. */
  readonly followsRedirects?: boolean;
}

interface ApiRequest<T> {
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  /** A name may occur several times. */
  readonly query?: readonly (readonly [string, string])[];
  readonly body?: object;
  /** Default: `application/json`. */
  readonly contentType?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly answer: z.ZodType<T>;
  readonly signal?: AbortSignal;
}

export type CallApi = <T>(request: ApiRequest<T>) => Promise<T>;

const TIMEOUT_MS = 20_000;
const MOST_REDIRECTS = 3;

/** `name`, such as `Prometheus`, begins every error message. Each call throws `HttpError`. */
export function openJsonApi(name: string, settings: JsonApiSettings): CallApi {
  const { url, timeoutMs = TIMEOUT_MS } = settings;
  const { send } = openHttpClient(settings);
  const base = url.replace(/\/+$/, '');
  const { host } = new URL(base);

  return async function ask({ method, path, query = [], body, contentType, headers, answer, signal }) {
    const target = new URL(`${base}${path}`);
    for (const [key, value] of query) target.searchParams.append(key, value);
    const content = body && { 'content-type': contentType ?? 'application/json' };
    const called = `${method} ${path} to ${name} at ${host}`;
    const sendTo = (to: URL) =>
      send({
        method,
        url: to,
        headers: { accept: 'application/json', ...content, ...headers },
        ...(body && { body: JSON.stringify(body) }),
        connectMs: timeoutMs,
        answerMs: timeoutMs,
        signal,
      }).catch((error: unknown) => {
        signal?.throwIfAborted();
        throw noResponse(called, error);
      });
    let [at, response] = [target, await sendTo(target)];
    for (let left = settings.followsRedirects && method === 'GET' ? MOST_REDIRECTS : 0; left > 0; left -= 1) {
      const next = redirectOf(response, at);
      if (next === undefined) break;
      [at, response] = [next, await sendTo(next)];
    }
    return parseResponse(called, response, answer);
  };
}

/** Undefined for a redirect to another origin, which must not receive the credentials. */
function redirectOf({ status, headers: { location } }: HttpResponse, from: URL): URL | undefined {
  const to =
    status >= 300 && status <= 399 && typeof location === 'string' ? URL.parse(location, from.href) : null;
  return to?.origin === from.origin ? to : undefined;
}

function parseResponse<T>(called: string, { status, text }: HttpResponse, answer: z.ZodType<T>): T {
  if (status < 200 || status > 299) throw statusError(called, status, inOneLine(messageIn(text), 1000));
  const read = answer.safeParse(parsed(text));
  if (read.success) return read.data;
  const [fault] = read.error.issues;
  const where = `${fault?.path.join('.')}: ${fault?.message}`;
  throw new HttpError(`${called} returned an unexpected response (${where})`, {
    retryable: false,
    status,
  });
}

/** The `message` field that some APIs return with errors, or else the whole text. */
function messageIn(text: string): string {
  const answer = parsed(text);
  const hasMessage = typeof answer === 'object' && answer !== null && 'message' in answer;
  return hasMessage && typeof answer.message === 'string' ? answer.message : text;
}

function parsed(text: string): unknown {
  try {
    return text === '' ? undefined : JSON.parse(text);
  } catch {
    return text;
  }
}
