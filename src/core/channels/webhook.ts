/** Client for the webhooks that notify operators, and for heartbeat URLs of a monitoring service. */
import { createHmac } from 'node:crypto';
import { unguarded } from '../../common/step-guard.ts';
import { type HttpRequest, openHttpClient } from '../http-client/client.ts';
import { noResponse, statusError } from '../http-client/error.ts';
import type { TlsSettings } from '../http-client/tls.ts';

export interface WebhookRequest extends TlsSettings {
  /** `https://…`, or `http://…` on this machine. Never in errors or logs, because it may hold a token. */
  readonly url: string;
  readonly method?: 'PUT';
  /** Sent as `Idempotency-Key`. */
  readonly id: string;
  /** A string is sent unchanged, anything else as JSON. */
  readonly body: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** The setting for the server's CA, for errors. */
  readonly caKey?: string;
  readonly signal?: AbortSignal;
  /** Signs the body: `X-Nightshift-Signature: sha256=<HMAC-SHA256 in hex>`. */
  readonly secret?: string | undefined;
  /** Timeout for the whole call. Default 20 s. */
  readonly timeoutMs?: number;
}

/** A notification. Its JSON is the default body of a request. */
export interface WebhookMessage {
  /** The same for every try. Also sent in the header `Idempotency-Key`. */
  readonly id: string;
  readonly subject: string;
  readonly text: string;
  /** The run that it is about. */
  readonly run?: string;
  /** The page of that run. */
  readonly url?: string;
  /** When it was written, ISO 8601. */
  readonly at: string;
  /** These three are set only for the failure or the recovery of one host, which have the same `key`. */
  readonly event?: string;
  readonly host?: string;
  readonly key?: string;
}

const TIMEOUT_MS = 20_000;
/** Short, because a late heartbeat is useless, and the shutdown of a daemon waits for it. */
const PING_TIMEOUT_MS = 5000;

/** Resolves after a 2xx. Throws `HttpError`, which is permanent only for responses that a retry does not change. */
export async function callWebhook(request: WebhookRequest): Promise<void> {
  const { id, secret, signal, method = 'POST', timeoutMs = TIMEOUT_MS } = request;
  const [body, type] =
    typeof request.body === 'string'
      ? [request.body, 'text/plain; charset=utf-8']
      : [JSON.stringify(request.body), 'application/json'];
  const headers = {
    'content-type': type,
    'idempotency-key': id,
    ...(secret && {
      'x-nightshift-signature': `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`,
    }),
    ...request.headers,
  };
  await call(request, { method, body, headers, answerMs: timeoutMs, ...(signal && { signal }) });
}

/** Sends a heartbeat. @throws HttpError */
export async function ping(url: string, ca?: string): Promise<void> {
  await call({ url, ca, caKey: 'heartbeat.ca' }, { method: 'GET', headers: {}, answerMs: PING_TIMEOUT_MS });
}

async function call(
  { url: target, ca, caKey = 'ca' }: Pick<WebhookRequest, 'url' | 'ca' | 'caKey'>,
  request: Omit<HttpRequest, 'url'>,
): Promise<void> {
  const url = new URL(target);
  const client = openHttpClient({ ca });
  // A notification belongs to the outbox, not to the step that wrote it.
  const { status } = await unguarded(() => client.stream({ ...request, url }))
    .catch((error: unknown) => {
      throw noResponse(`${request.method} to ${url.host}`, error, { retryable: true, caKey });
    })
    .finally(() => client.close());
  if (status < 200 || status > 299) throw statusError(url.host, status, '');
}
