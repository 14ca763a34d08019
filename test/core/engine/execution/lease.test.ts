/** Lease expiry as its holder computes it, counted from when the last renewal was sent. */
import { describe, expect, it } from 'vitest';
import { momentNow, passedMs } from '../../../../src/core/engine/execution/elapsed.ts';
import { Lease } from '../../../../src/core/engine/execution/lease.ts';
import { eventually } from '../../../support/engine.ts';
import { gate } from '../support/jobs.ts';

const MINUTE = 60_000;

function clocksAt(steady: number, wall: number, up: number) {
  return { steadyMs: () => steady, wallMs: () => wall, upMs: () => up };
}

describe('the elapsed time of a one-minute lease', () => {
  it.each([
    { what: 'a second', clocks: clocksAt(1000, 1000, 1000), passed: 1000 },
    { what: 'an hour in a stopped process', clocks: clocksAt(3.6e6, 3.6e6, 3.6e6), passed: 3.6e6 },
    { what: 'an hour of sleep of the machine', clocks: clocksAt(1000, 3.6e6, 3.6e6), passed: 3.6e6 },
    {
      what: 'a second in which the wall clock was put forward',
      clocks: clocksAt(1000, 3.6e6, 1000),
      passed: 1000,
    },
    {
      what: 'two minutes in which the wall clock was put back',
      clocks: clocksAt(1.2e5, -3.6e6, 1.2e5),
      passed: 1.2e5,
    },
  ])("after $what, $passed ms of a lease's duration count as elapsed", ({ clocks, passed }) => {
    expect(passedMs(momentNow(clocksAt(0, 0, 0)), MINUTE, clocks)).toBe(passed);
  });
});

describe('a lease', () => {
  it('the duration of a lease is measured from the time of the renewal request, not from the time of the response', async () => {
    const answered = gate();
    const over = gate();
    const asked: number[] = [];
    const renew = async (): Promise<boolean> => {
      asked.push(performance.now());
      if (asked.length > 1) return new Promise(() => {});
      await answered.passed;
      return true;
    };
    const lease = new Lease({ leaseMs: 500, renewMs: 100, renew, onOver: over.open }, momentNow());
    lease.startRenewing();
    await eventually('a first renewal', async () => asked.length === 1);
    setTimeout(answered.open, 300);

    await over.passed;

    const endsAt = performance.now() - lease.overForMs;
    expect(endsAt - (asked[0] ?? 0)).toBeLessThanOrEqual(500);
    lease.giveUp();
  });

  it('a lease that expired while Redis was unresponsive is valid again after a renewal', async () => {
    let silent = true;
    const renew = async (): Promise<boolean> => !silent;
    const lease = new Lease(
      { leaseMs: 60_000, renewMs: 1, renew, onOver: () => {} },
      momentNow(clocksAt(-1e9, 0, 0)),
    );
    const held = lease.held();
    expect(lease.isOver).toBe(true);
    silent = false;

    await held;

    expect(lease.isOver).toBe(false);
  });
});
