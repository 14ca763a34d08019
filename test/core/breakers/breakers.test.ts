/** Breakers for all reboots and for single kernels open after failures, and stay open until a person resets them. */
import { describe, expect, it } from 'vitest';
import { type Breaker, whyOpen } from '../../../src/core/breakers/breakers.ts';
import type { RebootRecord } from '../../../src/modules/hypervisors/tables/reboots.ts';
import { openBreakers } from '../../modules/hypervisors/support/stops.ts';

const NOW = Date.parse('2026-11-24T22:41:00Z');
/** Without rings, no single failure stops its kernel. */
const RULE = { rings: [], breaker: { failures: 3, days: 7 } };

function failed(at: string, kernel = '6.1.0-28'): RebootRecord {
  return {
    at: Date.parse(at),
    verdict: 'failed',
    why: 'it does not come back',
    kernel,
    run: 'r',
    took: [],
  };
}

function closed(since: string): Breaker {
  return { state: 'closed', since: Date.parse(since), why: 'mended', by: 'kim' };
}

/** Two failures with one kernel would stop that too. */
const three = {
  hv10: failed('2026-11-20T23:00:00Z', '6.1.0-26'),
  hv2: failed('2026-11-22T23:00:00Z', '6.1.0-27'),
  hv1: failed('2026-11-23T23:00:00Z'),
};

describe('the circuit breaker for all reboots', () => {
  it('the circuit breaker for reboots opens when too many hypervisors were left disabled within the configured number of days', () => {
    const open = openBreakers({}, three, { rule: RULE, now: NOW });

    expect(open).toEqual({
      'reboot-hypervisors': {
        state: 'open',
        since: Date.parse('2026-11-23T23:00:00.000Z'),
        why: '3 hypervisors left disabled within 7 days: hv1, hv2 and hv10',
        causes: [{ faults: ['failure hv1', 'failure hv2', 'failure hv10'], tolerated: 2 }],
      },
    });
  });

  it.each<{
    what: string;
    records: Parameters<typeof openBreakers>[1];
    table: Parameters<typeof openBreakers>[0];
  }>([
    { what: 'too few hypervisors have failed', records: { hv1: three.hv1, hv2: three.hv2 }, table: {} },
    {
      what: 'one of the failures is too old',
      records: { ...three, hv10: failed('2026-11-17T22:41:00Z', '6.1.0-26') },
      table: {},
    },
    {
      what: 'one hypervisor has since been repaired and rebooted',
      records: { ...three, hv10: { ...three.hv10, verdict: 'done' as const } },
      table: {},
    },
    {
      what: 'one hypervisor was only returned to service without a reboot',
      records: { ...three, hv10: { ...three.hv10, verdict: 'given back' as const } },
      table: {},
    },
    {
      what: 'an operator has closed it since the first failure',
      records: three,
      table: { 'reboot-hypervisors': closed('2026-11-20T23:00:00Z') },
    },
  ])('the circuit breaker for reboots stays closed when $what', ({ records, table }) => {
    expect(openBreakers(table, records, { rule: RULE, now: NOW })).toEqual({});
  });

  it('the circuit breaker for reboots stays open and keeps its original reason until an operator closes it', () => {
    const row: Breaker = {
      state: 'open',
      since: Date.parse('2026-10-01T22:00:00Z'),
      why: 'hv1 was left disabled',
    };

    expect(openBreakers({ 'reboot-hypervisors': row }, {}, { rule: RULE, now: NOW })).toEqual({
      'reboot-hypervisors': row,
    });
  });
});

describe('the circuit breaker for one kernel version', () => {
  const rule = { ...RULE, rings: [{ hypervisors: 2 }, 'all'] };
  const records = { hv1: failed('2026-11-01T23:00:00Z'), hv2: failed('2026-11-23T23:00:00Z', '6.1.0-29') };

  it('a circuit breaker opens for each kernel version that a hypervisor failed with, no matter how long ago the failure was', () => {
    expect(Object.keys(openBreakers({}, records, { rule, now: NOW }))).toEqual([
      'kernel 6.1.0-28',
      'kernel 6.1.0-29',
    ]);
    expect(openBreakers({}, records, { rule, now: NOW })['kernel 6.1.0-28']?.why).toBe(
      'hv1 failed during its update to this kernel',
    );
  });

  it('after an operator closes the circuit breaker for a kernel, only new failures open it again', () => {
    const table = { 'kernel 6.1.0-28': closed('2026-11-02T09:00:00Z') };
    const again = { ...records, hv3: failed('2026-11-03T23:00:00Z') };

    expect(Object.keys(openBreakers(table, records, { rule, now: NOW }))).toEqual(['kernel 6.1.0-29']);
    expect(Object.keys(openBreakers(table, again, { rule, now: NOW }))).toContain('kernel 6.1.0-28');
  });
});

it('explains when and why a circuit breaker opened, and how to reset it', () => {
  const breakers = {
    'kernel 6.1': { state: 'open', since: Date.parse('2026-11-23T23:00:00Z'), why: 'hv1 failed' } as const,
  };

  expect(whyOpen(breakers, 'kernel 6.1', 'UTC')).toBe(
    `"kernel 6.1" has been stopped since Mon 23 Nov 2026 23:00 UTC. hv1 failed. To lift the stop, run: nightshift reset-breaker 'kernel 6.1' --reason '…'`,
  );
  expect(whyOpen(breakers, 'reboot-hypervisors', 'UTC')).toBeUndefined();
});
