/** Routes that list jobs, start runs and show them. */

import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { didYouMeanMessage } from '../../common/validation-messages.ts';
import { JobHostSchema, listJobHosts } from '../actions/job-hosts.ts';
import { jsonSchemaOf } from '../actions/job-options.ts';
import { listJobs } from '../actions/queries.ts';
import { parseStartTime, startRun } from '../actions/start-run.ts';
import { basePathOf } from '../console/parts/links.ts';
import { triggerOf } from '../engine/runs/attended.ts';
import type { IdempotentRequest } from '../engine/runs/idempotency-key.ts';
import { RunSchema } from '../engine/runs/records.ts';
import { type App, ERROR_RESPONSES, requesterOf, type ServerContext, userOf } from './context.ts';
import { readCursor, writeCursor } from './cursor.ts';
import { requireRun } from './find-run.ts';
import { hideOtherRuns, seenWith } from './own-jobs.ts';
import { faulty, Problem } from './problem.ts';
import { resultIfAvailable } from './redis-timeout.ts';
import {
  JobSchema,
  NewRunBody,
  NewRunHeaders,
  RunPageSchema,
  RunParams,
  RunQuery,
  StartedRunSchema,
} from './schemas.ts';

export function addRunRoutes(app: App, context: ServerContext): void {
  const { config, ask } = context;
  const contextOf = (request: FastifyRequest): ServerContext => seenWith(requesterOf(request).may, context);

  app.route({
    method: 'GET',
    url: '/api/v1/jobs',
    config: { filtersJobs: true },
    schema: {
      operationId: 'listJobs',
      summary: 'List jobs with their options and where each job may make changes',
      response: { 200: z.object({ jobs: z.array(JobSchema) }), ...ERROR_RESPONSES },
    },
    handler: async (request) => {
      const { engine } = contextOf(request);
      const health = await resultIfAvailable(ask(() => engine.health()));
      const jobs = listJobs(engine, config, health).map(({ job, definition, facts }) => ({
        ...facts,
        configured: facts.options ?? {},
        options: jsonSchemaOf(job.options),
        definition,
      }));
      return { jobs };
    },
  });

  app.route({
    method: 'GET',
    url: '/api/v1/jobs/:job/hosts',
    schema: {
      operationId: 'listJobHosts',
      summary: 'List the hosts of a job, each with its last run and the change that it lacks',
      params: z.object({ job: z.string() }),
      response: { 200: z.object({ hosts: z.array(JobHostSchema) }), ...ERROR_RESPONSES },
    },
    handler: async (request) => {
      const { engine } = contextOf(request);
      const { job } = request.params;
      if (!engine.jobs.has(job)) throw new Problem('not-found', `There is no job named ${job}`);
      return { hosts: hideOtherRuns(requesterOf(request).may, await ask(() => listJobHosts(engine, job))) };
    },
  });

  app.route({
    method: 'POST',
    url: '/api/v1/jobs/:job/runs',
    schema: {
      operationId: 'startRun',
      summary: 'Start a run, which is a dry run unless `go` is true',
      params: z.object({ job: z.string() }),
      headers: NewRunHeaders,
      body: NewRunBody,
      response: {
        200: StartedRunSchema.describe(
          'The run that an earlier request with the same Idempotency-Key started',
        ),
        201: StartedRunSchema.describe('The run that this request started'),
        ...ERROR_RESPONSES,
      },
    },
    handler: async (request, reply) => {
      const { engine } = context;
      const { job } = request.params;
      const { options, go, at, attended } = request.body;
      const by = userOf(request);
      const key = request.headers['idempotency-key'];
      const keyed: IdempotentRequest | undefined =
        key === undefined
          ? undefined
          : {
              by,
              key,
              asks: { job, options, go, ...(at !== undefined && { at }), ...(attended && { attended }) },
            };
      const earlier = keyed && (await ask(() => engine.runOf(keyed)));
      if (earlier !== undefined) return reply.code(200).send(await requireRun(contextOf(request), earlier));

      const trigger = triggerOf({ via: 'api', by }, attended);
      const startsAt = at === undefined ? undefined : parseStartTime(at, engine.clock.now(), config.timezone);
      const { id, acting } = await ask(() =>
        startRun(
          { engine, config, requester: requesterOf(request) },
          { job, options, go, trigger, startsAt, ...(keyed && { request: keyed }) },
        ),
      );
      const reason = acting.acting
        ? {}
        : { dryRunBecause: go ? acting.why : 'send "go": true to make changes' };
      const base = basePathOf(config.http.publicUrl);
      reply.code(201).header('location', `${base}/api/v1/runs/${encodeURIComponent(id)}`);
      return reply.send({ ...(await requireRun(contextOf(request), id)), ...reason });
    },
  });

  app.route({
    method: 'GET',
    url: '/api/v1/runs',
    config: { filtersJobs: true },
    schema: {
      operationId: 'listRuns',
      summary: 'List runs, newest first',
      querystring: RunQuery,
      response: { 200: RunPageSchema, ...ERROR_RESPONSES },
    },
    handler: async (request) => {
      const { engine } = contextOf(request);
      const { cursor, ...filter } = request.query;
      const after = cursor === undefined ? undefined : readCursor(cursor);
      if (cursor !== undefined && after === undefined) {
        throw faulty([
          {
            path: 'query.cursor',
            message: 'is not a valid cursor: pass `next` of the previous page, or omit it for the first page',
          },
        ]);
      }
      const { runs, next } = await ask(() => engine.runs.page(filter, after));
      // A removed job may still have runs; an unknown name without runs is a typo.
      if (runs.length === 0 && filter.job !== undefined && !engine.jobs.has(filter.job)) {
        throw faulty([
          { path: 'query.job', message: didYouMeanMessage('job', filter.job, [...engine.jobs.keys()]) },
        ]);
      }
      return next === undefined ? { runs } : { runs, next: writeCursor(next) };
    },
  });

  app.route({
    method: 'GET',
    url: '/api/v1/runs/:id',
    schema: {
      operationId: 'getRun',
      summary: 'Show a run with its report, notes and steps',
      params: RunParams,
      response: { 200: RunSchema, ...ERROR_RESPONSES },
    },
    handler: (request) => requireRun(contextOf(request), request.params.id),
  });
}
