/** A permission that names jobs shows nothing else, on any route or page. */
import { createHash } from 'node:crypto';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { FastifyInstance, RouteOptions } from 'fastify';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { csrfToken } from '../../../src/core/console/access/cookies.ts';
import type { Job } from '../../../src/core/engine/job.ts';
import { readCursor } from '../../../src/core/http/cursor.ts';
import { executionIdOf } from '../../../src/modules/rundeck/pages/executions.ts';
import { eventually } from '../../support/engine.ts';
import { ConsoleClient } from '../console/support/client.ts';
import { openTestServer, READ, type TestServer, TOKENS } from './support/server.ts';

/** The other team's job is named after one animal, and all its data after the other. */
const MARKER = /marmot|walrus/i;
const [MINE, THEIRS] = ['storage-check', 'marmot'];
const PAT = 'token-of-pat';
const YEARLY = `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`;

function jobAbout(word: string): Job<z.ZodType, object> {
  const options = z.object({ fails: z.boolean().default(false), text: z.string().default(word) });
  return {
    summary: `Looks after the ${word}`,
    options,
    async run(ctx) {
      const { fails } = options.parse(ctx.options);
      await ctx.step(`find the ${word}`, { effect: 'read', retry: { tries: 1 } }, async ({ log }) => {
        log.info(`found the ${word}`);
        if (fails) throw Object.assign(new Error(`the ${word} is broken`), { retryable: false });
      });
      ctx.note({ subject: `host ${word}`, verdict: 'done', why: `the ${word} is fine` });
      await ctx.lease('host shared', `it (still) needs the ${word}`);
      await ctx.approval('go', { question: `Feed the ${word}?`, withinMs: 3_600_000, otherwise: 'no' });
    },
  };
}

let server: TestServer;
let pat: ConsoleClient;
const routes: RouteOptions[] = [];
const runs = { failed: '', waiting: '', theirFailed: '', theirWaiting: '' };

async function start(job: string, fails: boolean): Promise<string> {
  const id = String(
    (await server.post(`/api/v1/jobs/${job}/runs`, { go: true, options: { fails } })).json.id,
  );
  const state = fails ? 'failed' : 'waiting';
  await eventually(`${id} to be ${state}`, async () => (await server.engine.runs.state(id)) === state);
  return id;
}

beforeAll(async () => {
  const collect = (message: unknown): void =>
    void (message as { fastify: FastifyInstance }).fastify.addHook(
      'onRoute',
      (route) => void routes.push(route),
    );
  subscribe('fastify.initialization', collect);
  const sha256 = createHash('sha256').update(PAT).digest('hex');
  server = await openTestServer({
    jobs: {
      [MINE]: jobAbout('disk'),
      [THEIRS]: jobAbout('walrus'),
      'storage-walrus': { ...jobAbout('walrus'), restricted: true },
    },
    http: TOKENS.replace('[', `[{ name: pat, may: { operate: ["storage-*"] }, sha256: "${sha256}" }, `),
    settings: `dryRun: false
jobs:
  ${MINE}: { armed: true, schedule: "${YEARLY}", options: { text: disk } }
  ${THEIRS}: { armed: true, schedule: "${YEARLY}", options: { text: walrus } }
webhooks: { ${MINE}: { job: ${MINE} }, ${THEIRS}: { job: ${THEIRS} } }
rundeck:
  api: true
  jobs:
    ${MINE}: { job: ${MINE}, project: ${MINE} }
    ${THEIRS}: { job: ${THEIRS}, project: ${THEIRS}, name: walrus }`,
    engine: {
      schedules: [MINE, THEIRS].map((job) => ({
        job,
        cron: YEARLY,
        zone: 'UTC',
        catchUp: 'none',
        overlap: 'skip',
        options: {},
        acting: true,
      })),
    },
    limits: { perMinute: 100_000, anonymousPerMinute: 100_000, liveMs: 20, outputMs: 20 },
  }).finally(() => unsubscribe('fastify.initialization', collect));
  await server.engine.start();
  runs.failed = await start(MINE, true);
  runs.theirFailed = await start(THEIRS, true);
  runs.theirWaiting = await start(THEIRS, false);
  runs.waiting = await start(MINE, false);
  await server.post(`/api/v1/jobs/${MINE}/pause`, { why: 'new disks' });
  await server.post(`/api/v1/jobs/${THEIRS}/pause`, { why: 'the walrus sleeps' });
  pat = await ConsoleClient.signedIn(server.url, PAT);
});
afterAll(() => server.close());

