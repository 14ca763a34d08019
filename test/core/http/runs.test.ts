/** Starting and reading runs through the API, with dry runs, idempotency keys and invalid requests. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { type Job, type Trigger } from '../../../src/core/engine/job.ts';
import { isAttended } from '../../../src/core/engine/runs/attended.ts';
import { eventually } from '../../support/engine.ts';
import { jobOf } from '../engine/support/jobs.ts';
import { openTestServer, READ, type TestServer } from './support/server.ts';

let testServer: TestServer;

const reboot: Job = {
  summary: 'Reboot hypervisors',
  options: z.object({ limit: z.int().positive().default(5), hosts: z.array(z.string()).optional() }),
  async run(ctx) {
    await ctx.step('plan', { effect: 'read' }, async () => ['hv03']);
    ctx.note({
      subject: 'hypervisor hv11',
      verdict: 'held',
      why: 'disabled by somebody else: "disk swap, ask Kim"',
    });
    ctx.progress(13, 14, 'hypervisors');
    ctx.report({ headline: '13 of 14', sheet: { columns: ['hypervisor', 'n'], rows: [['hv03', 1]] } });
  },
};

const campaign = jobOf(async (ctx) => {
  await ctx.start('hv03', 'quiet', {});
  await ctx.start('hv19', 'waits', {});
});
const waits = jobOf((ctx) =>
  ctx.waitUntil('rest', { why: '2 GPU servers to end', withinMs: 3_600_000 }, async () => undefined),
);

beforeAll(async () => {
  testServer = await openTestServer({
    jobs: {
      reboot,
      campaign,
      waits,
      quiet: jobOf(async () => {}),
      fails: jobOf(() => Promise.reject(new Error('no'))),
    },
    settings:
      'dryRun: false\njobs: { reboot: { armed: { aggregates: [canary] }, schedule: "30 22 * * *", options: { limit: 3 } } }',
  });
  await testServer.engine.start();
});

afterAll(() => testServer.close());

async function ended(id: unknown): Promise<Record<string, unknown>> {
  return eventually(`run ${String(id)} to end`, async () => {
    const { json } = await testServer.ask(`/api/v1/runs/${String(id)}`);
    return ['succeeded', 'failed'].includes(String(json.state)) && json;
  });
}

describe('starting a run', () => {
  it.each([undefined, false, true])(
    'counts as a start by a person only with attended: true (%s)',
    async (attended) => {
      const { json } = await testServer.post('/api/v1/jobs/reboot/runs', { attended });

      expect(isAttended(json.trigger as Trigger)).toBe(attended === true);
      await ended(json.id);
    },
  );

  it('a request to start a run returns the run and its URL, and the run is executed', async () => {
    const started = await testServer.post('/api/v1/jobs/reboot/runs', {
      options: { hosts: ['hv03'] },
      go: true,
    });

    expect(started.status).toBe(201);
    expect(started.headers.get('location')).toBe(`/api/v1/runs/${String(started.json.id)}`);
    expect(started.json).toMatchObject({
      job: 'reboot',
      trigger: { kind: 'http', by: 'kim' },
      options: { limit: 3, hosts: ['hv03'] },
      acting: true,
      definition: 'sha256:test',
    });

    const run = await ended(started.json.id);

    expect(run).toMatchObject({
      state: 'succeeded',
      progress: { done: 13, total: 14, unit: 'hypervisors' },
      notes: [{ subject: 'hypervisor hv11', verdict: 'held' }],
      report: { headline: '13 of 14', sheet: { columns: ['hypervisor', 'n'], rows: [['hv03', 1]] } },
      steps: [{ key: 'plan', state: 'done', effect: 'read', tries: 1 }],
      claims: 1,
      resumes: 0,
    });
    // The API returns every field of the engine's record.
    expect(run).toEqual(JSON.parse(JSON.stringify(await testServer.engine.runs.get(String(run.id)))));
  });

  it('shows the states of the child runs of a run', async () => {
    const id = 'campaign~1';
    await testServer.engine.create({
      job: 'campaign',
      options: {},
      trigger: { kind: 'cli' },
      acting: true,
      id,
    });
    const run = await eventually('the children to be where they get', async () => {
      const { json } = await testServer.ask(`/api/v1/runs/${id}`, { token: READ });
      const states = (json.children as { state: string }[]).map(({ state }) => state);
      return states.join() === 'succeeded,waiting' && json;
    });

    const quiet = await testServer.engine.runs.get(`${id}~hv03`);
    const waiting = (await testServer.engine.runs.get(`${id}~hv19`))?.waiting;
    expect(run.children).toEqual([
      { id: `${id}~hv03`, state: 'succeeded', for: null, since: quiet?.endedAt, until: null },
      {
        id: `${id}~hv19`,
        state: 'waiting',
        for: '2 GPU servers to end',
        since: waiting?.since,
        until: new Date(Date.parse(waiting?.since ?? '') + 3_600_000).toISOString(),
      },
    ]);
  });

  it.each([
    ['with no body at all', undefined, {}],
    ['with an empty body', {}, {}],
    ['with options only', { options: { limit: 1 } }, { limit: 1 }],
  ])('a request %s starts a dry run, and the response says how to make changes', async (_, body, options) => {
    const { status, json } = await testServer.post('/api/v1/jobs/reboot/runs', body);

    expect(status).toBe(201);
    expect(json).toMatchObject({
      acting: false,
      dryRunBecause: 'send "go": true to make changes',
      options: { limit: 3, ...options },
    });
  });

  it('if a run is a dry run although the request set `go`, the API explains why', async () => {
    const { json } = await testServer.post('/api/v1/jobs/quiet/runs', { go: true });

    expect(json).toMatchObject({ acting: false, dryRunBecause: 'quiet is not armed' });
  });

  it.each([
    [
      'an unknown option',
      'reboot',
      { options: { limt: 1 } },
      'options.limt: unknown option, did you mean `limit`?',
      ['options.limt'],
    ],
    [
      'several errors at once',
      'reboot',
      { options: { limit: 0, hosts: 'hv03' } },
      'options.limit: 0 is too small: it must be more than 0; options.hosts: "hv03" is not a list.',
      ['options.limit', 'options.hosts'],
    ],
    ['an unknown key', 'reboot', { goo: true }, 'goo: unknown key, did you mean `go`?', ['goo']],
    ['a string for a boolean', 'reboot', { go: 'yes' }, 'go: "yes" must be true or false.', ['go']],
    ['a list as body', 'reboot', [], 'body: must be a mapping (key: value).', ['body']],
  ])('refuses to start a run with %s', async (_, job, body, detail, paths) => {
    const before = await testServer.engine.runs.list({ limit: 1000 });

    const { status, headers, json } = await testServer.post(`/api/v1/jobs/${job}/runs`, body);

    expect(status).toBe(422);
    expect(headers.get('content-type')).toContain('application/problem+json');
    expect(json).toMatchObject({ type: 'urn:nightshift:problem:faulty-request', status: 422, detail });
    expect((json.faults as { path: string }[]).map(({ path }) => path)).toEqual(paths);
    expect(await testServer.engine.runs.list({ limit: 1000 })).toHaveLength(before.length);
  });

  it('suggests a similar job name when asked to start an unknown job', async () => {
    const { status, json } = await testServer.post('/api/v1/jobs/rebot/runs');

    expect(status).toBe(404);
    expect(json.detail).toBe('There is no job "rebot". Did you mean reboot?');
  });
});

it('passes string options to the job unchanged', async () => {
  const name = ` kernel update, ticket #4711: [x] {y} "q" 'r' \\ & * ! % ~ 0x10 1_000\r\n\t\0 é 😀 `;

  const { json } = await testServer.post('/api/v1/jobs/quiet/runs', { options: { name } });

  expect(await ended(json.id)).toMatchObject({ options: { name } });
});

describe('an Idempotency-Key', () => {
  const ask = (key: string, body: unknown, job = 'quiet') =>
    testServer.post(`/api/v1/jobs/${job}/runs`, body, { 'idempotency-key': key });

  it('starts one run for an Idempotency-Key and body, even for repeated or concurrent requests', async () => {
    const all = await Promise.all(Array.from({ length: 8 }, () => ask('same', { options: { name: 'a' } })));
    const later = await ask('same', { go: false, options: { name: 'a' } });

    expect(new Set(all.map(({ json }) => json.id)).size).toBe(1);
    expect(later.status).toBe(200);
    expect(later.json.id).toBe(all[0]?.json.id);
    expect(await ended(later.json.id)).toMatchObject({ claims: 1 });
  });

  it.each([
    ['other options', { options: { name: 'b' } }, 'quiet'],
    ['another value of go', { options: { name: 'a' }, go: true }, 'quiet'],
    ['another job', { options: { name: 'a' } }, 'fails'],
  ])(
    'rejects a request that reuses an Idempotency-Key with %s, and names the run that the key was used for',
    async (what, body, job) => {
      const first = await ask(`other ${what}`.replaceAll(' ', '-'), { options: { name: 'a' } });

      const second = await ask(`other ${what}`.replaceAll(' ', '-'), body, job);

      expect(first.status).toBe(201);
      expect(second.status).toBe(422);
      expect(second.json.type).toBe('urn:nightshift:problem:key-reused');
      expect(second.json.detail).toContain(String(first.json.id));
    },
  );

  it('an Idempotency-Key can be used again after a rejected request', async () => {
    expect((await ask('refused', { options: { nam: 'a' } })).status).toBe(422);

    expect((await ask('refused', { options: { name: 'a' } })).status).toBe(201);
  });

  it.each(['', 'a b', 'x'.repeat(201)])('rejects the malformed Idempotency-Key %j', async (key) => {
    const { status, json } = await ask(key, {});

    expect(status).toBe(422);
    expect(json.faults).toMatchObject([{ path: 'header.idempotency-key' }]);
  });
});

describe('reading runs', () => {
  it('the API lists jobs with their options, and shows where each job is allowed to make changes', async () => {
    const { json } = await testServer.ask('/api/v1/jobs', { token: READ });

    expect(json.jobs).toHaveLength(5);
    expect(json.jobs).toContainEqual({
      name: 'reboot',
      summary: 'Reboot hypervisors',
      armed: { aggregates: ['canary'] },
      schedule: '30 22 * * *',
      configured: { limit: 3 },
      options: expect.objectContaining({
        properties: expect.objectContaining({ limit: expect.objectContaining({ default: 5 }) }),
      }),
      definition: 'sha256:test',
      health: { state: 'ok' },
    });
  });

  it('lists runs newest first, in pages, filtered by job and state', async () => {
    const ids: unknown[] = [];
    for (let i = 0; i < 7; i += 1) ids.unshift((await testServer.post('/api/v1/jobs/fails/runs')).json.id);
    for (const id of ids) await ended(id);

    const pages: unknown[][] = [];
    let next: string | undefined = '';
    while (next !== undefined) {
      const cursor = next === '' ? '' : `&cursor=${next}`;
      const { status, json } = await testServer.ask(`/api/v1/runs?job=fails&state=failed&limit=3${cursor}`);
      expect(status).toBe(200);
      pages.push((json.runs as { id: string }[]).map(({ id }) => id));
      next = json.next as string | undefined;
    }

    expect(pages.flat()).toEqual(ids);
    expect(pages.slice(0, 2).map((page) => page.length)).toEqual([3, 3]);
    expect((await testServer.ask('/api/v1/runs?job=quiet&state=failed')).json).toEqual({ runs: [] });
  });

  it.each([
    ['limit=0', 'query.limit', '0 is too small: it must be at least 1'],
    ['limit=201', 'query.limit', '201 is too large: it must be at most 200'],
    ['limit=some', 'query.limit', '"some" is not a number'],
    ['limit=1&limit=2', 'query.limit', 'a list is not a number'],
    ['state=done', 'query.state', expect.stringContaining('"done" is not one of queued, running')],
    ['job=rebot', 'query.job', 'unknown job, did you mean `reboot`?'],
    [
      'cursor=x',
      'query.cursor',
      'is not a valid cursor: pass `next` of the previous page, or omit it for the first page',
    ],
    ['jobs=reboot', 'query.jobs', 'unknown key, did you mean `job`?'],
  ])('rejects a request to list runs with the query ?%s', async (query, path, message) => {
    const { status, json } = await testServer.ask(`/api/v1/runs?${query}`);

    expect(status).toBe(422);
    expect(json.faults).toEqual([{ path, message }]);
  });

  it.each(['reboot~1', 'reboot~1:journal', '..%2F..%2Fetc%2Fpasswd', '%00', 'ü', 'x'.repeat(400)])(
    'responds with 404 to requests for the unknown run %s, for its log and for operations on it',
    async (id) => {
      for (const [method, path] of [
        ['GET', ''],
        ['GET', '/log'],
        ['POST', '/cancel'],
      ] as const) {
        const { status, json } = await testServer.ask(`/api/v1/runs/${id}${path}`, { method });
        expect(status).toBe(404);
        expect(json.detail).toContain('There is no run');
      }
    },
  );

  it('the API explains the state of a resource, such as a hypervisor', async () => {
    const { json: run } = await testServer.post('/api/v1/jobs/reboot/runs');
    await ended(run.id);

    const { status, json } = await testServer.ask('/api/v1/why/hypervisor%20hv11', { token: READ });

    expect(status).toBe(200);
    expect(json).toMatchObject({
      at: expect.any(String),
      note: { subject: 'hypervisor hv11', verdict: 'held' },
      queue: [],
    });
    expect((await testServer.ask('/api/v1/why/hypervisor/hv11', { token: READ })).json).toEqual(json);
  });

  it('responds with 404 when asked to explain a resource that no run has recorded', async () => {
    const { status, json } = await testServer.ask('/api/v1/why/hypervisor%20hv%2F99');

    expect(status).toBe(404);
    expect(json.detail).toBe('No run has recorded anything about "hypervisor hv/99".');
  });
});
