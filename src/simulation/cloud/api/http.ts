/** HTTP layer of the simulated services: routing, fault injection and request ids; also usable without a network. */

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { isMapping } from '../../../common/is-mapping.ts';
import type { ApiFault } from '../faults.ts';
import type { World } from '../world.ts';

export type SimulatedService = ApiFault['service'];

export interface ServiceRequest {
  readonly method: string;
  /** Path below the service, such as `/servers/detail`. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: JsonFields;
  /** Base URL of the service, for links. */
  readonly url: string;
}

/** A JSON object that is not validated. */
export type JsonFields = Readonly<Record<string, unknown>>;

export interface ServiceResponse {
  readonly status: number;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
}

export type ServiceHandler = (ask: ServiceRequest) => ServiceResponse | Promise<ServiceResponse>;

/** An error response, to be thrown by handlers. */
export class ErrorResponse extends Error {
  override readonly name = 'Refusal';
  readonly reply: ServiceResponse;

  constructor(reply: ServiceResponse) {
    super(JSON.stringify(reply.body));
    this.reply = reply;
  }
}

/** Method, path below the service, and handler, which receives the path's capture groups. */
export type Route = readonly [
  method: string,
  path: RegExp,
  answer: (ask: ServiceRequest, ...caught: string[]) => ServiceResponse | Promise<ServiceResponse>,
];

/** The response of the first matching route; undefined if none matches. */
export function dispatch(
  routes: readonly Route[],
  ask: ServiceRequest,
): ServiceResponse | Promise<ServiceResponse> | undefined {
  for (const [method, path, answer] of routes) {
    const caught = method === ask.method ? path.exec(ask.path) : null;
    if (caught !== null) return answer(ask, ...caught.slice(1));
  }
  return undefined;
}

/** An incoming request, over HTTP or in process. */
interface Request {
  readonly method: string;
  /** Full URL, such as `http://127.0.0.1:1234/compute/v2.1/servers`. */
  readonly url: URL;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
}

/** Handles a request: a response, no response at all, or a connection reset. */
export type RequestHandler = (request: Request) => Promise<ServiceResponse | 'silence' | 'reset'>;

/** Serves each service below its own name, and the event log at `/simulator/log`. */
export function createRequestHandler(
  world: World,
  services: Readonly<Record<SimulatedService, ServiceHandler>>,
  { before, after }: { before: () => void; after: () => void },
): RequestHandler {
  return async ({ method, url, headers, body }) => {
    const [, service, path = ''] =
      /^\/(identity|compute|placement|network|image|volume|instance-ha)(\/.*)?$/.exec(url.pathname) ?? [];
    const requestId = { 'x-openstack-request-id': `req-${randomUUID()}` };
    before();
    if (url.pathname === '/simulator/log') return logFrom(world, url.searchParams);
    try {
      const { apiMs, rowMs = 0 } = world.state.pace;
      if (apiMs > 0) await world.sleep(apiMs);
      const fault = nextFault(world, { service, method, path });
      if (fault === 'silence' || fault === 'reset') return fault;
      if (fault !== undefined) return withHeaders(broken(fault), requestId);
      if (!isService(service)) return { status: 404, headers: requestId };
      const { searchParams: query, origin } = url;
      const ask = { path, query, headers, method, url: `${origin}/${service}`, body: parse(body) };
      const reply = await services[service](ask);
      const listMs = rowMs === 0 ? 0 : Math.floor(rowMs * countRows(reply));
      if (listMs > 0) await world.sleep(listMs);
      return withHeaders(reply, { ...requestId, date: new Date(world.now).toUTCString() });
    } catch (error) {
      if (error instanceof ErrorResponse) return withHeaders(error.reply, requestId);
      throw error;
    } finally {
      after();
    }
  };
}

/** Events, oldest first; `after`: number of events to skip. Not part of any OpenStack API. */
function logFrom({ log }: World, query: URLSearchParams): ServiceResponse {
  const after = Number(query.get('after') ?? 0);
  return { status: 200, body: { happenings: log.slice(after), next: log.length } };
}

/** The length of the first list in a response; 0 if it has none. */
export function countRows({ body = {} }: { readonly body?: object | undefined }): number {
  return Object.values(body).find((value) => Array.isArray(value))?.length ?? 0;
}

function withHeaders(reply: ServiceResponse, headers: Readonly<Record<string, string>>): ServiceResponse {
  return { ...reply, headers: { ...headers, ...reply.headers } };
}

/** Listens on `port` of the loopback interface. */
export async function openHttp(
  handle: RequestHandler,
  port: number,
): Promise<{ readonly url: string; close(): Promise<void> }> {
  const server = http.createServer((request, response) => void serve(request, response));
  server.listen(port, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  async function serve(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const body = await text(request).catch(() => undefined);
    if (body === undefined) return; // the client has disconnected
    const { method = '', headers } = request;
    const reply = await handle({ method, url: new URL(request.url ?? '/', url), headers, body });
    if (reply === 'silence') return;
    if (reply === 'reset') return void request.socket.resetAndDestroy();
    send(response, reply);
  }

  return {
    url,
    async close() {
      server.close();
      server.closeAllConnections();
      await once(server, 'close');
    },
  };
}

function isService(name: string | undefined): name is SimulatedService {
  return ['identity', 'compute', 'placement', 'network', 'image', 'volume', 'instance-ha'].includes(
    name ?? '',
  );
}

function send(response: http.ServerResponse, { status, body, headers }: ServiceResponse): void {
  const content = body === undefined ? '' : JSON.stringify(body);
  response.writeHead(status, {
    ...(body !== undefined && { 'content-type': 'application/json' }),
    'content-length': Buffer.byteLength(content),
    ...headers,
  });
  response.end(content);
}

/** Anything but a JSON object counts as an empty one, which each handler rejects with its own message. */
function parse(body: string): JsonFields {
  if (body === '') return {};
  try {
    const parsed: unknown = JSON.parse(body);
    return isMapping(parsed) ? parsed : {};
  } catch {
    return {};
  }
}

function nextFault(
  world: World,
  { service, method, path }: { service: string | undefined; method: string; path: string },
): ApiFault['answer'] | undefined {
  const fault = world.state.faults.api.find(
    (each) =>
      each.service === service &&
      (each.method ?? method) === method &&
      path.startsWith(each.path ?? '') &&
      each.times !== 0,
  );
  if (fault?.times !== undefined) fault.times -= 1;
  return fault?.answer;
}

/** An error response as sent by a proxy or rate limiter in front of the services. */
function broken(status: number): ServiceResponse {
  if (status === 429) {
    const body = { overLimit: { code: 429, message: 'This request was rate-limited.' } };
    return { status, body, headers: { 'retry-after': '1' } };
  }
  const message = 'Unexpected API Error. Please report this at http://bugs.launchpad.net/nova/';
  return { status, body: { computeFault: { code: status, message } } };
}
