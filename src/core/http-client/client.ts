/**
 * The HTTP client behind all outgoing requests. It verifies certificates, uses the proxy of the environment, and never
 * follows a redirect or repeats a request.
 *
 * Built on node:http. fetch takes no CA per server, and does not say whether a failed request was sent. undici takes
 * about 120 ms of CPU time to load, against 8 ms for node:https, and every command that asks a server would pay that.
 */

import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type { LookupFunction } from 'node:net';
import { text } from 'node:stream/consumers';
import { codeOf, isRetryable, messageOf } from '../../common/errors.ts';
import { assertMayAct } from '../../common/step-guard.ts';
import { startTimer } from '../engine/timer.ts';
import { HttpError, isRetryableStatus } from './error.ts';
import { PINNED_AGENT, verifyFingerprint } from './pinning.ts';
import { proxyFor } from './proxy.ts';
import { secureContextOf, type TlsSettings } from './tls.ts';

type Headers = Readonly<Record<string, string>>;

export interface HttpSettings extends TlsSettings {
  readonly token?: string;
  readonly login?: { readonly user: string; readonly password: string };
  /** Timeout of `get` without any data. Default 5 min, because servers may prepare a long list before they respond. */
  readonly silentMs?: number;
  /** Timeout of `get` for the whole response. Default 30 min. */
  readonly wholeMs?: number;
  /** Resolves host names for direct connections. Default: the system's resolver. */
  readonly lookup?: LookupFunction;
  /** Host names that are never reached through a proxy. */
  readonly directHosts?: readonly string[];
}

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Headers;
  readonly body?: string;
  /** Timeout for the whole request, up to the last byte of the response. */
  readonly answerMs: number;
  /** Timeout for the connection, including the proxy and TLS. Default 10 s. */
  readonly connectMs?: number;
  /** Timeout without any data. */
  readonly silentMs?: number;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly text: string;
  /** The parsed text, if it is already available. */
  readonly body?: unknown;
}

export interface StreamedResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  /** Fails with the network error or ETIMEDOUT. Must be destroyed if it is not read. */
  readonly body: http.IncomingMessage;
}

/** Sends a request and returns the whole response. */
export type SendHttpRequest = (request: HttpRequest) => Promise<HttpResponse>;

/** Calls resolve with any status. Without a response they throw `HttpError`, or the reason of their signal. */
export interface HttpClient {
  readonly send: SendHttpRequest;
  stream(request: HttpRequest): Promise<StreamedResponse>;
  /** A download of any length. */
  get(url: URL, signal: AbortSignal, headers?: Headers): Promise<StreamedResponse>;
  /** Closes all connections. Idle ones do not keep the process alive. */
  close(): void;
}

const CONNECT_MS = 10_000;
const SILENT_MS = 5 * 60_000;
const WHOLE_MS = 30 * 60_000;

/** Opens no connection before the first call. */
export function openHttpClient(settings: HttpSettings = {}): HttpClient {
  const { silentMs = SILENT_MS, wholeMs = WHOLE_MS, directHosts = [], lookup, fingerprints } = settings;
  const agents = new Map<string, http.Agent>();

  function agentFor({ method, url }: HttpRequest, proxy: URL | undefined): http.Agent {
    // A server may close a reused connection just as a request is sent, which leaves the outcome of a POST unknown.
    const keepAlive = method !== 'POST';
    const key = `${url.protocol} ${keepAlive} ${proxy?.href}`;
    const route = proxy ? { proxyEnv: { http_proxy: proxy.href, https_proxy: proxy.href } } : { lookup };
    return agents.getOrInsertComputed(key, () =>
      url.protocol === 'https:'
        ? new https.Agent({
            keepAlive,
            ...route,
            secureContext: secureContextOf(settings),
            ...(fingerprints && PINNED_AGENT),
          })
        : new http.Agent({ keepAlive, ...route }),
    );
  }

  async function stream(request: HttpRequest): Promise<StreamedResponse> {
    const { method, url, body, signal } = request;
    signal?.throwIfAborted();
    const proxy = directHosts.includes(url.hostname) ? undefined : proxyFor(url, process.env);
    const agent = agentFor(request, proxy);
    const headers = {
      accept: '*/*',
      'user-agent': 'nightshift',
      ...authorization(settings),
      ...request.headers,
      ...(body !== undefined && { 'content-length': Buffer.byteLength(body) }),
    };
    if (method !== 'GET') assertMayAct();
    // Only this timeout closes the socket of a tunnel that the proxy never confirms.
    const timeout = Math.min(request.connectMs ?? CONNECT_MS, request.answerMs);
    const transport = url.protocol === 'https:' ? https : http;
    const outgoing = transport.request(url, { method, headers, agent, timeout });
    try {
      return await exchange(outgoing, request, proxy, url.protocol === 'https:' ? fingerprints : undefined);
    } catch (error) {
      if (method === 'GET' && wasClosedWhileIdle(outgoing, error)) return stream(request);
      throw error;
    }
  }

  return {
    stream,
    async send(request) {
      const { status, headers, body } = await stream(request);
      return { status, headers, text: await text(body) };
    },
    get: (url, signal, headers = {}) =>
      stream({ method: 'GET', url, headers, signal, silentMs, connectMs: silentMs, answerMs: wholeMs }),
    close() {
      for (const agent of agents.values()) agent.destroy();
    },
  };
}

