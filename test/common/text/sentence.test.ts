/** Reasons are joined as sentences of their own, and never wrapped in each other. */
import { expect, it } from 'vitest';
import { messageOf } from '../../../src/common/errors.ts';
import { joinClauses } from '../../../src/common/text/sentence.ts';

it.each([
  [['it failed', 'the disk is full'], 'it failed. The disk is full'],
  [['it failed.', undefined, 'cannot read the key'], 'it failed. Cannot read the key'],
  [
    ['2.4 is withdrawn: "It loses data."', 'the update stops'],
    '2.4 is withdrawn: "It loses data." The update stops',
  ],
  [['kim has claimed it: "disk swap"', 'it stays'], 'kim has claimed it: "disk swap". It stays'],
  [['it failed', 'hv01 is down'], 'it failed. hv01 is down'],
  [['it failed', 'update failed on hv01'], 'it failed. update failed on hv01'],
  [['it failed', 'left disabled for a person: hv02'], 'it failed. Left disabled for a person: hv02'],
])('joins the clauses %j without changing the case of a name', (clauses, text) => {
  expect(joinClauses(...clauses)).toBe(text);
});

it('does not repeat the cause of an error whose message has it as a sentence', () => {
  const cause = new Error('the disk is full');

  expect(messageOf(new Error(joinClauses('it failed', cause.message), { cause }))).toBe(
    'it failed. The disk is full',
  );
});
