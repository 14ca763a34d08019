/** Cancel, kill, approve, freeze and thaw through the API, and the refusals for runs that have ended. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Json } from '../../../src/core/engine/job.ts';
import { eventually } from '../../support/engine.ts';
import { type Context, gate, jobOf, until } from '../engine/support/jobs.ts';
import { openTestServer, READ, type TestServer } from './support/server.ts';

let testServer: TestServer;
let asked = 0;
let decided: Json | undefined;
const { passed: mended, open: mend } = gate();
let broken = true;

beforeAll(async () => {
  testServer = await openTestServer({
    jobs: {
      works: jobOf((ctx) =>
        ctx.step('work', { effect: 'idempotent', disruptive: true }, ({ revoked, signal }) =>
          until(AbortSignal.any([revoked, signal])),
        ),
      ),
      breaks: jobOf(async (ctx) => {
        await ctx.step('break', { effect: 'idempotent', retry: { tries: 1 } }, async () => {
          if (broken) throw Object.assign(new Error('broken'), { retryable: false });
          await mended;
        });
      }),
      reboots: jobOf(async (ctx: Context) => {
        decided = await ctx.step(
          'reboot',
          { effect: 'once', retry: { tries: 1 } },
          async (): Promise<Json> => {
            asked += 1;
            throw Object.assign(new Error('the line went dead'), { retryable: true });
          },
        );
      }),
      asks: jobOf(async (ctx) => {
        const answer = await ctx.approval('go', { question: 'Go?', withinMs: 60_000, otherwise: 'no' });
        await ctx.step('obey', { effect: 'read' }, async () => answer);
      }),
    },
    settings:
      'dryRun: false\njobs: { works: { armed: true }, breaks: { armed: true }, reboots: { armed: true } }',
  });
  await testServer.engine.start();
});

afterAll(() => testServer.close());

async function start(job: string): Promise<string> {
  const { json } = await testServer.post(`/api/v1/jobs/${job}/runs`, { go: true });
  return z.string().parse(json.id);
}

async function reaches(id: string, state: string): Promise<Record<string, unknown>> {
  return eventually(`${id} to be ${state}`, async () => {
    const { json } = await testServer.ask(`/api/v1/runs/${id}`);
    return json.state === state && json;
  });
}

/** The entries of a run in the audit log. */
async function auditOf(run: string): Promise<{ act: string; by: string; why: string }[]> {
  const redis = testServer.testBed.redis.connect();
  const entries = await redis.xrange('{nightshift}:audit', '-', '+');
  redis.disconnect();
  return entries
    .map(([, fields]) => Object.fromEntries(fields.map((field, i) => [field, fields[i + 1]])))
    .filter((entry) => entry.run === run)
    .map(({ act = '', by = '', why = '' }) => ({ act, by, why }));
}

