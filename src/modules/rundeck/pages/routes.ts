/** The part of Rundeck's API that finds and starts a job, and reads, follows and aborts its execution. */
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { integerUpTo } from '../../../core/actions/action.ts';
import type { RunRecord } from '../../../core/engine/runs/records.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import { version } from '../../../core/engine/version.ts';
import { assertMayOperate } from '../../../core/http/auth.ts';
import { type App, requesterOf, type ServerContext, userOf } from '../../../core/http/context.ts';
import { withoutQuery } from '../../../core/http/error-handler.ts';
import { requireRun } from '../../../core/http/find-run.ts';
import { seenWith } from '../../../core/http/own-jobs.ts';
import { mayRead } from '../../../core/http/permissions.ts';
import { Problem } from '../../../core/http/problem.ts';
import {
  API_VERSION,
  executionIdOf,
  executionOf,
  rundeckStatusOf,
  runIdOf,
  toRundeckLogEntries,
} from './executions.ts';
import { JobQuery, matchesQuery, type OfferedJob, offeredJobs } from './job-list.ts';
import { acceptRundeckBodies, readParameters } from './parameters.ts';
import { startExecution } from './start-execution.ts';

const API = String.raw`/api/:version(^\d+$)`;
/** Callers that do not follow the offset get the output in one response. */
const OUTPUT_BYTES = 32 * 2 ** 20;
const config = { readToken, checksPermission: true, filtersJobs: true } as const;
const NoParameters = z.object({});
const Whole = z
  .string()
  .regex(/^\d{1,15}$/, { error: 'must be a whole number' })
  .transform(Number);
const OutputParameters = z.object({
  offset: Whole.default(0),
  lastlines: integerUpTo(999_999_999, 999_999_999),
  maxlines: Whole.default(0),
  // These only allow a shorter response.
  lastmod: z.string().optional(),
  compacted: z.string().optional(),
});
const AbortParameters = z.object({
  forceIncomplete: z
    .literal('false', { error: 'is not supported; use `nightshift job kill` instead' })
    .optional(),
});

export default async function addRundeckApi(parent: App, context: ServerContext): Promise<void> {
  if (context.config.rundeck?.api !== true) return;
  // A scope of its own, so that the other routes accept no forms.
  await parent.register(async (scope: App) => {
    acceptRundeckBodies(scope);
    addConnectionTests(scope);
    addJobRoutes(scope, context);
    addExecutionRoutes(scope, context);
    // In this hook, because it runs before the body is read.
    scope.all(`${API}/*`, { config, schema: { hide: true }, onRequest: refuseUnknownRoute }, () => {});
  });
}

function readToken({ headers, query }: FastifyRequest): unknown {
  return headers['x-rundeck-auth-token'] ?? (query as { authtoken?: unknown }).authtoken;
}

async function refuseUnknownRoute({ method, url }: FastifyRequest): Promise<never> {
  throw new Problem(
    'not-found',
    `${method} ${withoutQuery(url)} is not implemented. Nightshift has only the part of Rundeck's API that finds, starts, follows and aborts jobs; for its own API, see /api/openapi.json`,
  );
}

function addConnectionTests(app: App): void {
  const options = { config, schema: { hide: true } };
  app.get(`${API}/metrics/ping`, options, async (request) => {
    readParameters(request, NoParameters);
    return 'pong\n';
  });
  app.get(`${API}/system/info`, options, async (request) => {
    readParameters(request, NoParameters);
    return { system: { rundeck: { version: `Nightshift ${version()}`, apiversion: API_VERSION } } };
  });
}

function jobsOfferedTo(request: FastifyRequest, context: ServerContext): OfferedJob[] {
  return offeredJobs(context.config).filter(({ job }) => mayRead(requesterOf(request).may, job));
}

