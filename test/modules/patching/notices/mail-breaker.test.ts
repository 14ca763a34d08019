/** The breaker for mails to owners: when it opens, and that earlier bounces are ignored after a reset. */
import { describe, expect, it } from 'vitest';
import type { DeliveryProblem } from '../../../../src/modules/openstack/owners/delivery-problems.ts';
import { type MailsSeen, openMailBreaker } from '../../../../src/modules/patching/notices/mail-breaker.ts';

const RULE = { days: 14, mails: 20, bouncedPercent: 10, complainedPercent: 2 };
const NOW = new Date('2026-11-27T09:00:00Z');
const NONE: MailsSeen = {
  marks: [],
  refusals: [],
  mailed: new Map([
    ['20261126', 60],
    ['20261125', 40],
  ]),
  breaker: undefined,
  now: NOW,
};

function marks(count: number, more: Partial<DeliveryProblem> = {}): DeliveryProblem[] {
  return Array.from({ length: count }, (_, n) => ({
    state: 'bounced',
    since: '2026-11-26T10:00:00.000Z',
    why: 'no such user',
    source: 'bounce',
    mail: `<patch-compliance.a${n}.first.20261126@host>`,
    ...more,
  }));
}

function refusals(count: number) {
  return marks(count).map(({ mail = '', since }, n) => ({
    address: `a${n}@x`,
    reply: '550',
    at: since,
    mail,
  }));
}

describe('the circuit breaker for patch notices', () => {
  it.each([
    { what: 'bounces reach the limit', seen: { marks: marks(10) }, open: false },
    { what: 'bounces exceed the limit', seen: { marks: marks(11) }, open: true },
    {
      what: 'relay and mailbox report the same mails',
      seen: { marks: marks(8), refusals: refusals(8) },
      open: false,
    },
    { what: 'refusals by the relay exceed the limit', seen: { refusals: refusals(11) }, open: true },
    { what: 'two recipients complain', seen: { marks: marks(2, { state: 'complained' }) }, open: false },
    { what: 'three recipients complain', seen: { marks: marks(3, { state: 'complained' }) }, open: true },
    {
      what: 'mails of other jobs bounce',
      seen: { marks: marks(50, { mail: '<reboot.x@host>' }) },
      open: false,
    },
    {
      what: 'the bounces are old',
      seen: { marks: marks(50, { since: '2026-11-01T10:00:00.000Z' }) },
      open: false,
    },
    {
      what: 'few mails were sent',
      seen: { marks: marks(19), mailed: new Map([['20261126', 19]]) },
      open: false,
    },
  ])(
    'decides whether bounces open the circuit breaker for notices (expected: $open) when $what',
    ({ seen, open }) => {
      expect(openMailBreaker({ ...NONE, ...seen }, RULE) !== undefined).toBe(open);
    },
  );

  it('gives the bounce rate as the reason when the circuit breaker opens', () => {
    expect(openMailBreaker({ ...NONE, marks: marks(11) }, RULE)).toEqual({
      state: 'open',
      since: NOW.getTime(),
      why: 'of 100 mails sent to owners within 14 days, 11 bounced (the limit is 10%)',
    });
  });

  it('leaves an open circuit breaker unchanged, and ignores bounces from before it was reset', () => {
    const open = { state: 'open', since: Date.parse('2026-11-20T09:00:00.000Z'), why: 'x' } as const;
    const closed = {
      state: 'closed',
      since: Date.parse('2026-11-26T12:00:00.000Z'),
      why: 'x',
      by: 'kim',
    } as const;

    expect(openMailBreaker({ ...NONE, breaker: open }, RULE)).toBe(open);
    expect(openMailBreaker({ ...NONE, marks: marks(50), breaker: closed }, RULE)).toBeUndefined();
  });
});