describe('controlling a run', () => {
  it('the cancel endpoint stops a run gracefully and records the user in the audit log', async () => {
    const id = await start('works');
    await reaches(id, 'running');

    const { status, json } = await testServer.post(`/api/v1/runs/${id}/cancel`, { why: 'wrong night' });
    const run = await reaches(id, 'cancelled');

    expect(status).toBe(200);
    expect(json).toMatchObject({ id, cancel: 'kim: wrong night' });
    expect(run.cancel).toBe('kim: wrong night');
    expect(await auditOf(id)).toContainEqual({ act: 'cancel', by: 'kim', why: 'wrong night' });
    expect(await auditOf(id)).toContainEqual({ act: 'create', by: 'kim', why: '' });
  });

  it('rejects a run id that is crafted to address a different Redis key', async () => {
    const id = await start('works');
    await eventually('its step to begin', async () => (await testServer.engine.stats()).stepsUnderWay === 1);

    const found = await Promise.all(
      ['steps', 'journal', 'notes', 'leases'].map((part) => testServer.ask(`/api/v1/runs/${id}:${part}`)),
    );
    await testServer.post(`/api/v1/runs/${id}/kill`);

    expect(found.map(({ status }) => status)).toEqual([404, 404, 404, 404]);
  });

  it('the kill endpoint ends a run and lists the steps that were in progress', async () => {
    const id = await start('works');
    await eventually('its step to begin', async () => {
      const { json } = await testServer.ask(`/api/v1/runs/${id}`);
      return (json.steps as unknown[]).length === 1;
    });

    const { status, json } = await testServer.post(`/api/v1/runs/${id}/kill`);

    expect(status).toBe(200);
    expect(json).toMatchObject({
      state: 'cancelled',
      error: 'killed by kim',
      steps: [{ key: 'work', state: 'begun' }],
    });
    expect(await auditOf(id)).toContainEqual({
      act: 'kill',
      by: 'kim',
      why: 'no reason given',
    });
  });

  it('the resume endpoint continues a run', async () => {
    const id = await start('breaks');
    await reaches(id, 'failed');
    broken = false;
    mend();

    const { status } = await testServer.post(`/api/v1/runs/${id}/resume`, { why: 'mended' });

    expect(status).toBe(200);
    expect(await reaches(id, 'succeeded')).toMatchObject({ resumes: 1 });
    expect(await auditOf(id)).toContainEqual({ act: 'resume', by: 'kim', why: 'mended' });
  });

  it('the decide endpoint resolves a step with an unknown outcome', async () => {
    const id = await start('reboots');
    await reaches(id, 'needs-decision');
    const early = await testServer.post(`/api/v1/runs/${id}/resume`);

    const decision = { step: 'reboot', happened: 'yes', value: { boot: 2 }, why: 'saw it on the console' };
    const { status } = await testServer.post(`/api/v1/runs/${id}/decide`, decision);
    await reaches(id, 'succeeded');

    expect(early.status).toBe(409);
    expect(early.json.detail).toContain('Step "reboot" needs a decision first');
    expect(status).toBe(200);
    expect(decided).toEqual({ boot: 2 });
    expect(asked).toBe(1);
    expect(await auditOf(id)).toContainEqual({ act: 'decide', by: 'kim', why: 'saw it on the console' });
  });

  it('the approve endpoint answers the question of a run, and only the first answer counts', async () => {
    const id = await start('asks');
    await reaches(id, 'waiting');

    const first = await testServer.post(`/api/v1/runs/${id}/approve`, {
      key: 'go',
      answer: 'yes',
      why: 'looks good',
    });
    await reaches(id, 'succeeded');

    expect(first.status).toBe(200);
    expect(first.json).toEqual({ answer: 'yes', by: 'kim', why: 'looks good' });
    const late = await testServer.post(`/api/v1/runs/${id}/approve`, { key: 'go', answer: 'no' });
    expect(late.status).toBe(409);
    expect(late.json.detail).toBe(`${id} has already ended (succeeded).`);
  });

  it('the approve endpoint accepts an answer before the run exists, and the answer cannot be changed later', async () => {
    const path = '/api/v1/runs/asks~20991124T030000Z/approve';

    const first = await testServer.post(path, { key: 'go', answer: 'no', why: 'not that night' });
    const again = await testServer.post(path, { key: 'go', answer: 'no' });
    const other = await testServer.post(path, { key: 'go', answer: 'yes' });

    expect(first.json).toEqual({ answer: 'no', by: 'kim', why: 'not that night' });
    expect(again.json).toEqual(first.json);
    expect(other.status).toBe(409);
    expect(other.json.detail).toBe('kim has already answered no: "not that night". The first answer counts.');
    expect(
      (await testServer.post('/api/v1/runs/nothing~1/approve', { key: 'go', answer: 'no' })).status,
    ).toBe(404);
  });

  it.each([
    ['cancel', {}, /has already ended \(succeeded\)/],
    ['kill', {}, /has already ended \(succeeded\)/],
    ['resume', {}, /cannot be resumed\. It has succeeded; start a new run/],
    ['decide', { step: 'plan', happened: 'yes' }, /None of its steps needs a decision/],
  ])('the API refuses the action %s for a run that has ended', async (act, body, detail) => {
    const id = (await testServer.engine.runs.list({ state: 'succeeded', limit: 1 }))[0]?.id;

    const { status, json } = await testServer.post(`/api/v1/runs/${id}/${act}`, body);

    expect(status).toBe(409);
    expect(json.type).toBe('urn:nightshift:problem:refused');
    expect(json.detail).toMatch(detail);
  });

  it.each([
    ['cancel', { reason: 'x' }, ['reason']],
    ['kill', { why: 7 }, ['why']],
    ['resume', { why: 'x'.repeat(1001) }, ['why']],
    ['decide', undefined, ['body']],
    ['decide', { happened: 'maybe' }, ['step', 'happened']],
    ['approve', { key: '', answer: 'perhaps' }, ['key', 'answer']],
  ])('the API action %s rejects the invalid body %j', async (act, body, paths) => {
    const { status, json } = await testServer.post(`/api/v1/runs/works~1/${act}`, body);

    expect(status).toBe(422);
    expect((json.faults as { path: string }[]).map(({ path }) => path)).toEqual(paths);
  });
});

describe('controlling the installation', () => {
  it.each([
    ['freeze', 'freeze'],
    ['halt', 'halt'],
    ['thaw', ''],
  ])('the API action %s responds with the new mode of the installation', async (act, mode) => {
    const { status, json } = await testServer.post(`/api/v1/${act}`, { why: 'storm' });

    expect(status).toBe(200);
    expect(json).toMatchObject({ mode, why: mode === '' ? '' : 'kim: storm', since: expect.any(String) });
    expect(await auditOf('')).toContainEqual({ act, by: 'kim', why: 'kim: storm' });
  });

  it('the freeze endpoint pauses disruptive steps, and the thaw endpoint lets them continue', async () => {
    await testServer.post('/api/v1/freeze');
    const id = await start('works');
    const waiting = await reaches(id, 'waiting');

    await testServer.post('/api/v1/thaw');
    await reaches(id, 'running');
    await testServer.post(`/api/v1/runs/${id}/cancel`);

    expect(waiting.waiting).toMatchObject({ for: expect.stringContaining('set by kim') });
  });

  it.each(['freeze', 'halt', 'thaw', 'runs/x/cancel', 'runs/x/kill', 'jobs/works/runs'])(
    'rejects a read-only token for %s',
    async (path) => {
      const { status, json } = await testServer.ask(`/api/v1/${path}`, { method: 'POST', token: READ });

      expect(status).toBe(403);
      expect(json.detail).toBe('The token lee is read-only; this request needs a token with `may: operate`.');
    },
  );

  it('logs which user requested which action', () => {
    expect(testServer.testBed.logged).toContainEqual(
      'HTTP API request {"by":"kim","method":"POST","path":"/api/v1/halt","status":200}',
    );
    expect(testServer.testBed.logged).toContainEqual(
      'HTTP API request {"by":"lee","method":"POST","path":"/api/v1/halt","status":403}',
    );
  });
});
