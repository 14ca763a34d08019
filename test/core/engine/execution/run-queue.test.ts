/** Long runs hold up no others. Under a limit, work that has begun goes first, and the queue is explained. */
// @module-tag slow
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Engine, EngineOptions } from '../../../../src/core/engine/engine.ts';
import type { StepCommand } from '../../../../src/core/engine/job.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { CLI, gate, jobOf, KIM } from '../support/jobs.ts';

let testBed: TestBed;
beforeEach(async () => {
  testBed = await openTestBed();
});
afterEach(() => testBed.close());

const inState = (engine: Engine, id: string, state: string) =>
  eventually(`${id} to be ${state}`, async () => (await engine.runs.state(id)) === state);

const RSYNC: StepCommand = { host: 'db1', text: 'rsync', stop: async () => ({ kind: 'stopped', text: '' }) };

/** A daemon that is busy with long copies, while the run `restart` has stopped a service and is waiting. */
async function busyDaemon(copies: number, options: Partial<EngineOptions<object>>, command?: StepCommand) {
  const [copied, did] = [gate(), [] as string[]];
  const jobs = {
    copy: jobOf((ctx) => ctx.step('copy', { effect: 'idempotent', command }, () => copied.passed)),
    check: jobOf(async () => void did.push('check')),
    restart: jobOf((ctx) => ctx.sleep('rest', 3_600_000).finally(() => did.push('cleanup'))),
  };
  const { engine } = await testBed.engine(jobs, options);
  const restart = await engine.create({ job: 'restart', ...CLI });
  await engine.work(restart);
  for (let i = 0; i < copies; i += 1) await engine.create({ job: 'copy', ...CLI });
  await engine.start();
  await eventually('all copies', async () => (await engine.stats()).stepsUnderWay === copies);
  return { engine, restart, did, endCopies: copied.open };
}

const CHECK = { check: jobOf(async () => {}) };

it.each([
  ['passes its message to the daemon', '+publish'],
  ['adds its message to the queue itself if Redis forbids channels', '-publish'],
])('a command %s, so its run does not wait for the periodic check', async (_, permission) => {
  const redis = testBed.redis.connect();
  const daemon = await testBed.engine(CHECK, { timings: { reconcileMs: 3_600_000 } });
  const command = await testBed.engine(CHECK, { isCommand: true });
  await daemon.engine.start();
  await eventually('the daemon to subscribe', async () => (await redis.pubsub('CHANNELS')).length > 0);

  try {
    await redis.acl('SETUSER', 'default', permission);
    await inState(command.engine, await command.engine.create({ job: 'check', ...CLI }), 'succeeded');
  } finally {
    await redis.acl('SETUSER', 'default', '+@all');
    redis.disconnect();
  }
});

it('by default, 50 long commands delay neither a scheduled check nor the cleanup of another run', async () => {
  const { engine, restart, did } = await busyDaemon(50, {}, RSYNC);

  const check = await engine.create({ job: 'check', ...CLI, trigger: { kind: 'cron' } });
  await inState(engine, check, 'succeeded');
  await engine.control.cancel(restart, KIM);
  await inState(engine, restart, 'cancelled');

  expect(did).toEqual(['check', 'cleanup']);
});

it('by default, eight busy runs hold back a new run, but no cleanup', async () => {
  const { engine, restart, did, endCopies } = await busyDaemon(8, {});

  const check = await engine.create({ job: 'check', ...CLI });
  await engine.control.cancel(restart, KIM);
  await inState(engine, restart, 'cancelled');
  expect(did).toEqual(['cleanup']);

  endCopies();
  await inState(engine, check, 'succeeded');
});

it('under a limit, queued runs say why, operators hear once, and a run that has begun goes first', async () => {
  const { engine, restart, did, endCopies } = await busyDaemon(
    1,
    {
      concurrency: 1,
      alertMail: ({ kind }) => ({ to: ['ops@example.org'], subject: kind, text: '' }),
    },
    RSYNC,
  );
  const check = await engine.create({ job: 'check', ...CLI });
  await engine.control.cancel(restart, KIM);

  const redis = testBed.redis.connect();
  for (const id of [check, restart]) await redis.zincrby('{nightshift}:open', -60_000, id);
  for (const id of [check, restart])
    await eventually('the reason', async () => (await engine.runs.get(id))?.waiting?.code === 'worker');
  await redis
    .multi([check, restart].map((id) => ['hincrby', `{nightshift}:run:${id}`, 'waitingSince', '-3600000']))
    .exec();
  redis.disconnect();
  await eventually('the alert', async () => testBed.sent.length > 0);
  expect(did).toEqual([]);
  endCopies();
  await inState(engine, check, 'succeeded');
  await engine.sendMails();

  expect(did).toEqual(['cleanup', 'check']);
  expect(testBed.sent.map(({ subject }) => subject)).toEqual(['waiting']);
});
