/** Webhook and heartbeat requests to a local server: signatures, retries and unknown outcomes. */
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  callWebhook,
  ping,
  type WebhookMessage,
  type WebhookRequest,
} from '../../../src/core/channels/webhook.ts';
import { HttpError } from '../../../src/core/http-client/error.ts';
import { makeCertificate } from '../../support/smtp.ts';

const POST: WebhookMessage = {
  id: 'run~1.failing.1@nightshift.test',
  subject: '[nightshift] try fails – since today',
  text: 'why\n',
  run: 'run~1',
  at: '2026-11-24T22:41:00.000Z',
};

interface Seen {
  readonly method: string | undefined;
  readonly url: string | undefined;
  readonly headers: IncomingMessage['headers'];
  readonly body: string;
}

let server: Server;
let seen: Seen[];
let answer: (response: ServerResponse, request: IncomingMessage) => void;

beforeEach(async () => {
  seen = [];
  answer = (response) => response.writeHead(204).end();
  server = createServer((request, response) => void listen(request, response));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterEach(async () => {
  server.closeAllConnections();
  await new Promise((done) => server.close(done));
});

async function listen(request: IncomingMessage, response: ServerResponse): Promise<void> {
  let body = '';
  for await (const chunk of request.setEncoding('utf8')) body += chunk;
  seen.push({ method: request.method, url: request.url, headers: request.headers, body });
  answer(response, request);
}

function post(request: Omit<WebhookRequest, 'id' | 'body'>): Promise<void> {
  return callWebhook({ ...request, id: POST.id, body: POST });
}

function urlOf(path = '/hook/s3cret-token?key=s3cret', at = server): string {
  return `http://127.0.0.1:${(at.address() as AddressInfo).port}${path}`;
}

/** The error of the call, after checking that it does not contain the token. */
async function refusal(calling: Promise<void>): Promise<HttpError> {
  const error = (await calling.catch((error: unknown) => error)) as HttpError;
  expect(error).toBeInstanceOf(HttpError);
  expect(`${error.message} ${String(error.cause)}`).not.toContain('s3cret');
  return error;
}

describe('the webhook', () => {
  it('posts JSON to the webhook with an idempotency key, and signs it if a secret is configured', async () => {
    await post({ url: urlOf(), secret: 'shared' });
    await post({ url: urlOf() });

    const [signed, plain] = seen;
    expect(signed).toMatchObject({ method: 'POST', url: '/hook/s3cret-token?key=s3cret' });
    expect(JSON.parse(signed?.body ?? '')).toEqual(POST);
    expect(signed?.headers).toMatchObject({
      'content-type': 'application/json',
      'idempotency-key': POST.id,
      'x-nightshift-signature': `sha256=${createHmac('sha256', 'shared')
        .update(signed?.body ?? '')
        .digest('hex')}`,
    });
    expect(plain?.headers['x-nightshift-signature']).toBeUndefined();
    expect(plain?.body).toBe(signed?.body);
  });

  it.each([
    [400, false],
    [401, false],
    [404, false],
    [410, false],
    [302, false],
    [408, true],
    [425, true],
    [429, true],
    [500, true],
    [503, true],
  ])(
    'a webhook responds with status %i, and the client decides whether to retry: %s',
    async (status, retryable) => {
      answer = (response) => response.writeHead(status, { location: urlOf('/elsewhere') }).end('no');

      const error = await refusal(post({ url: urlOf() }));

      expect(error).toMatchObject({ retryable, outcome: 'not sent' });
      expect(error.message).toContain(`returned ${status}`);
      expect(seen).toHaveLength(1);
    },
  );

  it('reports an unknown outcome if the webhook closes the connection without a response', async () => {
    answer = (response) => response.destroy();

    expect(await refusal(post({ url: urlOf() }))).toMatchObject({
      retryable: true,
      outcome: 'unknown',
    });
  });

  it('reports an unknown outcome if the webhook times out', async () => {
    answer = () => {};
    let error: unknown;

    // On a busy machine, a short timeout may end before the request is sent.
    for (let timeoutMs = 50; !seen.some(({ url }) => url === `/${timeoutMs / 2}`); timeoutMs *= 2)
      error = await refusal(post({ url: urlOf(`/${timeoutMs}`), timeoutMs }));

    expect(error).toMatchObject({ retryable: true, outcome: 'unknown' });
  });

  it('reports an unknown outcome if the client is closed during the request', async () => {
    const asked = Promise.withResolvers<void>();
    answer = () => asked.resolve();
    const closed = new AbortController();

    const sending = post({ url: urlOf(), signal: closed.signal });
    await asked.promise;
    closed.abort();
    expect(await refusal(sending)).toMatchObject({ retryable: true, outcome: 'unknown' });
  });

  it('reports a message as not sent if the webhook refuses the connection', async () => {
    const gone = createServer();
    gone.listen(0, '127.0.0.1');
    await once(gone, 'listening');
    const url = urlOf('/hook/s3cret', gone);
    await new Promise((done) => gone.close(done));

    expect(await refusal(post({ url }))).toMatchObject({
      retryable: true,
      outcome: 'not sent',
    });
  });

  it('sends no request to a webhook with an untrusted certificate', async () => {
    const { key, cert } = makeCertificate();
    const secure = createSecureServer({ key, cert }, (request, response) => void listen(request, response));
    secure.listen(0, '127.0.0.1');
    await once(secure, 'listening');

    const error = await refusal(post({ url: urlOf('/s3cret', secure).replace('http:', 'https:') }));

    expect(error).toMatchObject({ retryable: true, outcome: 'not sent' });
    expect(seen).toEqual([]);
    await new Promise((done) => secure.close(done));
  });
});

describe('the heartbeat', () => {
  it('sends the heartbeat as a GET request and expects a 2xx status', async () => {
    await ping(urlOf());
    expect(seen).toMatchObject([{ method: 'GET', url: '/hook/s3cret-token?key=s3cret', body: '' }]);

    answer = (response) => response.writeHead(404).end();
    expect((await refusal(ping(urlOf()))).message).toContain('returned 404');
  });
});
