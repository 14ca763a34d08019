/** Routes of the web pages. They are read-only: changes are made with the command line or the API. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { withProgram } from '../../common/suggested-commands.ts';
import type { App, ServerContext } from '../context.ts';
import { applyProblem } from '../error-handler.ts';
import { findRun } from '../find-run.ts';
import { dashboard } from './dashboard.ts';
import { runPage } from './run-page.ts';

/** Refresh interval in seconds, with and without active runs. */
const ACTIVE_REFRESH = 15;
const IDLE_REFRESH = 60;

export function addPages(app: App, context: ServerContext): void {
  const { timezone: zone } = context.config;
  const program = context.config.program?.replaceAll(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);

  async function send(reply: FastifyReply, page: string, data: { isActive: boolean }): Promise<FastifyReply> {
    // Loaded on the first request, so that a daemon whose pages nobody opens saves the memory.
    const { renderPage: fill, headers } = await import('./template.ts');
    const refresh = data.isActive ? ACTIVE_REFRESH : IDLE_REFRESH;
    const html = await fill(page, { now: new Date(), zone, refresh, ...data });
    return reply.headers(headers).send(withProgram(html, program));
  }

  const page = {
    method: 'GET',
    config: { page: true },
    schema: { hide: true },
    errorHandler: async (error: unknown, request: FastifyRequest, reply: FastifyReply) => {
      const problem = applyProblem(error, { request, reply, context });
      return send(reply, 'problem', { isActive: problem.status === 503, ...problem });
    },
  } as const;
  app.route({
    ...page,
    url: '/',
    handler: async (_, reply) => send(reply, 'dashboard', await dashboard(context, new Date())),
  });
  app.route<{ Params: { id: string } }>({
    ...page,
    url: '/runs/:id',
    handler: async ({ params }, reply) =>
      send(reply, 'run', await runPage(await findRun(context, params.id), context, new Date())),
  });
}
