/** Sentences leave out a reason that nobody gave. */
import { expect, it } from 'vitest';
import { NO_REASON, quoteReason, withoutNoReason, withReason } from '../../src/common/text/no-reason.ts';

it('adds a reason only if there is one', () => {
  expect(withReason('cancelled by kim', 'wrong host')).toBe('cancelled by kim: wrong host');
  expect(withReason('cancelled by kim', NO_REASON)).toBe('cancelled by kim');
});

it.each([
  ['cancelled by kim: no reason given', 'cancelled by kim'],
  ['the end of the freeze (kim: no reason given)', 'the end of the freeze (kim)'],
  ['kim decided: yes (no reason given)', 'kim decided: yes'],
  ['kim: no reason given by the vendor', 'kim: no reason given by the vendor'],
])('shows the stored text "%s" as "%s"', (stored, shown) => {
  expect(withoutNoReason(stored)).toBe(shown);
});

it.each([
  ['disk swap', 'kim has claimed it: "disk swap"'],
  ['no reason given', 'kim has claimed it'],
  ['', 'kim has claimed it'],
])('quotes the reason %j of a person, if there is one', (reason, text) => {
  expect(quoteReason('kim has claimed it', reason)).toBe(text);
});
