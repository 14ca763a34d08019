/** Which breakers close by themselves. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Breaker } from '../../../../../src/core/breakers/breakers.ts';
import { causedBy, open, withoutCause } from '../../../../../src/modules/hypervisors/harm/breakers/causes.ts';

const RESET: Breaker = { state: 'closed', since: 1, why: 'new RAM', by: 'kim' };
const CAUSES = ['a', 'b', 'c'];

it('is open while harm or any cause remains, and otherwise counts failures from its last reset', async () => {
  const event = fc.record({
    does: fc.constantFrom('harm', 'begin', 'end', 'end'),
    cause: fc.constantFrom(...CAUSES),
  });
  await fc.assert(
    fc.property(fc.constantFrom(undefined, RESET), fc.array(event), (first, events) => {
      let breaker = first;
      const remaining = new Set<string>();
      for (const { does, cause } of events) {
        if (does === 'end') {
          breaker = breaker && withoutCause(breaker, cause, 3);
          remaining.delete(cause);
        } else {
          breaker = open(breaker, {
            since: 2,
            why: does,
            causes: does === 'harm' ? undefined : causedBy([cause]),
          });
          remaining.add(does === 'harm' ? does : cause);
        }
        if (remaining.size > 0) expect(breaker?.state).toBe('open');
        else expect([breaker?.state ?? 'closed', breaker?.since ?? 0]).toEqual(['closed', first?.since ?? 0]);
      }
    }),
  );
});

it.for([
  [['d'], 'open'],
  [['a'], 'open'],
  [['a', 'b'], 'open'],
  [['d', 'e'], 'open'],
  [['a', 'd'], 'closed'],
] as const)('with two limits that are exceeded, the end of %j leaves it %s', ([ended, state]) => {
  const first = open(RESET, { since: 2, why: 'too many in a week', causes: causedBy(['a', 'b', 'c'], 2) });
  const both = open(first, { since: 2, why: 'too many in a night', causes: causedBy(['d', 'e'], 1) });

  expect(ended.reduce((breaker, cause) => withoutCause(breaker, cause, 3), both).state).toBe(state);
});

it('names the harm once that has made a suspicion a stop', () => {
  const held = open(RESET, { since: 2, why: 'hv1 does not answer', causes: causedBy(['a']) });

  expect(open(held, { since: 3, why: 'hv2 crashed' })).toEqual({
    state: 'open',
    since: 3,
    why: 'hv2 crashed',
  });
});
