/** A web server on the loopback interface that records its requests, and stops when the test ends. */
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

export async function startWebServer({ tls, body = '' }: { tls?: https.ServerOptions; body?: string } = {}) {
  const requests: http.IncomingMessage[] = [];
  const respond: http.RequestListener = (request, response) => {
    requests.push(request);
    request.resume().once('end', () => response.end(body));
  };
  const server: http.Server = tls ? https.createServer(tls, respond) : http.createServer(respond);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { server, requests, port, url: `${tls ? 'https' : 'http'}://127.0.0.1:${port}` };
}
