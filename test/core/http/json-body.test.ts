/** Limits on JSON request bodies, such as their nesting depth. */
import { describe, expect, it } from 'vitest';
import { findJsonFault } from '../../../src/core/http/json-body.ts';

function nested(times: number): unknown {
  let value: unknown = 1;
  for (let i = 0; i < times; i += 1) value = i % 2 === 0 ? [value] : { key: value };
  return value;
}

describe('a JSON request body', () => {
  it.each([
    ['plain', { a: [1, 'two', null, true, 'ü 🙂'] }, undefined],
    ['the maximum nesting', nested(32), undefined],
    ['one level too much nesting', nested(33), 'is nested more than 32 levels deep'],
    ['far too much nesting', nested(100_000), 'is nested more than 32 levels deep'],
    ['an unpaired surrogate', ['\ud83d'], 'contains invalid Unicode: an unpaired surrogate'],
    ['an unpaired surrogate in a key', { '\ude42': 1 }, 'contains invalid Unicode: an unpaired surrogate'],
    ['an infinite number', { a: JSON.parse('1e999') as number }, 'contains a number that is too large'],
  ])('applies the limits for JSON request bodies to a body with %s', (_, value, fault) => {
    expect(findJsonFault(value)).toBe(fault);
  });
});