const get = (path: string, token = PAT) => server.ask(path, { token });

it.each([
  '/',
  '/needs',
  '/jobs',
  '/runs',
  '/runs.csv',
  '/activity?who=all',
  '/activity.csv',
  '/search?q=r',
  '/metrics',
  '/api/v1/jobs',
  '/api/v1/runs',
  '/api/v1/schedule',
  '/api/v1/activity',
  '/api/41/projects',
])('%s shows her job, and the other job only to those who may read everything', async (path) => {
  const { text } = await get(path);

  expect(text).toContain(MINE);
  expect(text).not.toMatch(MARKER);
  expect((await get(path, READ)).text).toMatch(MARKER);
});

it('filters before paging', async () => {
  const first = (await get('/api/v1/runs?limit=1')).json;
  const second = (await get(`/api/v1/runs?limit=1&cursor=${String(first.next)}`)).json;

  expect([first.runs, second.runs]).toMatchObject([[{ id: runs.waiting }], [{ id: runs.failed }]]);
  expect((await get('/api/v1/activity?limit=1')).json.entries).toMatchObject([{ why: 'new disks' }]);
});

it('puts no other run into the cursor of a page that ends among thousands of them', async () => {
  const redis = server.testBed.redis.connect();
  const others = Array.from({ length: 2100 }, (_, i) => `${THEIRS}~${i}`);
  await redis.zadd('{nightshift}:runs', ...others.flatMap((id, i) => [i, id]));
  const { json } = await get('/api/v1/runs');
  await redis.zrem('{nightshift}:runs', others);
  redis.disconnect();

  expect(readCursor(String(json.next))?.id).toBe(runs.failed);
});

it('says that her run is waiting for a host, but not for whose run', async () => {
  const path = `/api/v1/runs/${runs.waiting}`;

  expect((await get(path)).json.waiting).toMatchObject({
    for: '"host shared", which is held by another run',
  });
  expect((await get(path, READ)).text).toContain(runs.theirWaiting);
  expect((await get('/api/v1/activity?all=true&search=walrus')).json.entries).toEqual([]);
});

it.each(['again', 'preview'])(
  'finds no run of the other job for the parameter %s of her job',
  async (name) => {
    const { status, text } = await pat.open(`/jobs/${MINE}?${name}=${runs.theirFailed}`);

    expect([status, text]).toEqual([404, expect.stringContaining('here is no run')]);
  },
);

it('shows her a freeze, but no button to end it', async () => {
  await server.post('/api/v1/freeze', { why: 'power cut' });
  const { text } = await pat.open(`/runs/${runs.waiting}`);
  await server.post('/api/v1/thaw', {});

  expect(text).toMatch(/Frozen.*power cut/);
  expect(text).not.toContain('Thaw');
});

it('keeps her within the configured options', async () => {
  const body = { options: { text: 'tape' } };
  const { status, json } = await server.ask(`/api/v1/jobs/${MINE}/runs`, {
    method: 'POST',
    token: PAT,
    body,
  });

  expect([status, json.detail]).toEqual([403, expect.stringContaining('withinScope: false')]);
});