function addJobRoutes(app: App, context: ServerContext): void {
  const describe = ({ id, name, group, project, job }: OfferedJob) => ({
    id,
    name,
    group,
    project,
    description: context.engine.jobs.get(job)?.job.summary ?? '',
  });

  app.get(`${API}/projects`, { config, schema: { hide: true } }, async (request) => {
    readParameters(request, NoParameters);
    const projects = new Set(jobsOfferedTo(request, context).map(({ project }) => project));
    return [...projects].map((name) => ({ name, description: '' }));
  });
  app.route({
    method: ['GET', 'POST'],
    url: `${API}/project/:project/jobs`,
    config,
    schema: { hide: true, params: z.object({ project: z.string() }) },
    async handler(request) {
      const [{ project }, query] = [request.params, readParameters(request, JobQuery)];
      const jobs = jobsOfferedTo(request, context).filter((job) => job.project === project);
      if (jobs.length === 0)
        throw new Problem(
          'not-found',
          `No job is in the project ${project}; set \`project\` for its jobs in rundeck.jobs in the configuration`,
        );
      return jobs.filter((job) => matchesQuery(job, query)).map(describe);
    },
  });

  const schema = { hide: true, params: z.object({ uuid: z.string() }) };
  app.get(`${API}/job/:uuid/info`, { config, schema }, async (request) => {
    readParameters(request, NoParameters);
    return describe(findOfferedJob(jobsOfferedTo(request, context), request.params.uuid));
  });
  for (const last of ['run', 'executions'])
    app.post(`${API}/job/:uuid/${last}`, { config, schema }, async (request) => {
      const job = findOfferedJob(jobsOfferedTo(request, context), request.params.uuid);
      const run = await requireRun(context, await startExecution(context, request, job));
      return executionOf(run, job, context.config.http.publicUrl);
    });
}

function addExecutionRoutes(app: App, context: ServerContext): void {
  const { engine, ask } = context;
  const schema = { hide: true, params: z.object({ execution: z.string() }) };
  app.get(`${API}/execution/:execution`, { config, schema }, async (request) => {
    readParameters(request, NoParameters);
    const { run, job } = await findExecution(context, request);
    return executionOf(run, job, context.config.http.publicUrl);
  });

  app.get(`${API}/execution/:execution/output`, { config, schema }, async (request) => {
    const { offset, lastlines, maxlines } = readParameters(request, OutputParameters);
    // The state is read first, so that no line can follow a response that says `completed`.
    const { run } = await findExecution(context, request);
    const { text, next, size } = await ask(() => engine.logs.readMerged(run.id, offset, OUTPUT_BYTES));
    const lines = text.toString().split('\n').slice(0, -1);
    const page = lines.slice(0, maxlines || undefined);
    return {
      id: request.params.execution,
      offset: String(page.reduce((end) => text.indexOf('\n', end) + 1, 0) + offset),
      completed: isOver(run.state) && next >= size && page.length === lines.length,
      execCompleted: isOver(run.state),
      execState: rundeckStatusOf(run),
      totalSize: size,
      entries: toRundeckLogEntries(page, await engine.runs.journal(run.id)).slice(-lastlines),
    };
  });

  app.route({
    method: ['GET', 'POST'],
    url: `${API}/execution/:execution/abort`,
    exposeHeadRoute: false,
    config,
    schema,
    async handler(request) {
      readParameters(request, AbortParameters);
      const { run } = await findExecution(context, request);
      assertMayOperate(request, run.job);
      const execution = { id: String(executionIdOf(run.id)), status: rundeckStatusOf(run) };
      if (isOver(run.state)) return { abort: { status: 'failed', reason: 'Job is not running' }, execution };
      await ask(() =>
        engine.control
          .via('api')
          .cancel(run.id, { by: userOf(request), why: "aborted through Rundeck's API", now: true }),
      );
      return { abort: { status: 'pending' }, execution };
    },
  });
}

function findOfferedJob(jobs: readonly OfferedJob[], id: string): OfferedJob {
  const job = jobs.find((one) => one.id === id);
  if (job !== undefined) return job;
  throw new Problem(
    'not-found',
    `No job has the ID ${id}; add the ID to rundeck.jobs in the configuration, and the job to the token's permission`,
  );
}

async function findExecution(
  context: ServerContext,
  request: FastifyRequest<{ Params: { execution: string } }>,
): Promise<{ run: RunRecord; job: OfferedJob }> {
  const { engine, config: settings, ask } = seenWith(requesterOf(request).may, context);
  const { execution } = request.params;
  const jobs = /^\d{1,15}$/.test(execution) ? offeredJobs(settings) : [];
  const runs = await ask(() =>
    Promise.all(jobs.map(({ job }) => engine.runs.get(runIdOf(job, Number(execution))))),
  );
  const at = runs.findIndex((run) => run !== undefined);
  if (at < 0) throw new Problem('not-found', `There is no execution with the ID ${execution}`);
  return { run: runs[at]!, job: jobs[at]! };
}
