/** HTTP client for the JSON APIs of Prometheus, Alertmanager and Kubernetes. */
import type { z } from 'zod';
import { isRetryable, messageOf } from '../common/errors.ts';
import { type HttpRequest, openHttpClient } from './openstack/http-client.ts';

export interface MonitoringSettings {
  /** `https://prometheus.example.org`, with its base path, if any. */
  readonly url: string;
  readonly token?: string;
  readonly login?: { readonly user: string; readonly password: string };
  /** CA certificates (PEM) to trust in addition to the public ones. */
  readonly ca?: string;
  /** Timeout for a whole call. Default 20 s. */
  readonly timeoutMs?: number;
}

/** A failed call. Its message contains no credentials. */
export class MonitoringError extends Error {
  override readonly name = 'MonitoringError';
  readonly retryable: boolean;
  /** HTTP status; undefined if there was no response. */
  readonly status: number | undefined;

  constructor(message: string, how: { retryable: boolean; status?: number; cause?: unknown }) {
    super(message, { cause: how.cause });
    this.retryable = how.retryable;
    this.status = how.status;
  }
}

interface ApiRequest<T> {
  readonly method: HttpRequest['method'];
  readonly path: string;
  /** A name may occur several times. */
  readonly query?: readonly (readonly [string, string])[];
  readonly body?: object;
  /** Default: `application/json`. */
  readonly contentType?: string;
  readonly answer: z.ZodType<T>;
  readonly signal?: AbortSignal;
}

export type CallApi = <T>(request: ApiRequest<T>) => Promise<T>;

const TIMEOUT_MS = 20_000;
/** Timeouts and rate limits, which are retryable. */
const TEMPORARY = new Set([408, 425, 429]);

/** `name`, such as `Prometheus`, begins every error message. Each call throws `MonitoringError`. */
export function openMonitoring(name: string, settings: MonitoringSettings): CallApi {
  const { url, ca, timeoutMs = TIMEOUT_MS } = settings;
  const exchange = openHttpClient(ca);
  const base = url.replace(/\/+$/, '');
  const { host } = new URL(base);

  return async function ask({ method, path, query = [], body, contentType, answer, signal }) {
    const target = new URL(`${base}${path}`);
    for (const [key, value] of query) target.searchParams.append(key, value);
    const content = body && { 'content-type': contentType ?? 'application/json' };
    const called = `${name} at ${host}: ${method} ${path}`;
    let got: { readonly status: number; readonly text: string };
    try {
      got = await exchange({
        method,
        url: target,
        headers: {
          accept: 'application/json',
          'user-agent': 'nightshift',
          ...authorization(settings),
          ...content,
        },
        ...(body && { body: JSON.stringify(body) }),
        connectMs: timeoutMs,
        answerMs: timeoutMs,
        ...(signal && { signal }),
      });
    } catch (error) {
      signal?.throwIfAborted();
      const why = `${called} got no response: ${messageOf(error)}`;
      throw new MonitoringError(why, { retryable: isRetryable(error), cause: error });
    }
    return parseResponse(called, got, answer);
  };
}

function authorization({ token, login }: MonitoringSettings): Record<string, string> {
  if (token !== undefined) return { authorization: `Bearer ${token}` };
  if (login === undefined) return {};
  const basic = Buffer.from(`${login.user}:${login.password}`).toString('base64');
  return { authorization: `Basic ${basic}` };
}

function parseResponse<T>(
  called: string,
  { status, text }: { readonly status: number; readonly text: string },
  answer: z.ZodType<T>,
): T {
  if (status < 200 || status > 299) {
    const retryable = status >= 500 || TEMPORARY.has(status);
    const details = messageIn(text).replaceAll(/\s+/g, ' ').trim().slice(0, 1000) || 'no details given';
    throw new MonitoringError(`${called} returned ${status}: ${details}`, { retryable, status });
  }
  const read = answer.safeParse(parsed(text));
  if (read.success) return read.data;
  const [fault] = read.error.issues;
  const where = `${fault?.path.join('.')}: ${fault?.message}`;
  throw new MonitoringError(`${called} returned an unexpected response: ${where}`, {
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
