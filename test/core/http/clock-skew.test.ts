/** A daemon with a wrong clock still executes requested runs, and reports why its schedules are paused. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { jobOf } from '../engine/support/jobs.ts';
import { openTestServer, type TestServer } from './support/server.ts';

let testServer: TestServer;

beforeAll(async () => {
  testServer = await openTestServer({
    jobs: { often: jobOf(async () => {}) },
    engine: { clock: { now: () => new Date(Date.now() + 90_000), realMs: (ms) => ms, isReal: true } },
  });
  await testServer.engine.start();
});

afterAll(() => testServer.close());

it('a daemon with a wrong clock executes requested runs and says why its schedules are paused', async () => {
  const ready = await testServer.ask('/readyz');
  const schedule = await testServer.ask('/api/v1/schedule');
  const started = await testServer.post('/api/v1/jobs/often/runs', {});

  const why = "its clock is 90 s ahead of the Redis server's clock";
  expect(ready).toMatchObject({ status: 200, json: { status: 'ready', schedulesHeld: why } });
  expect(schedule.json.held).toEqual([{ daemon: expect.stringContaining(`.${process.pid}.`), why }]);
  expect(started.status).toBe(201);
  expect(
    testServer.testBed.logged.filter((line) => line.startsWith('schedules paused: clock skew')),
  ).toHaveLength(1);
});
