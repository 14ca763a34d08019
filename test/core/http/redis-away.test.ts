/** The API and console while a real Redis is down, and after it returns with or without its data. */
// @module-tag slow

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { LIMITS } from '../../../src/core/http/limits.ts';
import { eventually } from '../../support/engine.ts';
import { CLI, type Gate, gate, jobOf } from '../engine/support/jobs.ts';
import { privatePid } from '../engine/support/redis-server.ts';
import { openEvents } from './support/events.ts';
import { OPERATE, openTestServer, type TestServer } from './support/server.ts';

let testServer: TestServer;
let talking: Gate;

beforeAll(async () => {
  talking = gate();
  testServer = await openTestServer({
    jobs: {
      quiet: jobOf(async () => {}),
      talks: jobOf(async (ctx) => {
        ctx.log.info('before');
        await talking.passed;
        ctx.log.info('meanwhile');
      }),
    },
    limits: { ...LIMITS, pollMs: 20 },
  });
});

afterAll(() => testServer.close());

function pauseRedis(): void {
  process.kill(privatePid(testServer.testBed.stateDir), 'SIGSTOP');
}

function resumeRedis(): void {
  process.kill(privatePid(testServer.testBed.stateDir), 'SIGCONT');
}

describe('while Redis is not responding', () => {
  beforeEach(pauseRedis);
  afterEach(resumeRedis);

  it.each([
    ['GET', '/readyz'],
    ['GET', '/api/v1/runs'],
    ['GET', '/api/v1/runs/quiet~1'],
    ['GET', '/api/v1/runs/quiet~1/log'],
    ['GET', '/api/v1/why/x'],
    ['POST', '/api/v1/jobs/quiet/runs'],
    ['POST', '/api/v1/runs/quiet~1/cancel'],
    ['POST', '/api/v1/freeze'],
  ])(
    'the response to %s %s says that Redis is not responding and that nothing was done',
    async (method, path) => {
      const { status, headers, json } = await testServer.ask(path, { method });

      expect(status).toBe(503);
      expect(headers.get('retry-after')).toBe('2');
      expect(json).toMatchObject({ type: 'urn:nightshift:problem:unavailable' });
      expect(json.detail).toMatch(/^Redis is not responding, so (nothing|there is no data)/);
    },
  );

  it('shows a page that explains the Redis outage and reloads when Redis is back', async () => {
    const { status, text } = await testServer.ask('/');

    expect(status).toBe(503);
    expect(text).toMatch(/data-events=.*Redis is not responding.*Servers keep running/s);
  });

  it('answers many concurrent requests during a Redis outage', async () => {
    const all = await Promise.all(Array.from({ length: 100 }, () => testServer.ask('/api/v1/runs')));

    expect(new Set(all.map(({ status }) => status))).toEqual(new Set([503]));
  });

  it('still serves the health check, jobs, the OpenAPI document and process metrics during a Redis outage', async () => {
    const answers = await Promise.all(
      ['/healthz', '/api/v1/jobs', '/api/openapi.json', '/metrics'].map((path) => testServer.ask(path)),
    );

    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
    expect(answers[3]?.text).toMatch(/^nightshift_redis_up 0$/m);
    expect(answers[3]?.text).not.toMatch(/^nightshift_(runs|daemons|mails_waiting|frozen|job_failing)\b/m);
  });
});

describe('when Redis is back', () => {
  it('the API responds again when Redis is back, and does not execute the requests that it refused', async () => {
    pauseRedis();
    const refused = await testServer.post('/api/v1/jobs/quiet/runs', { options: { name: 'refused' } });
    resumeRedis();

    const { status } = await eventually('an answer', async () => {
      const answer = await testServer.ask('/readyz');
      return answer.status === 200 && answer;
    });
    const started = await testServer.post('/api/v1/jobs/quiet/runs', { options: { name: 'asked again' } });

    expect(refused.status).toBe(503);
    expect(status).toBe(200);
    expect(started.status).toBe(201);
    const runs = await testServer.engine.runs.list({ job: 'quiet' });
    expect(runs.map(({ options }) => options)).toEqual([{ name: 'asked again' }]);
  });

  it('a log stream continues when Redis is back', async () => {
    const id = await testServer.engine.create({ job: 'talks', ...CLI });
    const working = testServer.engine.work(id);
    const headers = { authorization: `Bearer ${OPERATE}` };
    const stream = await openEvents(`${testServer.url}/api/v1/runs/${id}/log`, headers);
    const first = await stream.next();

    pauseRedis();
    talking.open();
    const second = await stream.next();
    resumeRedis();
    const end = await stream.next();
    await working;

    expect(first?.data).toContain('"message":"before"');
    expect(second?.data).toContain('"message":"meanwhile"');
    expect(end).toEqual({ event: 'end', data: '{"state":"succeeded"}' });
  });
});

describe('when Redis has lost data', () => {
  it('after Redis has lost data, refuses to start runs, explains what to do, and still shows existing runs', async () => {
    const other = await openTestServer({ jobs: { quiet: jobOf(async () => {}) } });
    const { json: run } = await other.post('/api/v1/jobs/quiet/runs');
    const redis = other.testBed.redis.connect();
    await redis.hset('{nightshift}:meta', 'epoch', 'another');

    const started = await other.post('/api/v1/jobs/quiet/runs');
    const ready = await other.ask('/readyz');
    const shown = await other.ask(`/api/v1/runs/${String(run.id)}`);
    const metrics = await other.ask('/metrics');
    redis.disconnect();
    await other.close();

    expect(started.status).toBe(503);
    expect(started.json.detail).toMatch(/nightshift accept-redis\.?$/);
    expect(ready.status).toBe(503);
    expect(ready.json.detail).toContain('has lost Nightshift data');
    expect(shown.json).toMatchObject({ id: run.id, state: 'queued' });
    expect(metrics.text).toMatch(/^nightshift_redis_doubted 1$/m);
  });
});
