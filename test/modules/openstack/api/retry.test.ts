/** When the client retries, and how long it waits. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OpenStackError } from '../../../../src/modules/openstack/api/error.ts';
import { type FailedCall, pauseBeforeRetry, TIMING } from '../../../../src/modules/openstack/api/retry.ts';

function failed(status: number | string, more: Partial<FailedCall> = {}, retryAfterMs?: number): FailedCall {
  const fault =
    typeof status === 'number'
      ? {
          retryable: ![400, 403].includes(status),
          status,
          ...(retryAfterMs !== undefined && { retryAfterMs }),
        }
      : { retryable: true, cause: Object.assign(new Error(), { code: status }) };
  const error = new OpenStackError('failed', fault);
  return { error, idempotent: true, tries: 1, elapsedMs: 0, timing: TIMING, random: 1, ...more };
}

describe('the delay before a retry', () => {
  it.each([
    ['500 ms after the first attempt', failed(500), 500],
    ['at least half of the base delay after jitter', failed(500, { random: 0 }), 250],
    ['twice as long after the second attempt', failed(500, { tries: 2 }), 1000],
    ['at most 20 s', failed(500, { tries: 30 }), 20_000],
    ['Retry-After if it is longer than the backoff', failed(429, {}, 7000), 7000],
    ['the backoff if Retry-After is shorter', failed(429, {}, 10), 500],
    ['no retry if Retry-After exceeds the remaining time', failed(429, {}, 31_000), undefined],
    ['no retry after the time limit', failed(500, { elapsedMs: 29_600 }), undefined],
    ['no retry after a conflict, which the caller must handle', failed(409), undefined],
    ['no retry after a permanent error', failed(403), undefined],
  ])('chooses the delay before an OpenStack request is retried: %s', (_, attempt, ms) => {
    expect(pauseBeforeRetry(attempt)).toBe(ms);
  });

  it.each([
    [429, true],
    [503, true],
    ['ECONNREFUSED', true],
    ['ECONNRESET', false],
    ['ETIMEDOUT', false],
    [500, false],
    [502, false],
    [504, false],
    [409, false],
  ])('decides whether a non-idempotent request is retried after %s: %s', (status, comes) => {
    expect(pauseBeforeRetry(failed(status, { idempotent: false })) !== undefined).toBe(comes);
  });

  it('never waits beyond the time limit before a retry, and never waits less than Retry-After asks', async () => {
    const times = fc.record({
      tries: fc.integer({ min: 1, max: 40 }),
      elapsedMs: fc.integer({ min: 0, max: 45_000 }),
      random: fc.double({ min: 0, max: 1, noNaN: true }),
    });
    await fc.assert(
      fc.property(times, fc.integer({ min: 0, max: 45_000 }), (more, askedMs) => {
        const pause = pauseBeforeRetry(failed(503, more, askedMs));

        if (pause === undefined) return;
        expect(pause).toBeGreaterThanOrEqual(askedMs);
        expect(more.elapsedMs + pause).toBeLessThanOrEqual(TIMING.retryForMs);
      }),
    );
  });
});
