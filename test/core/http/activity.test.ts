/** The audit trail and log search over HTTP: who did what and why, with filters and gapless paging. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { withChildren } from '../../../src/core/cli/output/fold-runs.ts';
import { jobOf } from '../engine/support/jobs.ts';
import { openTestServer, type TestServer } from './support/server.ts';

let server: TestServer;
let id: string;

beforeAll(async () => {
  server = await openTestServer({
    jobs: {
      parent: jobOf(async (ctx) => {
        ctx.log.info('Checking "disks"');
        for (const key of ['hv01', 'hv02', 'hv03']) await ctx.start(key, 'child', {});
        ctx.report({ headline: 'Three checks started.' });
      }),
      child: jobOf(async (ctx) => {
        if (ctx.runId.endsWith('hv01')) return;
        if (ctx.runId.endsWith('hv03'))
          await ctx.approval('check', { question: 'Check?', withinMs: 3_600_000, otherwise: 'no' });
        ctx.log.warn('a fault', { part: 'disks' });
        throw new Error('broken');
      }),
    },
  });
  id = String((await server.post('/api/v1/jobs/parent/runs')).json.id);
  await server.post(`/api/v1/runs/${id}/approve`, { key: 'go: on', answer: 'no', why: 'too late' });
  await server.engine.workRunTree(id);
  await server.post('/api/v1/freeze', { why: 'storage' });
});

afterAll(() => server.close());

describe('the audit trail', () => {
  const read = async (query: string) => (await server.ask(`/api/v1/activity?${query}`)).json;

  it('the audit log shows who did what, from where and why, and hides daemon events by default', async () => {
    expect((await read('')).entries).toMatchObject([
      { by: 'kim', via: 'api', what: 'froze all jobs', why: 'storage', run: '' },
      { by: 'kim', via: 'api', what: 'answered no to "go: on"', why: 'too late', run: id },
      { by: 'kim', via: 'api', what: expect.stringMatching(/^started a dry run of \w/), run: id },
    ]);
  });

  it.each([
    ['by=lee', 0],
    ['run=parent', 2],
    ['search=FROZE', 1],
    ['search=broken', 0],
    ['search=broken&all=true', 1],
  ])('filters the audit log by %s', async (query, count) => {
    expect((await read(query)).entries).toHaveLength(count);
  });

  it('the next page of the audit log continues without a gap', async () => {
    const first = await read('limit=2');

    expect(await read(`limit=2&cursor=${String(first.next)}`)).toEqual({
      entries: [expect.objectContaining({ what: expect.stringMatching(/^started a dry run of \w/) })],
    });
  });
});

it.each([
  ['text=DISKS', ['Checking "disks"', 'a fault'], true],
  ['text=g%20%22disks', ['Checking "disks"'], true],
  ['text=disks&errors=true', ['a fault'], true],
  ['text=disks&limit=1', ['a fault'], false],
  ['text=message', [], true],
])('searches the logs of a run and its children for %s', async (query, messages, complete) => {
  const { json } = await server.ask(`/api/v1/runs/${id}/log/search?${query}`);

  expect(json).toMatchObject({ lines: messages.map((message) => ({ message })), complete });
});

it('the list of runs collapses child runs under their parent, unless they have failed or are asking a question', async () => {
  const { runs } = server.engine;

  expect(await withChildren(runs, await runs.list({ topLevel: true }))).toMatchObject([
    {
      id,
      headline: 'Three checks started.',
      folded: 'Child runs: 1 succeeded, 1 failed, 1 needs attention.',
    },
    { id: `${id}~hv02`, state: 'failed' },
    { id: `${id}~hv03`, state: 'waiting' },
  ]);
});
