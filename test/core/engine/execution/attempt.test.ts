/** A try whose lease ends just as it begins. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { FenceLost } from '../../../../src/core/engine/errors.ts';
import { Attempts } from '../../../../src/core/engine/execution/attempt.ts';

it('leaves the run without ending the daemon if the lease expires just before a step acts', async () => {
  const unhandled = vi.fn();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  const lease = { isOver: false, held: async () => {} };
  const runLog = { forStep: () => console };
  const run = { runId: 'a-run', resumes: 0, retries: [], runLog, clock: { now: () => new Date() } };
  const attempts = new Attempts({ ...run, lease } as never);
  const fn = vi.fn();
  const attempt = { key: 'act', options: { effect: 'idempotent' }, tries: 1, fn } as never;
  const scope = attempts.scope(attempt);
  lease.isOver = true;

  await expect(attempts.act(attempt, scope)).rejects.toThrow(FenceLost);
  await nextTurn();

  expect([fn.mock.calls, unhandled.mock.calls]).toEqual([[], []]);
});
