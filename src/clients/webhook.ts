/** Client for the webhook that notifies operators, and for heartbeat URLs of a monitoring service. */
import { createHmac } from 'node:crypto';
import { unguarded } from '../common/step-guard.ts';
import { type HttpRequest, openHttpClient } from './http/client.ts';
import { noResponse, statusError } from './http/error.ts';
import type { TlsSettings } from './tls.ts';

export interface WebhookSettings extends TlsSettings {
  /** `https://…`, or `http://…` on this machine. Never in errors or logs, because it may hold a token. */
  readonly url: string;
  /** Signs each body: `X-Nightshift-Signature: sha256=<HMAC-SHA256 in hex>`. */
  readonly secret?: string;
  /** Timeout for the whole call. Default 20 s. */
  readonly timeoutMs?: number;
}

/** A notification. Its JSON is the body of the request. */
export interface WebhookMessage {
  /** The same for every try. Also sent in the header `Idempotency-Key`. */
  readonly id: string;
  readonly subject: string;
  readonly text: string;
  /** The run that it is about. */
  readonly run?: string;
  /** When it was written, ISO 8601. */
  readonly at: string;
}

export interface Webhook {
  /** Resolves once the server has returned 2xx. A retry sends exactly the same bytes. */
  send(post: WebhookMessage): Promise<void>;
  /** Aborts running calls. */
  close(): void;
}

const TIMEOUT_MS = 20_000;
/** Short, because a late heartbeat is useless, and the shutdown of a daemon waits for it. */
const PING_TIMEOUT_MS = 5000;

/** `send` throws `HttpError`, which is permanent only for responses that a retry does not change. */
export function webhook({ url, secret, ca, timeoutMs = TIMEOUT_MS }: WebhookSettings): Webhook {
  const closing = new AbortController();
  return {
    async send(post) {
      const body = JSON.stringify(post);
      const signature =
        secret === undefined
          ? {}
          : { 'x-nightshift-signature': `sha256=${createHmac('sha256', secret).update(body).digest('hex')}` };
      await call(
        { url, ca, caKey: 'operators.webhookCa' },
        {
          method: 'POST',
          body,
          headers: { 'content-type': 'application/json', 'idempotency-key': post.id, ...signature },
          answerMs: timeoutMs,
          signal: closing.signal,
        },
      );
    },
    close: () => closing.abort(),
  };
}

/** Sends a heartbeat. @throws HttpError */
export async function ping(url: string, ca?: string): Promise<void> {
  await call({ url, ca, caKey: 'heartbeat.ca' }, { method: 'GET', headers: {}, answerMs: PING_TIMEOUT_MS });
}

async function call(
  { url: target, ca, caKey }: WebhookSettings & { readonly caKey: string },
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
