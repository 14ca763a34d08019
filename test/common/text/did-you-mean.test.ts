/** Suggestions for mistyped words: the nearest match, or none if nothing is close. */
import { describe, expect, it } from 'vitest';
import { didYouMean } from '../../../src/common/text/did-you-mean.ts';

describe('didYouMean', () => {
  it.each([
    { slip: 'a letter left out', word: 'limt', meant: 'limit' },
    { slip: 'an extra letter', word: 'limmit', meant: 'limit' },
    { slip: 'a wrong letter', word: 'linit', meant: 'limit' },
    { slip: 'two letters swapped', word: 'limti', meant: 'limit' },
    { slip: 'different capitalization', word: 'STARTBY', meant: 'startBy' },
    { slip: 'a swap in a short word', word: 'no', meant: 'on' },
    { slip: 'two typos in a long word', word: 'Europ/Londno', meant: 'Europe/London' },
  ])('suggests the intended word after a typo ($slip): $word', ({ word, meant }) => {
    expect(didYouMean(word, ['hosts', 'limit', 'startBy', 'on', 'Europe/London'])).toBe(meant);
  });

  it.each(['colour', 'x', ''])('suggests nothing if no known word is similar to "%s"', (word) => {
    expect(didYouMean(word, ['limit', 'hosts', 'armed'])).toBeUndefined();
  });

  it('suggests the closer of two similar words', () => {
    expect(didYouMean('renewMz', ['renewals', 'leaseMs', 'renewMs'])).toBe('renewMs');
  });
});
