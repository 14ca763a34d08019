/** Time zone names that are accepted, and the explanations for those that are not. */
import { describe, expect, it } from 'vitest';
import { zoneFault } from '../../../src/common/time/time-forms.ts';

describe('zoneFault', () => {
  it.each([
    'UTC',
    'Europe/London',
    'America/Argentina/Buenos_Aires',
    'GMT',
    'CET',
    'EST5EDT',
    'Singapore',
    '+01:00',
  ])('accepts the time zone %s and interprets it correctly', (zone) => {
    expect(zoneFault(zone)).toBeUndefined();
  });

  it.each([
    ['BST', '"BST" is an ambiguous time zone name, did you mean `Europe/London`?'],
    ['bst', '"bst" is an ambiguous time zone name, did you mean `Europe/London`?'],
    ['EST', '"EST" is an ambiguous time zone name, did you mean `America/New_York`?'],
    ['PST', '"PST" is an ambiguous time zone name, did you mean `America/Los_Angeles`?'],
    ['JST', '"JST" is an ambiguous time zone name, did you mean `Asia/Tokyo`?'],
    ['US/Pacific-New', '"US/Pacific-New" is not a known time zone, did you mean `America/Los_Angeles`?'],
    ['2027-01-01T00:00Z', '"2027-01-01T00:00Z" is not a known time zone; use a name such as Europe/London'],
    ['IST', '"IST" is an ambiguous time zone name; use a name such as Europe/London'],
    ['AST', '"AST" is an ambiguous time zone name; use a name such as Europe/London'],
    ['CST', '"CST" is an ambiguous time zone name; use a name such as Europe/London'],
    ['EDT', '"EDT" is not a known time zone, did you mean `America/New_York`?'],
    ['Europe/Londn', '"Europe/Londn" is not a known time zone, did you mean `Europe/London`?'],
    ['Middle-Earth', '"Middle-Earth" is not a known time zone; use a name such as Europe/London'],
    ['', '"" is not a known time zone; use a name such as Europe/London'],
  ])('rejects the time zone "%s" with the error: %s', (zone, fault) => {
    expect(zoneFault(zone)).toBe(fault);
  });
});