it('offers no link that she cannot follow', async () => {
  const paths = new Set(['/', '/more', '/search?q=disk']);
  for (const path of paths) {
    const { status, html } = await pat.open(path);
    expect(status, path).toBe(200);
    if (path.startsWith('/do/') || path.startsWith('/manual')) continue;
    for (const [, href = ''] of html.matchAll(/<a [^>]*href="(\/[^"]*)"/g))
      paths.add(href.replaceAll('&#38;', '&').replace(/#.*|&back=.*/, ''));
  }
  expect([...paths]).toContain(`/runs/${runs.waiting}/log`);
});

/** Names a job and one of its runs in every parameter that the route may have. */
function pathsFor(url: string, job: string, run: string): string[] {
  const values: Record<string, string> = { id: run, execution: String(executionIdOf(run)), version: '41' };
  const path = url.replace('(^\\d+$)', '').replaceAll(/:(\w+)|\*/g, (_, name: string) => values[name] ?? job);
  const queries = url.startsWith('/api/')
    ? [`job=${job}`, `job=${job.slice(0, -1)}`, `run=${job}&all=true`]
    : [
        `job=${job}&run=${run}&logs=${run}&who=all&subject=host+shared&hypervisor=hv1&server=vm1`,
        `job=${MINE}&preview=${run}`,
        `again=${run}`,
        `q=${run}`,
        'q=wal',
      ];
  return [path, ...queries.map((query) => `${path}?${query}`)];
}

async function call({ url, config }: RouteOptions, method: string, path: string) {
  const client = url === '/sign-out' ? await ConsoleClient.signedIn(server.url, PAT) : pat;
  const secret = [...client.cookies].find(([name]) => name.includes('session'))![1];
  const isPage = config?.console !== undefined && config.console !== 'public';
  const response = await fetch(server.url + path, {
    method,
    redirect: 'manual',
    headers: isPage
      ? { cookie: client.cookie, origin: server.url }
      : { authorization: `Bearer ${PAT}`, ...(method !== 'GET' && { 'content-type': 'application/json' }) },
    ...(method !== 'GET' && { body: isPage ? new URLSearchParams({ csrf: csrfToken(secret) }) : '{}' }),
  });
  const isStream = response.headers.get('content-type')?.includes('event-stream');
  const body = isStream ? await response.body?.cancel() : await response.text();
  return { status: response.status, text: `${JSON.stringify([...response.headers])} ${body ?? ''}` };
}

// It comes last, because it also cancels and kills her runs.
it('shows nothing of the other team on any route, and each route has its rule', async () => {
  const calls = routes
    // The others only answer that a method is not supported.
    .filter(({ onRequest, config }) => onRequest === undefined || config?.filtersJobs)
    .flatMap((route) => [route.method].flat().map((method) => ({ route, method })))
    .filter(({ method }) => ['GET', 'POST', 'PUT', 'DELETE'].includes(method))
    .toSorted((a, b) => Number(a.method !== 'GET') - Number(b.method !== 'GET'));
  const rules: string[] = [];
  for (const { route, method } of calls) {
    const isRefused = { [MINE]: true, [THEIRS]: true };
    for (const run of [runs.failed, runs.waiting, runs.theirWaiting]) {
      const job = run.split('~')[0]!;
      for (const path of new Set(pathsFor(route.url, job, run))) {
        const { status, text } = await call(route, method, path);
        // A page may repeat the name that she has typed.
        expect.soft(text, `${method} ${path}`).not.toMatch(MARKER.test(path) ? /walrus/i : MARKER);
        expect.soft(status, `${method} ${path}`).toBeLessThan(500);
        isRefused[job] &&= status === 403;
        // Such a route is refused before its query is read.
        if (status === 403 && !route.config?.filtersJobs) break;
      }
    }
    const isPublic = route.config?.open === true || route.config?.console === 'public';
    const answers = isRefused[THEIRS] ? 'own job' : 'filters';
    const rule = isRefused[MINE] && isRefused[THEIRS] ? 'refused' : answers;
    rules.push(`${isPublic ? 'public' : rule}: ${method} ${route.url}\n`);
  }

  expect(await server.engine.runs.state(runs.theirWaiting)).toBe('waiting');
  await expect(rules.toSorted().join('')).toMatchFileSnapshot('support/route-rules.txt');
});
