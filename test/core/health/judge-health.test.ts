/** The judgement of a daemon's health, and when its alarm and its all-clear are due. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import type { DeliveryDelays, RelayFailure } from '../../../src/core/engine/upkeep/delivery-delays.ts';
import type { RedisVitals } from '../../../src/core/engine/upkeep/vitals.ts';
import { type HealthFacts, judgeHealth, stopsRuns } from '../../../src/core/health/judge-health.ts';
import { followOutage, type Outage } from '../../../src/core/health/outage.ts';

const NOW = Date.UTC(2027, 0, 14, 22);
const GIB = 2 ** 30;
const NO_DELAYS: DeliveryDelays = { waiting: 0, relayFailures: [], oldest: [], delays: [] };

const disk = (free: number, total = 100 * GIB, inodes = { free: 1e6, total: 2e6 }) => ({
  disk: { machine: 'ops1', path: '/var/lib/nightshift', bytes: { free, total }, inodes },
});
const redis = (vitals: Partial<RedisVitals>, deliveries: Partial<DeliveryDelays> = {}) => ({
  redis: {
    usedBytes: 0,
    limitBytes: GIB,
    problem: undefined,
    ...vitals,
    deliveries: { ...NO_DELAYS, ...deliveries },
  },
});
const failure = (more: Partial<RelayFailure> = {}): RelayFailure => ({
  since: NOW - HOUR_MS,
  at: NOW,
  why: '554 5.7.1',
  ...more,
});
const relay = (...relayFailures: RelayFailure[]) => redis({}, { relayFailures });
const delayed = (forMs: number, isForChannel = false, relayFailures: RelayFailure[] = []) => {
  const mail = { since: NOW - forMs, isForChannel, subject: 'Hello', why: '451 later' };
  return redis({}, { oldest: [mail], delays: [mail], relayFailures });
};
const expiresIn = (ms: number) => ({ expiries: [{ name: 'The password', at: NOW + ms, renewal: '' }] });
const STUCK = { daemon: { isLeaving: false, runsStuck: 'not checked' } };

function judge(facts: Partial<HealthFacts>) {
  const well = { now: NOW, ...disk(50 * GIB), ...redis({}), doubt: undefined, daemon: { isLeaving: false } };
  return judgeHealth({
    ...well,
    operators: ['Ops <ops@example.org>', 'lee@example.org'],
    expiries: [],
    ...facts,
  });
}

describe('the health of a daemon', () => {
  it('raises the alarm for a single mail if the relay blames the sender', () => {
    const to = ['alice@example.org'];
    const why = '554 5.2.0 STOREDRV.Submission.Exception:SendAsDeniedException';

    expect(judge(relay(failure({ to, why }))).faults).toMatchObject([{ kind: 'relay' }]);
    expect(judge(relay(failure({ to }))).faults).toEqual([]);
  });

  it('shows each dropped mail to operators for a week', () => {
    const dropped = [7, 6, 0].map((days) => ({ at: NOW - days * DAY_MS, subject: `${days}`, why: '550' }));

    expect(judge(redis({}, { dropped })).warnings).toEqual([
      { kind: 'mails-dropped', mails: dropped.slice(1) },
    ]);
  });

  it.each<[string, Partial<HealthFacts>, string[], boolean]>([
    ['the disk is full', disk(4096), ['disk-full'], true],
    ['the disk has no inodes left', disk(GIB, 2 * GIB, { free: 0, total: 100 }), ['disk-full'], true],
    [
      'Redis has ended on a full disk',
      { ...disk(0), redis: { whyAway: '' } },
      ['disk-full', 'redis-away'],
      true,
    ],
    [
      'Redis refuses writes, which stops every task',
      { ...redis({ problem: 'full', usedBytes: GIB }), ...STUCK },
      ['redis-unreliable'],
      true,
    ],
    [
      'Redis has lost data',
      { doubt: { kind: 'redis-untrusted', why: '', remedy: 'accept' } },
      ['redis-untrusted'],
      true,
    ],
    ['its tasks stand still', STUCK, ['stuck'], true],
    [
      'its clock is wrong',
      { daemon: { isLeaving: false, schedulesHeld: 'clock' } },
      ['schedules-stopped'],
      false,
    ],
    ['the relay stays unreachable', relay(failure()), ['relay'], false],
    [
      'the relay has refused two recipients and accepted none',
      relay(failure({ to: ['a@x'] }), failure({ to: ['b@x'] })),
      ['relay'],
      false,
    ],
    [
      'the relay has refused the only operator and accepted nobody',
      { ...relay(failure({ to: ['OPS@x'] })), operators: ['Ops <ops@x>'] },
      ['relay'],
      false,
    ],
    ['old mails wait for an unreachable relay', delayed(DAY_MS, false, [failure()]), ['relay'], false],
  ])('has a fault if %s', (_, facts, kinds, isUnready) => {
    const { faults, warnings } = judge(facts);

    expect(faults.map(({ kind }) => kind)).toEqual(kinds);
    expect(faults.some(stopsRuns)).toBe(isUnready);
    expect(warnings).toEqual([]);
  });

  it.each<[string, Partial<HealthFacts>, object]>([
    ['a large disk has 1 GiB left', disk(GIB), { kind: 'disk-filling', unit: 'bytes' }],
    ['a disk has few inodes left', disk(50 * GIB, 100 * GIB, { free: 900, total: 1e6 }), { unit: 'inodes' }],
    ['Redis uses three quarters of its memory', redis({ usedBytes: 0.75 * GIB }), { kind: 'redis-filling' }],
    [
      'a credential expires in two weeks',
      expiresIn(14 * DAY_MS),
      { kind: 'credential-expiring', hasExpired: false },
    ],
    ['a credential has expired', expiresIn(-1), { hasExpired: true }],
    ['a mail has been failing for two hours', delayed(2 * HOUR_MS), { kind: 'mails-delayed', count: 1 }],
    ['notices wait for a relay to be configured', redis({}, { held: 2 }), { kind: 'no-relay', count: 2 }],
    ['a webhook has been failing for a day', delayed(DAY_MS, true), { kind: 'mails-delayed' }],
  ])('has only a warning if %s', (_, facts, warning) => {
    expect(judge(facts)).toMatchObject({ faults: [], warnings: [warning] });
  });

  it.each<[string, Partial<HealthFacts>]>([
    ['a relay has just been configured for the held notices', { ...redis({}, { held: 2 }), hasMail: true }],
    ['a large disk is 95 % full', disk(50 * GIB, 1000 * GIB)],
    ['a small disk is half full', disk(GIB / 2, GIB)],
    ['the file system does not count inodes', disk(50 * GIB, 100 * GIB, { free: 0, total: 0 })],
    ['the relay has been away for half a minute', relay(failure({ since: NOW - 30_000 }))],
    ['the relay keeps refusing one recipient', relay(failure({ to: ['a@x'] }), failure({ to: ['A@x'] }))],
    ['the relay refuses one of two operators', relay(failure({ to: ['ops@example.org'] }))],
    ['the relay greylists the sender', relay(failure({ why: '451 4.7.1 Greylisted, try again' }))],
    ['a mail has been deferred for an hour', delayed(HOUR_MS)],
    ['a credential expires in a month', expiresIn(30 * DAY_MS)],
  ])('is good if %s', (_, facts) => {
    expect(judge(facts)).toEqual({ faults: [], warnings: [] });
  });
});

describe('an outage', () => {
  /** `looks` has an x for each look with a fault, five seconds apart. */
  function play(looks: string): string[] {
    const messages: string[] = [];
    let known: Outage | undefined;
    for (const [i, look] of looks.split('').entries()) {
      const { outage, ended } = followOutage(
        known,
        look === 'x' ? [{ kind: 'stuck', why: '' }] : [],
        i * 5000,
      );
      if (outage?.isAlarming && !known?.isAlarming) messages.push(`alarm at ${i * 5}`);
      if (ended) messages.push(`all-clear at ${i * 5}`);
      known = outage;
    }
    return messages;
  }

  it.each([
    ['is not announced if it ends within a minute', 'xxxxxxxxxxxx........', []],
    [
      'is announced after a minute, and so is its end',
      'xxxxxxxxxxxxxxxx......',
      ['alarm at 60', 'all-clear at 95'],
    ],
    ['counts as one while it flaps', 'xx.xx..xxx.xxx..xx....', ['alarm at 60', 'all-clear at 105']],
  ])('%s', (_, looks, messages) => {
    expect(play(looks)).toEqual(messages);
  });

  it('begins when the relay first failed', () => {
    const { outage } = followOutage(undefined, judge(relay(failure({ since: NOW - MINUTE_MS }))).faults, NOW);

    expect(outage).toEqual({ since: NOW - MINUTE_MS, isAlarming: true });
  });

  it('has exactly one all-clear after each alarm', async () => {
    const stretches = fc.array(
      fc.tuple(fc.nat(20), fc.nat(6)).map(([bad, good]) => 'x'.repeat(bad) + '.'.repeat(good)),
    );
    await fc.assert(
      fc.property(stretches, (looks) => {
        expect(play(`${looks.join('')}....`).join(';')).toMatch(/^(alarm at \d+;all-clear at \d+;?)*$/);
      }),
    );
  });
});
