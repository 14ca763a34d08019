/** Routes for the installation: liveness, readiness, and explanations of a subject's state. */

import { hash } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { joinClauses } from '../../common/text/sentence.ts';
import { answerWhy } from '../actions/queries.ts';
import { ScheduleFaults } from '../actions/schedules.ts';
import type { ScheduleFault } from '../engine/cron.ts';
import { UNMIGRATED } from '../engine/redis/data-format.ts';
import { WhySchema } from '../engine/runs/records.ts';
import type { SubjectNote } from '../engine/runs/runs.ts';
import { summarizeTrouble } from '../health/describe-trouble.ts';
import { stopsRuns } from '../health/judge-health.ts';
import { readHealth } from '../health/read-health.ts';
import { HEALTH_KEY, HEALTH_KEY_HEADER } from '../installation/daemon-status.ts';
import { type App, ERROR_RESPONSES, type ServerContext } from './context.ts';
import { readsEverything } from './permissions.ts';
import { Problem } from './problem.ts';
import { RedisTimeout } from './redis-timeout.ts';

const LIVES = z.object({ status: z.literal('lives') });
const READY = z.object({
  status: z.literal('ready'),
  schedulesHeld: z
    .string()
    .optional()
    .describe('Why this daemon has paused its schedules. The daemon still executes runs in the meantime'),
  scheduleFaults: ScheduleFaults.optional(),
});
const ReadinessQuery = z.object({
  all: z
    .enum(['true', 'false'])
    .optional()
    .describe('Whether to fail for every fault of the daemon, including a mail relay that accepts nothing'),
});

const NOT_READY = 'For the reason, send a token, or run `nightshift health` as the user of the daemon';

/** The operations that work before and during a migration. */
const FOR_ANY_FORMAT: ReadonlySet<string | undefined> = new Set([
  'health',
  'readiness',
  'freeze',
  'halt',
  'thaw',
  'cancelRun',
  'killRun',
]);

/** Any other route would misread the data of an earlier release. */
export function refuseUnmigratedData(app: App, { engine }: ServerContext): void {
  app.addHook('onRequest', async ({ routeOptions }) => {
    if (engine.isUnmigrated && !FOR_ANY_FORMAT.has(routeOptions.schema?.operationId))
      throw new Problem('unavailable', `${UNMIGRATED}. To see the progress, run: nightshift health`);
  });
}

/** The reasons name runs, hosts and paths. Digests are compared, so that the time taken says nothing about the key. */
function maySeeReasons({ token, headers }: FastifyRequest): boolean {
  if (token !== undefined) return readsEverything(token.may);
  const keys = String(headers[HEALTH_KEY_HEADER]).split(',');
  return keys.map((key) => hash('sha256', key)).includes(hash('sha256', HEALTH_KEY));
}

export function addServiceRoutes(app: App, { engine, config, ask }: ServerContext): void {
  app.route({
    method: 'GET',
    url: '/healthz',
    config: { open: true },
    schema: {
      operationId: 'health',
      summary: 'Liveness check: succeeds as long as the process responds',
      security: [],
      response: { 200: LIVES },
    },
    handler: () => ({ status: 'lives' as const }),
  });

  app.route({
    method: 'GET',
    url: '/readyz',
    config: { open: true },
    schema: {
      operationId: 'readiness',
      summary:
        'Readiness check: reports whether runs can be started, and gives the reasons to a token that may read everything',
      security: [],
      querystring: ReadinessQuery,
      response: { 200: READY, ...ERROR_RESPONSES },
    },
    handler: async (request) => {
      const { faults } = await readHealth({ engine, config, ask });
      const counted = request.query.all === 'true' ? faults : faults.filter(stopsRuns);
      if (counted.length === 1 && counted[0]?.kind === 'redis-away') throw new RedisTimeout(false);
      if (!maySeeReasons(request)) {
        if (counted.length > 0) throw new Problem('unavailable', NOT_READY);
        return { status: 'ready' as const };
      }
      if (counted.length > 0) throw new Problem('unavailable', joinClauses(...counted.map(summarizeTrouble)));
      const { schedulesHeld } = engine;
      const held = schedulesHeld === undefined ? {} : { schedulesHeld };
      return { status: 'ready' as const, ...held, ...scheduleFaults() };
    },
  });

  app.route({
    method: 'GET',
    url: '/api/v1/why/:subject',
    schema: {
      operationId: 'why',
      summary:
        'Explain the state of a hypervisor, owner, server or release, given as `hypervisor NAME`, `owner ADDRESS`, `server ID` or `release VERSION`',
      params: z.object({ subject: z.string() }),
      response: { 200: WhySchema, ...ERROR_RESPONSES },
    },
    handler: (request) => explain(request.params.subject),
  });

  app.route({
    method: 'GET',
    url: '/api/v1/why/:noun/:name',
    schema: {
      operationId: 'whyNamed',
      summary:
        'Explain the state of a hypervisor, owner, server or release, given as two path segments such as `hypervisor/hv19`',
      params: z.object({ noun: z.string(), name: z.string() }),
      response: { 200: WhySchema, ...ERROR_RESPONSES },
    },
    handler: ({ params: { noun, name } }) => explain(`${noun} ${name}`),
  });

  function scheduleFaults(): { scheduleFaults?: ScheduleFault[] } {
    const faults = engine.cron.faults(new Date());
    return faults.length === 0 ? {} : { scheduleFaults: faults };
  }

  async function explain(subject: string): Promise<SubjectNote> {
    const known = await ask(() => answerWhy(engine, subject, { config, now: new Date() }));
    if (known === undefined)
      throw new Problem('not-found', `No run has recorded anything about "${subject}"`);
    return known;
  }
}
