/** The HTTP route for webhooks. If one event in a request is invalid, the other events still start their runs. */
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { UserError } from '../../common/user-error.ts';
import { InvalidField } from '../actions/action.ts';
import { findJob } from '../actions/find-job.ts';
import { valuesOf } from '../actions/job-options.ts';
import { startRun } from '../actions/start-run.ts';
import { RefusedError } from '../engine/errors.ts';
import { AnyJson } from '../engine/runs/records.ts';
import { assertMayOperate, BEARER } from '../http/auth.ts';
import { type App, ERROR_RESPONSES, requesterOf, type ServerContext, userOf } from '../http/context.ts';
import { Problem } from '../http/problem.ts';
import type { Caller } from '../http/tokens.ts';
import { ONLY_HOSTS } from '../yaml-jobs/options.ts';
import { claimsSecret, GITLAB_TOKEN, provesSecret } from './check-secret.ts';
import type { Webhook } from './config.ts';
import { eventsOf, type WebhookEvent } from './map-payload.ts';

type NamedWebhook = Webhook & { readonly name: string };

export function addWebhookRoute(app: App, context: ServerContext): void {
  const webhooks = new Map(
    Object.entries(context.config.webhooks).map(([name, one]) => [name, { ...one, name }]),
  );
  const webhookOf = ({ params }: FastifyRequest) => webhooks.get((params as { name: string }).name);
  app.route({
    method: 'POST',
    url: '/api/v1/webhooks/:name',
    config: {
      checksPermission: true,
      filtersJobs: true,
      anyBody: true,
      readToken: ({ headers }) => headers[GITLAB_TOKEN],
      authenticatesLater: (request) =>
        claimsSecret(request.headers) && webhookOf(request)?.secret !== undefined,
    },
    async preValidation(request) {
      request.token ??= authenticateBySecret(request, webhookOf(request)!);
    },
    schema: {
      operationId: 'callWebhook',
      summary: 'Start the job of a webhook with a JSON payload from another program',
      params: z.object({ name: z.string() }),
      body: AnyJson,
      response: {
        200: z.object({
          runs: z
            .array(z.string())
            .describe(
              'The ID of the run for each event in the request. For a repeated event, this is the run that was started when the event first arrived',
            ),
        }),
        ...ERROR_RESPONSES,
      },
    },
    async handler(request) {
      const { name } = request.params;
      const webhook = webhooks.get(name);
      if (webhook === undefined)
        throw new Problem('not-found', `There is no webhook named ${name} in the configuration`);
      assertMayOperate(request, webhook.job);
      // GitHub sends this event to test a new webhook.
      if (request.headers['x-github-event'] === 'ping') return { runs: [] };
      const [runs, errors]: [string[], Error[]] = [[], []];
      for (const event of eventsOf(webhook, request.body)) {
        try {
          if ('fault' in event) throw new InvalidField('body', event.fault);
          runs.push(await start(context, request, webhook, event));
        } catch (error) {
          if (!(error instanceof UserError || error instanceof RefusedError)) throw error;
          context.log.warn('a webhook could not start its job', { webhook: name, why: error.message });
          errors.push(error);
        }
      }
      if (errors[0] !== undefined) throw errors[0];
      return { runs };
    },
  });
}

/** The secret allows what a token for only this job would. It can set only the options that the webhook passes on. */
function authenticateBySecret(
  { headers, bodyText = '' }: FastifyRequest,
  { name, job, secret }: NamedWebhook,
): Caller {
  if (provesSecret(headers, bodyText, secret?.reveal() ?? ''))
    return { name: `webhook ${name}`, may: { operate: [job], withinScope: false } };
  throw new Problem(
    'no-token',
    `The signature or token does not match webhooks.${name}.secret in the configuration`,
    {
      headers: { 'www-authenticate': BEARER.challenge },
    },
  );
}

async function start(
  context: ServerContext,
  request: FastifyRequest,
  { name, job, go, forEach }: NamedWebhook,
  { options: texts, key }: WebhookEvent,
): Promise<string> {
  const { engine, ask } = context;
  const by = userOf(request);
  const typed = Object.fromEntries(Object.entries(texts).map(([option, text]) => [option, [text]]));
  const hosts = texts[ONLY_HOSTS]?.split(',').map((host) => host.trim());
  const options = {
    ...valuesOf(typed, findJob(engine.jobs, job).job.options),
    ...(hosts && { [ONLY_HOSTS]: hosts }),
  };
  // A repeated alert may carry other values, so they are not part of what identifies it.
  const once = key === undefined ? {} : { request: { by: `webhook ${name}`, key, asks: { job, go } } };
  // Otherwise the first event of a list would make the job refuse all the others.
  const queues = forEach !== undefined;
  const { id } = await ask(() =>
    startRun(
      { ...context, requester: requesterOf(request) },
      { job, options, go, trigger: { kind: 'http', by }, why: `webhook ${name}`, queues, ...once },
    ),
  );
  return id;
}
