/** Prometheus metrics. Counts are collected per scrape for the whole installation; request times are of this process. */
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import { z } from 'zod';
import type { Permission } from '../config/access.ts';
import type { JobHealth } from '../engine/open-failures.ts';
import type { Mode } from '../engine/runs/run-control.ts';
import type { RunState } from '../engine/runs/runs.ts';
import type { Stats } from '../engine/upkeep/stats.ts';
import { readHealth } from '../health/read-health.ts';
import { type App, ERROR_RESPONSES, requesterOf, type ServerContext } from './context.ts';
import { moduleMetrics } from './module-metrics.ts';
import { mayRead, readsEverything } from './permissions.ts';
import { resultIfAvailable } from './redis-timeout.ts';

/** The metrics that come from Redis. */
type RedisStats = Stats & Mode & { readonly health: ReadonlyMap<string, JobHealth> };

const OPEN: readonly RunState[] = ['queued', 'running', 'waiting', 'needs-decision'];

/** The metrics of jobs, and those that tell whether jobs can run. The others count the work of the whole installation. */
const FOR_SINGLE_JOBS =
  /^(?:# \w+ )?nightshift_(?:runs|runs_ended_total|job_failing|redis_up|healthy|frozen)[ {]/;

export function addMetrics(app: App, context: ServerContext): void {
  const registry = new Registry();
  const registers = [registry];
  const gauge = (name: string, help: string) => new Gauge({ name: `nightshift_${name}`, help, registers });
  collectDefaultMetrics({ register: registry });
  const seconds = new Histogram({
    name: 'nightshift_http_request_duration_seconds',
    help: 'Duration of HTTP requests by route, excluding log streams',
    labelNames: ['method', 'route', 'status'],
    buckets: [0.005, 0.02, 0.1, 0.5, 1, 5],
    registers,
  });
  const labelNames = ['job', 'state'] as const;
  const runs = new Gauge({
    name: 'nightshift_runs',
    help: 'Number of runs that have not ended',
    labelNames,
    registers,
  });
  const ends = new Counter({
    name: 'nightshift_runs_ended_total',
    help: 'Number of finished runs. A resumed run is counted each time it ends',
    labelNames,
    registers,
  });
  const failing = new Gauge({
    name: 'nightshift_job_failing',
    help: '1 if the job is failing, otherwise 0. Cancelled runs and manual dry runs do not count',
    labelNames: ['job'],
    registers,
  });
  const up = gauge('redis_up', '1 if Redis is responding, otherwise 0');
  const healthy = gauge(
    'healthy',
    '1 if this daemon can do its work, otherwise 0. `nightshift health` gives the reason',
  );
  const frozen = gauge('frozen', '1 if disruptive actions are paused by a freeze or halt, otherwise 0');
  const doubted = gauge('redis_doubted', '1 if no jobs are started because Redis has lost data, otherwise 0');
  const counts = {
    stepsUnderWay: gauge('steps_under_way', 'Number of steps in progress'),
    leaseWaits: gauge(
      'lease_waits',
      'Number of runs that are waiting for a lease (a lock), counted once for each lease',
    ),
    mailsWaiting: gauge('mails_waiting', 'Number of mails that a mail server has not accepted yet'),
    daemons: gauge('daemons', 'Number of processes that execute runs'),
  } satisfies Partial<Record<keyof Stats, Gauge>>;

  app.addHook('onResponse', async ({ method, routeOptions }, reply) => {
    const isStream = String(reply.getHeader('content-type')).startsWith('text/event-stream');
    if (isStream) return;
    const labels = { method, route: routeOptions.url ?? 'none', status: reply.statusCode };
    seconds.observe(labels, reply.elapsedTime / 1000);
  });

  function update(stats: RedisStats | undefined): void {
    up.set(stats === undefined ? 0 : 1);
    doubted.set(context.engine.doubt === undefined ? 0 : 1);
    runs.reset();
    ends.reset();
    failing.reset();
    for (const [name, count] of Object.entries(counts)) {
      // Unknown values are omitted: 0 would be wrong.
      if (stats === undefined) count.remove();
      else count.set(stats[name as keyof typeof counts]);
    }
    if (stats === undefined) {
      frozen.remove();
      return;
    }
    frozen.set(stats.mode === '' ? 0 : 1);
    for (const [job, { state }] of stats.health) failing.set({ job }, state === 'failing' ? 1 : 0);
    for (const job of context.engine.jobs.keys()) for (const state of OPEN) runs.set({ job, state }, 0);
    for (const { runs: number, ...which } of stats.open) runs.set(which, number);
    for (const { runs: number, ...which } of stats.ended) ends.inc(which, number);
  }

  app.route({
    method: 'GET',
    url: '/metrics',
    config: { filtersJobs: true },
    schema: {
      operationId: 'metrics',
      summary: 'Get metrics for Prometheus',
      response: {
        200: {
          description: 'The metrics in the Prometheus text format',
          content: { 'text/plain': { schema: z.string() } },
        },
        ...ERROR_RESPONSES,
      },
    },
    handler: async (request, reply) => {
      const { may } = requesterOf(request);
      const [stats, { faults }] = await Promise.all([readStats(context), readHealth(context)]);
      const ofModules =
        stats && readsEverything(may)
          ? await resultIfAvailable(
              context.ask(() => moduleMetrics(context.engine, new Date(), context.config)),
            )
          : undefined;
      update(stats);
      healthy.set(faults.length === 0 ? 1 : 0);
      const all = `${await registry.metrics()}${ofModules ?? ''}`;
      return reply.type(registry.contentType).send(readsEverything(may) ? all : ofOwnJobs(may, all));
    },
  });
}

/** Filters the text, because scrapes with different permissions share the registry. */
function ofOwnJobs(may: Permission, metrics: string): string {
  const lines = metrics.split('\n').filter((line) => {
    const job = /[{,]job="([^"]*)"/.exec(line)?.[1];
    return FOR_SINGLE_JOBS.test(line) && (job === undefined || mayRead(may, job));
  });
  return `${lines.join('\n')}\n`;
}

async function readStats({ engine, ask }: ServerContext): Promise<RedisStats | undefined> {
  const stats = ask(async () => ({
    ...(await engine.stats()),
    ...(await engine.control.mode()),
    health: await engine.health(),
  }));
  return resultIfAvailable(stats);
}
