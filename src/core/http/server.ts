/** HTTP server of the daemon: API, metrics and the web console. */

import { type AddressInfo, isIPv6 } from 'node:net';
import { createSecureContext } from 'node:tls';
import cookies from '@fastify/cookie';
import fastify from 'fastify';
import { serializerCompiler } from 'fastify-type-provider-zod';
import { messageOf, PermanentError, readingFault } from '../../common/errors.ts';
import { loadAllActions } from '../actions/all-actions.ts';
import type { Config } from '../config/read-config.ts';
import { readKeyFile } from '../config/read-key-file.ts';
import { basePathOf, withoutBasePath } from '../console/parts/links.ts';
import { addConsole, answerUnknownPages } from '../console/routes.ts';
import type { Engine } from '../engine/engine.ts';
import type { Log } from '../engine/job.ts';
import { contributions } from '../module-api/contributions.ts';
import { addWebhookRoute } from '../webhooks/route.ts';
import { addActionRoute } from './action-routes.ts';
import { isReadOnly, registerAuth } from './auth.ts';
import { checkRequest } from './check-request.ts';
import type { App, SchemaTypes, ServerContext } from './context.ts';
import { createErrorHandler, registerNotFoundHandler, withoutQuery } from './error-handler.ts';
import { acceptOnlyJson } from './json-body.ts';
import { LIMITS, type RequestLimits } from './limits.ts';
import { type Certificate, createHttpServer, refuseConnection } from './listener.ts';
import { addLogRoute } from './log-route.ts';
import { refuseWrongMethods } from './method-not-allowed.ts';
import { addMetrics } from './metrics.ts';
import { addOpenApiRoute, registerOpenApi } from './openapi.ts';
import { addPreviewRoute } from './preview-route.ts';
import { withRedisTimeout } from './redis-timeout.ts';
import { addRunRoutes } from './run-routes.ts';
import { addServiceRoutes, refuseUnmigratedData } from './service-routes.ts';

export interface ServerOptions {
  readonly engine: Engine;
  readonly config: Config;
  readonly log: Log;
  readonly limits?: Partial<RequestLimits>;
  /** Only for the demo: a token that the sign-in page fills in. */
  readonly demoToken?: string;
  /** Called when everything else is ready, to free the port. */
  readonly beforeListen?: () => Promise<void>;
}

export interface OpenServer {
  /** Base URL, such as `http://127.0.0.1:7460`. */
  readonly url: string;
  /** Ends followed logs, lets other requests finish, and stops listening. */
  close(): Promise<void>;
}

/** The server cannot listen as configured. */
class ServerError extends PermanentError {
  override readonly name = 'ServerError';
}

/** The previous daemon may still be stopping, or the network starting, so a supervisor should try again. */
class AddressUnavailable extends Error {
  override readonly name = 'AddressUnavailable';
  readonly retryable = true;
}

/** Longer path parameters are answered with 404. */
const MAX_PARAM_LENGTH = 500;

/** Starts to listen as configured. Throws `ServerError`; then nothing is left listening. */
export async function openServer({
  engine,
  config,
  log,
  limits: given,
  demoToken,
  beforeListen,
}: ServerOptions): Promise<OpenServer> {
  const limits = { ...LIMITS, ...given };
  const closing = new AbortController();
  const ask = withRedisTimeout({ probe: () => engine.control.mode(), ...limits });
  const certificate = await certificateOf(config);
  const app = await appFor(
    { engine, config, log, ask, limits, demoToken, closing: closing.signal },
    certificate,
  );
  const { host, port } = config.http.listen;
  try {
    await app.ready();
    await beforeListen?.();
    await app.listen({ host, port });
  } catch (error) {
    await app.close();
    const message = `http.listen: cannot listen on ${host}:${port}: ${messageOf(error)}`;
    const { code } = error as NodeJS.ErrnoException;
    throw code === 'EADDRINUSE' || code === 'EADDRNOTAVAIL'
      ? new AddressUnavailable(message)
      : new ServerError(message);
  }
  return {
    url: `${certificate === undefined ? 'http' : 'https'}://${authorityOf(app.server.address() as AddressInfo)}`,
    async close() {
      closing.abort();
      const timeout = setTimeout(() => app.server.closeAllConnections(), limits.shutdownMs);
      await app.close();
      clearTimeout(timeout);
    },
  };
}

async function appFor(context: ServerContext, certificate: Certificate | undefined): Promise<App> {
  const { limits, log } = context;
  const handleError = createErrorHandler(context);
  const basePath = basePathOf(context.config.http.publicUrl);
  const app = fastify({
    rewriteUrl: ({ url = '/' }) => withoutBasePath(url, basePath),
    serverFactory: (handler) => createHttpServer(handler, limits, certificate),
    trustProxy: context.config.http.trustedProxies?.join() || false,
    clientErrorHandler: refuseConnection,
    frameworkErrors: (error, request, reply) => void handleError(error, request, reply as never),
    bodyLimit: limits.bodyBytes,
    // Set here, because Fastify would otherwise load its JSON Schema compilers: a sixth of an idle daemon's memory.
    schemaController: {
      compilersFactory: {
        buildValidator: () => checkRequest as never,
        buildSerializer: () => serializerCompiler as never,
      },
    },
    routerOptions: { maxParamLength: MAX_PARAM_LENGTH },
    return503OnClosing: false,
    forceCloseConnections: 'idle',
  }).withTypeProvider<SchemaTypes>();
  app.setErrorHandler(handleError);
  registerNotFoundHandler(app);
  acceptOnlyJson(app);
  app.addHook('onResponse', async ({ method, url, token }, { statusCode }) => {
    if (isReadOnly(method) || token === undefined) return;
    log.info('HTTP API request', { by: token.name, method, path: withoutQuery(url), status: statusCode });
  });

  await app.register(cookies);
  answerUnknownPages(app, context);
  await registerAuth(app, context);
  refuseUnmigratedData(app, context);
  await registerOpenApi(app, context.config.http.publicUrl);
  const refuseOtherMethods = refuseWrongMethods(app);
  addMetrics(app, context);
  addServiceRoutes(app, context);
  addRunRoutes(app, context);
  addLogRoute(app, context);
  addWebhookRoute(app, context);
  for (const action of await loadAllActions()) addActionRoute(app, context, action);
  addPreviewRoute(app, context);
  await addConsole(app, context);
  for (const addRoutes of await contributions('routes')) await addRoutes(app, context);
  addOpenApiRoute(app);
  refuseOtherMethods();
  return app;
}

async function certificateOf({ http: { tls } }: Config): Promise<Certificate | undefined> {
  if (tls === undefined) return undefined;
  const cert = await readKeyFile(tls.cert).catch((error: unknown) => {
    throw new ServerError(`http.tls.cert: ${tls.cert} ${readingFault(error)}`);
  });
  const certificate = { cert, key: tls.key.reveal() };
  try {
    createSecureContext(certificate);
  } catch (error) {
    throw new ServerError(`http.tls: the certificate or its key is not valid: ${messageOf(error)}`);
  }
  return certificate;
}

function authorityOf({ address, port }: AddressInfo): string {
  return `${isIPv6(address) ? `[${address}]` : address}:${port}`;
}
