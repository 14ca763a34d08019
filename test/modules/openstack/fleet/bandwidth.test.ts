/** Migration throughput estimated from past measurements, and the time limit that follows from it. */
import { describe, expect, it } from 'vitest';
import { allowedMs, measure, usualSpeed } from '../../../../src/modules/openstack/fleet/bandwidth.ts';

describe('usualSpeed', () => {
  it.each([
    ['there are no measurements', [], 100],
    ['there are too few measurements', [20, 20, 20, 20], 100],
    ['most migrations were fast and one was slow', [20, 300, 300, 300, 300, 300], 300],
    ['some migrations were slow', [20, 20, 300, 300, 300, 300], 20],
    ['all measurements are implausibly slow', [1, 1, 1, 1, 1], 10],
    ['all measurements are implausibly fast', [9000, 9000, 9000, 9000, 9000], 1000],
  ])('estimates the migration speed when %s', (_, measured, speed) => {
    expect(usualSpeed(measured, 100)).toBe(speed);
  });
});

describe('measure', () => {
  it('keeps the latest thirty measurements of migration speed', () => {
    let measured: readonly number[] = [];
    for (let mb = 1; mb <= 40; mb += 1) measured = measure(measured, mb, 1);

    expect(measured).toEqual(Array.from({ length: 30 }, (_, index) => index + 11));
  });

  it.each([
    [100, 0],
    [0, 10],
    [100, -1],
  ])('ignores a speed measurement of %i MB in %i s', (mb, seconds) => {
    expect(measure([50], mb, seconds)).toEqual([50]);
  });
});

it.each([
  ['twice its expected duration', 30_000, 600_000],
  ['at least the minimum', 100, 300_000],
  ['at most the maximum', 10_000_000, 14_400_000],
])('calculates the timeout of a migration from its size (%s)', (_, mb, ms) => {
  expect(allowedMs(mb, 100, { atLeastSeconds: 300, atMostSeconds: 14_400 })).toBe(ms);
});
