/** `pause` and `poll` stop at once when aborted, and `poll` checks one last time at its deadline. */
import { describe, expect, it } from 'vitest';
import { REAL_TIMERS } from '../../../src/core/engine/clock.ts';
import { poll } from '../../../src/core/steps/pause.ts';

const never = new AbortController().signal;
const timers = REAL_TIMERS;

describe('pause', () => {
  it('aborting a pause immediately rejects its promise with the abort reason', async () => {
    const stop = new AbortController();
    const paused = REAL_TIMERS.pause(60_000, stop.signal);

    stop.abort(new Error('handed over'));

    await expect(paused).rejects.toThrow('handed over');
  });

  it('does not start a pause if the signal is already aborted', async () => {
    await expect(REAL_TIMERS.pause(60_000, AbortSignal.abort(new Error('gone')))).rejects.toThrow('gone');
  });
});

describe('poll', () => {
  it('polls until the check returns a result', async () => {
    let looks = 0;
    const look = async (): Promise<string | undefined> => (++looks === 3 ? 'seen' : undefined);

    expect(await poll(look, { everyMs: 1, withinMs: 60_000, signal: never, timers })).toBe('seen');
    expect(looks).toBe(3);
  });

  it('polling runs its check one last time at the deadline, and then gives up', async () => {
    let looks = 0;
    const look = async (): Promise<undefined> => void (looks += 1);

    expect(await poll(look, { everyMs: 30, withinMs: 1, signal: never, timers })).toBeUndefined();
    expect(looks).toBe(2);
  });

  it('stops polling and rethrows if the check throws an error', async () => {
    await expect(
      poll(() => Promise.reject(new Error('503')), { everyMs: 1, withinMs: 60_000, signal: never, timers }),
    ).rejects.toThrow('503');
  });
});