/** A server may close an idle connection just as it is used again. */
function wasClosedWhileIdle({ reusedSocket }: http.ClientRequest, error: unknown): boolean {
  const code = error instanceof HttpError ? codeOf(error.cause) : undefined;
  return reusedSocket && (code === 'ECONNRESET' || code === 'EPIPE');
}

/** Sends the request, and enforces its timeouts and its signal until the end of the response. */
async function exchange(
  outgoing: http.ClientRequest,
  { body, signal, answerMs, silentMs, connectMs = CONNECT_MS }: HttpRequest,
  proxy: URL | undefined,
  fingerprints: readonly string[] | undefined,
): Promise<StreamedResponse> {
  let response: http.IncomingMessage | undefined;
  let sent = false;
  // A request that still waits for its tunnel reports no error when it is destroyed.
  const failed = Promise.withResolvers<never>();
  function fail(reason: Error): void {
    failed.reject(reason);
    response?.destroy(reason);
    outgoing.destroy(reason);
  }
  const abort = () => fail(signal?.reason as Error);
  const timeOut = (why: string) => fail(Object.assign(new Error(why), { code: 'ETIMEDOUT' }));
  const limit = (what: string, ms: number) =>
    startTimer(ms, () => timeOut(`${what} took longer than ${ms / 1000} s`));
  const stopConnectTimer = limit('connecting', connectMs);
  const stopAnswerTimer = limit('the request', answerMs);
  function onConnected(): void {
    sent = true;
    stopConnectTimer();
    if (silentMs)
      outgoing.setTimeout(silentMs, () => timeOut(`no data was received for ${silentMs / 1000} s`));
  }
  function cleanUp(): void {
    stopConnectTimer();
    stopAnswerTimer();
    signal?.removeEventListener('abort', abort);
  }

  signal?.addEventListener('abort', abort);
  outgoing.on('error', failed.reject).once('close', cleanUp);
  outgoing.once('socket', (socket) => {
    if (socket.connecting) socket.once('encrypted' in socket ? 'secureConnect' : 'connect', onConnected);
    else onConnected();
  });
  try {
    if (fingerprints) await Promise.race([failed.promise, verifyFingerprint(outgoing, fingerprints)]);
    const responded = once(outgoing.end(body), 'response');
    [response] = (await Promise.race([failed.promise, responded])) as [http.IncomingMessage];
    return { status: response.statusCode ?? 0, headers: response.headers, body: response };
  } catch (error) {
    const wasSent = sent && outgoing.writableEnded;
    outgoing.destroy();
    cleanUp();
    signal?.throwIfAborted();
    throw connectionError(error, wasSent, proxy);
  }
}

function connectionError(cause: unknown, sent: boolean, proxy: URL | undefined): HttpError {
  if (codeOf(cause) === 'ERR_PROXY_TUNNEL') {
    // The cause is left out: its message has the proxy's URL, which may contain a password.
    const { statusCode } = cause as { statusCode?: number };
    const why = statusCode ? `refused the tunnel with status ${statusCode}` : 'did not open a tunnel';
    const retryable = !statusCode || isRetryableStatus(statusCode);
    return new HttpError(`the proxy ${proxy?.host} ${why}; check https_proxy and no_proxy`, {
      retryable,
      sent: false,
    });
  }
  // Node recommends a flag for trusting the system's authorities, which are already trusted.
  if (cause instanceof Error) cause.message = cause.message.replace(/; if the root CA .*/, '');
  const why = `${messageOf(cause) || codeOf(cause)}${proxy ? ` (through the proxy ${proxy.host})` : ''}`;
  return new HttpError(why, { retryable: isRetryable(cause), sent, cause });
}

function authorization({ token, login }: HttpSettings): Headers {
  if (token !== undefined) return { authorization: `Bearer ${token}` };
  if (login === undefined) return {};
  return { authorization: `Basic ${Buffer.from(`${login.user}:${login.password}`).toString('base64')}` };
}
