/** Bounced addresses get no mail until an operator clears them, regardless of letter case. */
import { describe, expect, it } from 'vitest';
import type { DeliveryProblem } from '../../../../src/modules/openstack/owners/delivery-problems.ts';
import {
  type AddressProblem,
  addressKey,
  changedMarks,
  judgeByOutcome,
  markAfter,
  unreachableAddresses,
  withoutRelayFaults,
} from '../../../../src/modules/openstack/owners/undeliverable-addresses.ts';

const seen: AddressProblem = {
  address: 'Alice@Site.example',
  state: 'bounced',
  at: '2026-11-27T10:00:00.000Z',
  why: '5.1.1 no such user',
  source: 'bounce',
  mail: '<patch-compliance.alice.first.20261127@example.org>',
};

function mark(change: Partial<DeliveryProblem>): DeliveryProblem {
  return { state: 'bounced', since: '2026-11-20T10:00:00.000Z', why: 'before', source: 'bounce', ...change };
}

describe('undeliverable addresses', () => {
  it('matches mail addresses regardless of case', () => {
    expect(addressKey(' Alice@Site.example ')).toBe('alice@site.example');
  });

  it('marks an address that bounces as undeliverable, and stores the reason', () => {
    expect(markAfter(seen, undefined)).toEqual({
      state: 'bounced',
      since: seen.at,
      why: '5.1.1 no such user',
      source: 'bounce',
      mail: '<patch-compliance.alice.first.20261127@example.org>',
    });
  });

  it.each([
    { known: 'bounced', sees: 'bounced', news: false },
    { known: 'bounced', sees: 'complained', news: false },
    { known: 'bounced', sees: 'doubtful', news: false },
    { known: 'complained', sees: 'bounced', news: true },
    { known: 'complained', sees: 'complained', news: false },
    { known: 'doubtful', sees: 'complained', news: true },
    { known: 'doubtful', sees: 'doubtful', news: false },
    { known: 'doubtful', sees: 'bounced', news: true },
  ] as const)(
    'decides whether a delivery report changes the state of an address (current mark: $known, report: $sees, changed: $news)',
    ({ known, sees, news }) => {
      const { state = known } = markAfter({ ...seen, state: sees }, mark({ state: known })) ?? {};

      expect(state).toBe(news ? sees : known);
    },
  );

  it('marks a cleared address as undeliverable again only for problems that happen after it was cleared', () => {
    const cleared = mark({ state: 'clear', source: 'person', by: 'kim' });
    expect(markAfter({ ...seen, at: '2026-11-20T09:59:59.999Z' }, cleared)).toBeUndefined();
    expect(markAfter({ ...seen, at: cleared.since }, cleared)).toBeUndefined();
    expect(markAfter(seen, cleared)).toMatchObject({ state: 'bounced', since: seen.at });
  });

  it('blocks mail only to addresses that have bounced', () => {
    const states = ['bounced', 'complained', 'doubtful', 'clear'] as const;
    const marks = new Map(states.map((state) => [state, mark({ state, why: '5.1.1 no such user' })]));

    expect([...unreachableAddresses({ marks, refusals: new Map() }, new Date(seen.at))]).toEqual([
      ['bounced', '5.1.1 no such user'],
    ]);
  });
});

describe('mail that comes back for a reason that may pass', () => {
  const on = (day: number) => new Date(Date.parse(seen.at) + day * 86_400_000).toISOString();
  const ALICE = addressKey(seen.address);
  const CASES = [
    ['on one day', [0], false],
    ['many times within a day', [0, 0.1, 0.2, 0.6, 0.9], false],
    ['on three days in a row', [0, 1, 2], false],
    ['on a Friday and the next Monday', [0, 3], false],
    ['now and then', [0, 1, 20, 21, 40], false],
    ['on four days in a row', [0, 1, 2, 3], true],
    ['before and after a weekend', [0, 1, 4], true],
    ['at each run of a weekly job', [0, 7, 14], true],
  ] as const;

  it.each(CASES)('is judged by its outcome if it bounces %s', (_, days, isUnreachable) => {
    let marks = new Map<string, DeliveryProblem>();
    for (const day of days) {
      const problems = judgeByOutcome([{ ...seen, state: 'doubtful', at: on(day) }], marks);
      marks = new Map([...marks, ...changedMarks(problems, marks)]);
    }

    expect(unreachableAddresses({ marks, refusals: new Map() }, new Date(on(days.at(-1)!))).has(ALICE)).toBe(
      isUnreachable,
    );
  });

  it.each(CASES)('is judged in the same way if the relay refuses it %s', (_, days, isUnreachable) => {
    const [at, earlier] = [on(days.at(-1)!), days.slice(0, -1).map(on)];
    const refusals = new Map([
      [ALICE, { address: seen.address, reply: '552 5.2.2 Mailbox full', mail: '', at, earlier }],
    ]);

    expect(unreachableAddresses({ marks: new Map(), refusals }, new Date(at)).has(ALICE)).toBe(isUnreachable);
  });

  it.each([
    ['is blocked for two weeks', [], 16.9, true],
    ['is tried again after two weeks', [], 17, false],
    ['is blocked again at once if that try comes back', [[18, 'doubtful']], 31, true],
    ['is tried again two weeks after that try', [[18, 'doubtful']], 32, false],
    ['is not blocked by a single doubt much later', [[60, 'doubtful']], 61, false],
    ['stays blocked once it is said not to exist', [[5, 'bounced']], 400, true],
  ] as const)('after four days of doubts, an address %s', (_, later, day, isUnreachable) => {
    let marks = new Map<string, DeliveryProblem>();
    for (const [at, state] of [...[0, 1, 2, 3].map((n) => [n, 'doubtful'] as const), ...later])
      marks = new Map([
        ...marks,
        ...changedMarks(judgeByOutcome([{ ...seen, state, at: on(at) }], marks), marks),
      ]);

    expect(unreachableAddresses({ marks, refusals: new Map() }, new Date(on(day))).has(ALICE)).toBe(
      isUnreachable,
    );
  });

  it('counts only from when an operator has cleared the address', () => {
    const marks = new Map([[ALICE, mark({ state: 'clear', since: on(2.5) })]]);
    const problems = [0, 1, 2, 3].map((day): AddressProblem => ({ ...seen, state: 'doubtful', at: on(day) }));

    expect(changedMarks(judgeByOutcome(problems, marks), marks).get(ALICE)?.state).toBe('doubtful');
  });
});

it.each([
  { refused: 4, reached: 0, state: 'bounced' },
  { refused: 5, reached: 0, state: 'doubtful' },
  { refused: 5, reached: 40, state: 'bounced' },
  { refused: 41, reached: 40, state: 'doubtful' },
])(
  'marks $refused recipients with the same refusal as $state if $reached others were reached',
  ({ refused, reached, state }) => {
    const problems = Array.from({ length: refused }, (_, n): AddressProblem => {
      const address = `${'a'.repeat(n + 1)}@example.org`;
      const why = `550 5.1.1 <${address}>: Recipient address rejected: User unknown`;
      return { address, why, state: 'bounced', source: 'refusal', at: '2026-11-20T09:00:00Z' };
    });

    expect(new Set(withoutRelayFaults(problems, reached).map((one) => one.state))).toEqual(new Set([state]));
  },
);
