/** Timers keep to times that are too long for those of Node. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { sleep, startInterval, startTimer, timeoutSignal } from '../../../src/core/engine/timer.ts';

const YEAR_MS = 365 * DAY_MS;

// Like the real ones, these timers fire at once if their time is too long.
beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([2 ** 31, 25 * DAY_MS, 60 * DAY_MS, YEAR_MS])(
  'each kind of timer waits exactly %d ms',
  async (ms) => {
    const due = new Set<string>();
    const signal = timeoutSignal(ms);
    startTimer(ms, () => due.add('timer'));
    startInterval(ms, () => due.add('interval'));
    void sleep(ms).then(() => due.add('sleep'));

    await vi.advanceTimersByTimeAsync(ms - 1);
    expect([signal.aborted, due]).toEqual([false, new Set()]);

    await vi.advanceTimersByTimeAsync(1);
    expect([signal.reason, due]).toEqual([
      expect.objectContaining({ name: 'TimeoutError' }),
      new Set(['timer', 'interval', 'sleep']),
    ]);
  },
);

it('can be stopped in a later part of a long wait', async () => {
  const abort = new AbortController();
  const stops = [startTimer(YEAR_MS, () => {}), startInterval(30 * DAY_MS, () => {})];
  const slept = sleep(YEAR_MS, abort.signal);
  await vi.advanceTimersByTimeAsync(100 * DAY_MS);

  for (const stop of stops) stop();
  abort.abort(new Error('enough'));

  await expect(slept).rejects.toThrow('enough');
  expect(vi.getTimerCount()).toBe(0);
});

it('repeats an interval until its own function stops it', () => {
  let count = 0;
  const stop = startInterval(YEAR_MS, () => {
    if (++count === 3) stop();
  });

  vi.advanceTimersByTime(10 * YEAR_MS);

  expect(count).toBe(3);
});
