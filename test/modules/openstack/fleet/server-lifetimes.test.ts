/** Observed server lifetimes, and the estimates of when a running server will end. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { toIso } from '../../../../src/common/time/instant.ts';
import {
  expectedEndOf,
  expectedLifetimeOf,
  idleDays,
  type Lives,
  noteLives,
  serverKindOf,
} from '../../../../src/modules/openstack/fleet/server-lifetimes.ts';
import { server } from '../../../support/builders.ts';

const NOW = new Date('2026-11-24T22:00:00Z');
const DAY_MS = 86_400_000;
const ago = (days: number): number => NOW.getTime() - days * DAY_MS;
const gpu = (name: string, ageDays = 0) =>
  server(name, 'hv19', { pinned: 'PCI device of class gpu', createdAt: toIso(ago(ageDays)) });
const kind = serverKindOf(gpu('any'));

/** Lifetimes in days. Negative ones are of servers that are still running. */
function lives(...days: number[]): Lives {
  return Object.fromEntries(
    days.map((length, i) => [
      `life-${i}`,
      { kind, createdAt: ago(Math.abs(length)), seenAt: ago(0), ended: length > 0 },
    ]),
  );
}

describe('noteLives', () => {
  it('records when a server appears, is seen again and disappears', () => {
    const born = noteLives({}, [gpu('a', 3)], NOW);
    const later = new Date(NOW.getTime() + DAY_MS);
    const alive = noteLives(born, [gpu('a', 3), gpu('b')], later);
    const gone = noteLives(alive, [gpu('b')], new Date(later.getTime() + DAY_MS));

    expect(born.a).toEqual({ kind, createdAt: ago(3), seenAt: NOW.getTime(), ended: false });
    expect(alive.a).toEqual({ kind, createdAt: ago(3), seenAt: later.getTime(), ended: false });
    expect(gone.a).toEqual({ kind, createdAt: ago(3), seenAt: later.getTime(), ended: true });
    expect(gone.b?.ended).toBe(false);
  });

  it('marks a server as alive again if it reappears', () => {
    const gone = noteLives(noteLives({}, [gpu('a', 3)], NOW), [], NOW);

    expect(noteLives(gone, [gpu('a', 3)], NOW).a?.ended).toBe(false);
  });

  it('the record of server lifetimes does not change if the same servers are recorded twice', () => {
    const once = noteLives(lives(3, -4), [gpu('a')], NOW);

    expect(noteLives(once, [gpu('a')], NOW)).toEqual(once);
  });
});

describe('lifetimesOf', () => {
  it('estimates the total lifetime of a server from similar servers, regardless of its age', () => {
    const of = lives(1, 2, 3, 4, 5, 6, 7, 8, 9, 10);

    expect(expectedLifetimeOf(of, gpu('old', 6))).toEqual({ medianDays: 5, ninetyDays: 9, endings: 10 });
    expect(expectedEndOf(of, gpu('old', 6), NOW.getTime()).medianDays).toBe(2);
    expect(expectedLifetimeOf(of, server('other', 'hv19')).endings).toBe(0);
  });
});

describe('expectedEndOf', () => {
  it.each([
    { what: 'five equal lifetimes', of: lives(4, 4, 4, 4, 4), median: 4, ninety: 4 },
    { what: 'lifetimes of which half are short', of: lives(1, 1, 1, 9, 9, 9), median: 1, ninety: 9 },
    { what: 'ten increasing lifetimes', of: lives(1, 2, 3, 4, 5, 6, 7, 8, 9, 10), median: 5, ninety: 9 },
    // 5/6 · 4/5 · 2/3 survive day 4: the server that is still running counts until day 3.
    { what: 'lifetimes that include a running server', of: lives(1, 2, -3, 4, 5, 6), median: 4, ninety: 6 },
    {
      what: 'lifetimes of which the longest has not ended',
      of: lives(1, 2, 3, 4, 5, -30, -30),
      median: 4,
      ninety: undefined,
    },
  ])('estimates the lifetime of a new server from $what', ({ of, median, ninety }) => {
    const outlook = expectedEndOf(of, gpu('new'), NOW.getTime());

    expect(outlook.medianDays).toBe(median);
    expect(outlook.ninetyDays).toBe(ninety);
  });

  it('estimates the remaining lifetime of an old server from servers that reached the same age', () => {
    const of = lives(1, 1, 1, 1, 10, 10, 10, 10, 10);

    expect(expectedEndOf(of, gpu('old', 6), NOW.getTime())).toEqual({
      medianDays: 4,
      ninetyDays: 4,
      endings: 5,
    });
  });

  it("gives no estimate of a server's lifetime if too few similar servers have been deleted", () => {
    const nothing = { medianDays: undefined, ninetyDays: undefined };

    expect(expectedEndOf(lives(1, 2, 3, 4), gpu('new'), NOW.getTime())).toEqual({ ...nothing, endings: 4 });
    expect(
      expectedEndOf(lives(1, 2, 3, 4, 5), server('other', 'hv1', { pinned: 'vTPM' }), NOW.getTime()),
    ).toEqual({
      ...nothing,
      endings: 0,
    });
  });

  it("a server's estimated deletion time is never in the past, and its median is never after its 90th percentile", async () => {
    const days = fc.double({ min: 0.01, max: 400, noNaN: true });
    const life = fc.tuple(days, fc.boolean()).map(([length, ended]) => (ended ? length : -length));
    await fc.assert(
      fc.property(fc.array(life, { maxLength: 40 }), days, (all, age) => {
        const { medianDays = 0, ninetyDays } = expectedEndOf(lives(...all), gpu('one', age), NOW.getTime());

        expect(medianDays).toBeGreaterThanOrEqual(-1e-6);
        expect(ninetyDays ?? Number.POSITIVE_INFINITY).toBeGreaterThanOrEqual(medianDays);
      }),
    );
  });
});

describe('idleDays', () => {
  const left = (medianDays: number | undefined) => ({ medianDays, ninetyDays: undefined, endings: 9 });

  it.each([
    { of: [], days: 0 },
    { of: [left(3)], days: 3 },
    { of: [left(3), left(10)], days: 17 },
    { of: [left(3), left(undefined)], days: Number.POSITIVE_INFINITY },
  ])(
    "estimates how long a hypervisor's devices sit idle while its servers finish (remaining lifetimes: $of, idle days: $days)",
    ({ of, days }) => expect(idleDays(of)).toBe(days),
  );
});
