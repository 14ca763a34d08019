/** An invalid schedule is reported everywhere and delays no other job. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { CronJob } from '../../../src/core/engine/cron.ts';
import { jobOf } from '../engine/support/jobs.ts';
import { openTestServer, READ, type TestServer } from './support/server.ts';

let testServer: TestServer;

const at = (job: string, cron: string): CronJob => ({
  job,
  cron,
  zone: 'UTC',
  overlap: 'queue',
  catchUp: 'none',
  options: {},
  acting: false,
});
const FAULT = { job: 'broken', why: '"every" is not a valid minute (0–59)' };

beforeAll(async () => {
  const job = jobOf(async () => {});
  testServer = await openTestServer({
    jobs: { broken: job, often: job },
    engine: {
      schedules: [at('broken', 'every night at two am'), at('often', '* * * * *')],
      alertMail: ({ kind, job }) => ({ to: ['ops@example.org'], subject: `${kind} ${job}`, text: '' }),
    },
  });
});

afterAll(() => testServer.close());

it('an invalid schedule is reported everywhere, and does not delay other jobs', async () => {
  const start = Math.floor(Date.now() / 60_000) * 60_000 + 1000;
  for (const minute of [0, 1, 2]) await testServer.engine.cron.tick(new Date(start + minute * 60_000));
  await testServer.engine.sendMails();

  expect((await testServer.engine.cron.history()).map(({ job }) => job)).toEqual(['often', 'often']);
  expect(testServer.testBed.sent.map(({ subject }) => subject)).toEqual(['unscheduled broken']);
  expect(
    testServer.testBed.logged.filter((line) => line.includes('invalid schedule: the job is not started')),
  ).toHaveLength(1);
  expect((await testServer.ask('/readyz', { token: null })).json).toEqual({ status: 'ready' });
  expect(await testServer.ask('/readyz')).toMatchObject({
    status: 200,
    json: { status: 'ready', scheduleFaults: [FAULT] },
  });
  const schedule = await testServer.ask('/api/v1/schedule?next=1');
  expect(schedule.json).toMatchObject({ ahead: [{ job: 'often' }], scheduleFaults: [FAULT] });
  const authorization = `Basic ${Buffer.from(`kim:${READ}`).toString('base64')}`;
  const page = await testServer.ask('/', { token: null, headers: { authorization } });
  expect(page.status).toBe(200);
  expect(page.text).toContain('The schedule of &#34;Broken&#34; is not working');
});
