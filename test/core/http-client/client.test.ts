/** Connections of the HTTP client that the server closes just as the next request arrives. */
import { expect, it, onTestFinished } from 'vitest';
import { openHttpClient } from '../../../src/core/http-client/client.ts';
import { startWebServer } from '../../support/web-server.ts';

async function openWithIdleConnection() {
  const web = await startWebServer({ body: 'fine' });
  const client = openHttpClient();
  onTestFinished(() => client.close());
  const send = (method: 'GET' | 'PUT') =>
    client.send({ method, url: new URL(web.url), headers: {}, answerMs: 240_000 });
  await send('GET');
  // Node itself drops a connection that was closed before the request.
  const closeAtNextRequest = () =>
    web.server.prependOnceListener('request', ({ socket }) => socket.destroy());
  return { ...web, send, closeAtNextRequest };
}

it('retries a GET request if the server has closed the idle connection', async () => {
  const { closeAtNextRequest, requests, send } = await openWithIdleConnection();

  closeAtNextRequest();

  expect(await send('GET')).toMatchObject({ status: 200, text: 'fine' });
  expect(requests).toHaveLength(3);
});

it("does not retry a modifying HTTP request after the connection closes, because the request's outcome is unknown", async () => {
  const { closeAtNextRequest, requests, send } = await openWithIdleConnection();

  closeAtNextRequest();

  await expect(send('PUT')).rejects.toMatchObject({ sent: true });
  expect(requests).toHaveLength(2);
});

it('stops retrying an HTTP request if the server keeps closing new connections', async () => {
  const { closeAtNextRequest, server, send } = await openWithIdleConnection();

  server.on('connection', (socket) => socket.destroy());
  closeAtNextRequest();

  await expect(send('GET')).rejects.toMatchObject({ retryable: true });
});
