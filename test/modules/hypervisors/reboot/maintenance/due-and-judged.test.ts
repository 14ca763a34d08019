/** When a maintenance needs its next run, and what follows from the present state of one of its hosts. */

import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { findDispute } from '../../../../../src/modules/hypervisors/reboot/maintenance/disputed-time.ts';
import {
  findNextSetRun,
  findReturnTime,
} from '../../../../../src/modules/hypervisors/reboot/maintenance/due.ts';
import {
  type HostFinding,
  judgeHost,
} from '../../../../../src/modules/hypervisors/reboot/maintenance/judge-host.ts';
import { maintenanceReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import {
  type MaintainedHost,
  type MaintainedServer,
  type Maintenance,
  withChanges,
} from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';

type Host = Partial<MaintainedHost>;

const FROM = Date.parse('2027-01-16T05:00Z');
const UNTIL = FROM + 13 * HOUR_MS;
const OUTAGE = {
  from: FROM,
  closeAt: FROM - 4 * DAY_MS,
  lastCallAt: FROM - 50 * HOUR_MS,
  noticeBy: FROM - 48 * HOUR_MS,
  stopAt: FROM - 30 * MINUTE_MS,
  stopServers: true,
  ignoreLimits: false,
  outsideWindow: false,
  commands: [],
};
const { closeAt, stopAt } = OUTAGE;
const RUN = maintenanceRow('hv1').run;
const OURS = maintenanceReason(RUN, 'disk swap');
const askedBack = { by: 'kim', at: FROM + HOUR_MS, acceptChanges: false };
const STOPPED: MaintainedServer = {
  name: 'db-1',
  host: 'hv1',
  ramMb: 1024,
  fate: { kind: 'goes-off', cause: { code: 'not-live' } },
  off: { kind: 'stopped', at: stopAt, action: null },
};

function drain(host: Host = {}, more: Partial<Maintenance> = {}): Maintenance {
  return maintenanceRow('hv1', host, { until: UNTIL, changedAt: FROM - 9 * DAY_MS, ...more });
}

function outage(host: Host = {}, more: Partial<Maintenance> = {}): Maintenance {
  return drain(host, { outage: OUTAGE, ...more });
}

const LEFT = { kind: 'left-to-you', cause: { code: 'not-live' }, ban: 'policy-never' } as const;

it.for<[string, MaintainedServer['fate'], number, number]>([
  ['hourly while its room is claimed', { kind: 'goes-off', cause: { code: 'room-claimed' } }, 8, HOUR_MS],
  [
    'hourly while a stop bars its targets',
    { kind: 'goes-off', cause: { code: 'no-safe-target' } },
    8,
    HOUR_MS,
  ],
  ['daily if it cannot move anyway', STOPPED.fate, 8, DAY_MS],
  ['daily if it is left to operators long before the date', LEFT, 8, DAY_MS],
  ['hourly if it is left to operators shortly before the date', LEFT, 3, HOUR_MS],
])('an outage plans again for a server that stays: %s', ([, fate, daysLeft, ms]) => {
  const advancedAt = FROM - daysLeft * DAY_MS;
  const servers = { db: { ...STOPPED, off: undefined, fate } };

  expect(findNextSetRun(outage({ stage: 'draining' }, { advancedAt, servers }))).toBe(advancedAt + ms);
});

describe('the next run of a maintenance', () => {
  const planned = outage({ stage: 'planned' });
  const refused = outage({ stage: 'shutting-down', refusal: 'work is frozen' });
  const remindAt = UNTIL - HOUR_MS;

  it.for<[string, Maintenance, number | undefined, number]>([
    ['at once after a change', planned, undefined, planned.changedAt],
    ['daily while the outage is far away', planned, FROM - 8 * DAY_MS, FROM - 7 * DAY_MS],
    ['when the hosts are to be disabled', planned, closeAt - HOUR_MS, closeAt],
    ['hourly while a host should be disabled and is not', planned, closeAt, closeAt + HOUR_MS],
    [
      'not for a closing that its own plan has dated a moment later',
      outage({ stage: 'planned' }, { outage: { ...OUTAGE, planEndedAt: closeAt } }),
      closeAt - 1,
      closeAt - 1 + HOUR_MS,
    ],
    ['for the last notice', outage({ stage: 'draining' }), FROM - 60 * HOUR_MS, OUTAGE.lastCallAt],
    ['for the updates', outage({ stage: 'draining' }), FROM - DAY_MS, stopAt - 4 * HOUR_MS],
    ['for the stops', outage({ stage: 'draining' }), stopAt - HOUR_MS, stopAt],
    ['at the start', outage({ stage: 'shutting-down' }), stopAt, FROM],
    ['five minutes after a refused stop', refused, stopAt, stopAt + 5 * MINUTE_MS],
    ['hourly once a stop is an hour overdue', refused, FROM + HOUR_MS, FROM + 2 * HOUR_MS],
    ['at the end', outage(), FROM, UNTIL],
    ['for the reminder of a drain', drain({}, { remindAt }), FROM, remindAt],
    ['when a host becomes late', outage({ stage: 'returning' }), UNTIL, UNTIL + HOUR_MS],
    [
      'for another try of a start',
      outage({ stage: 'late', failedStartAt: UNTIL }),
      UNTIL,
      UNTIL + 5 * MINUTE_MS,
    ],
    ['only with news from a late host', outage({ stage: 'late' }), UNTIL + HOUR_MS, Infinity],
  ])('comes %s', ([, row, advancedAt, expected]) => {
    expect(findNextSetRun({ ...row, advancedAt })).toBe(expected);
  });
});

it.for<[string, Maintenance, number, number | undefined]>([
  ['stays out before the end', outage(), UNTIL - 1, undefined],
  ['is due back at the end', outage(), UNTIL, UNTIL],
  ['is due back on request', outage({ askedBack }), askedBack.at, askedBack.at],
  ['is due back if its outage is put off after the stops', outage({}, { changedAt: 7 }), FROM - DAY_MS, 7],
  ['stays out if its outage is put off only a little', outage(), stopAt - HOUR_MS, undefined],
])('a host %s', ([, row, now, expected]) => {
  expect(findReturnTime(row, 'hv1', now)).toBe(expected);
});

describe('the judgement of a host', () => {
  const [CHECK, RELEASE] = [{ kind: 'check' }, { kind: 'release' }];
  const becomes = (update: Host) => ({ kind: 'update', update });
  const sound = (bootedAt: number): HostFinding => ({ kind: 'sound', bootedAt });
  const empty: HostFinding = { kind: 'empty' };
  const occupied: HostFinding = { kind: 'occupied', why: 'it still runs db-1' };
  const away: HostFinding = { kind: 'away', why: 'it does not answer' };
  const unknown: HostFinding = { kind: 'unknown' };
  const stopping = outage({ stage: 'shutting-down' });
  const [late, later] = [outage({ stage: 'late' }), UNTIL + 3 * HOUR_MS];
  const extend = (row: Maintenance) =>
    withChanges(row, [{ kind: 'new-end', run: RUN, at: later, until: UNTIL + DAY_MS }]);

  it.for<[string, Maintenance, HostFinding, number, object | undefined]>([
    ['an empty host is ready', stopping, empty, FROM, becomes({ stage: 'ready' })],
    ['a host with a guest is not ready', stopping, occupied, FROM, becomes({ stage: 'not-ready' })],
    ['an unseen host is not called ready', stopping, unknown, FROM, undefined],
    [
      'an empty host with a refusal is not ready',
      outage({ refusal: 'Ceph is degraded' }),
      empty,
      FROM,
      becomes({ stage: 'not-ready' }),
    ],
    ['what is known is no news', outage(), empty, FROM, undefined],
    ['a host that boots before the end stays out', outage(), sound(FROM), UNTIL - 1, undefined],
    ['a sound host is checked at the end', outage(), sound(UNTIL), UNTIL, CHECK],
    ['a silent host has an hour', outage(), away, UNTIL + HOUR_MS - 1, becomes({ stage: 'returning' })],
    ['a silent host is late after an hour', outage(), away, UNTIL + HOUR_MS, becomes({ stage: 'late' })],
    ['a host that boots within two hours returns by itself', late, sound(UNTIL + 2 * HOUR_MS), later, CHECK],
    [
      'a host that boots later waits for an operator',
      late,
      sound(later),
      later,
      becomes({ waitsForOperator: true }),
    ],
    [
      'a host that boots with the first of its set returns by itself',
      outage({ stage: 'late' }, { outage: { ...OUTAGE, firstBootAt: later } }),
      sound(later),
      later,
      CHECK,
    ],
    [
      'a host that waits for an operator is not checked',
      outage({ stage: 'late', waitsForOperator: true, checks: 'passed' }),
      sound(UNTIL),
      later,
      undefined,
    ],
    [
      'a host on a stopped version is late at once',
      outage(),
      { kind: 'broken', why: 'its kernel is stopped', isVersionStopped: true },
      UNTIL,
      becomes({ stage: 'late' }),
    ],
    [
      'a failed start is not repeated before its time',
      outage({ stage: 'late', failedStartAt: UNTIL }, { advancedAt: UNTIL }),
      sound(UNTIL),
      UNTIL + MINUTE_MS,
      undefined,
    ],
    [
      'a host whose outage is called off in time needs no checks',
      outage({ stage: 'draining', askedBack }),
      unknown,
      stopAt - 1,
      RELEASE,
    ],
    ['a host that was removed from Nova is let go', outage(), { kind: 'removed' }, FROM, RELEASE],
    ['a drained host is checked at its end', drain(), unknown, UNTIL, CHECK],
    [
      'a drained host that somebody has enabled is let go',
      drain(),
      { ...unknown, disabled: null },
      FROM,
      RELEASE,
    ],
    [
      'no server starts on a drained host that somebody else has disabled',
      drain({}, { servers: { a: STOPPED } }),
      { ...unknown, disabled: 'repair' },
      UNTIL,
      becomes({ waitsForOperator: true }),
    ],
    [
      'a late host with a new end is ready once it is seen empty',
      extend(drain({ stage: 'late' })),
      empty,
      later,
      becomes({ stage: 'ready' }),
    ],
    [
      'a late host with a new end and a guest is not ready',
      extend(late),
      occupied,
      later,
      becomes({ stage: 'not-ready', problem: 'it still runs db-1' }),
    ],
  ])('says that %s', ([, row, finding, now, expected]) => {
    const verdict = judgeHost(row, 'hv1', { disabled: OURS, ...finding }, now);
    expect({ verdict }).toMatchObject({ verdict: expected });
  });
});

describe('a claim that holds the return of a host', () => {
  const claim = { by: 'kim', reason: 'Bad memory', since: FROM, until: UNTIL + 7 * DAY_MS };
  const claimed: HostFinding = { kind: 'unknown', disabled: OURS, claim };
  const withServer = { servers: { a: STOPPED } };

  it('leaves an empty host as it is, and one with servers off late', () => {
    const claimedUntil = claim.until;

    expect(judgeHost(drain(), 'hv1', claimed, UNTIL)).toEqual({ kind: 'update', update: { claimedUntil } });
    expect(judgeHost(outage({}, withServer), 'hv1', claimed, UNTIL)).toMatchObject({
      update: { stage: 'late', claimedUntil, problem: expect.stringContaining('db-1 stays off') },
    });
  });

  it('lets a host that has booted days after its outage return by itself when the claim ends', () => {
    const sound: HostFinding = { kind: 'sound', disabled: OURS, bootedAt: UNTIL + 3 * DAY_MS };
    const held = outage({ stage: 'late', claimedUntil: claim.until }, withServer);
    const freed = { stage: 'returning', claimEndedAt: claim.until } as const;

    expect(judgeHost(held, 'hv1', sound, claim.until)).toMatchObject({ update: freed });
    expect(judgeHost(outage(freed, withServer), 'hv1', sound, claim.until)).toEqual({ kind: 'check' });
  });
});

it.for<[string, number, number | undefined, number, boolean]>([
  ['goes on while the clocks agree', UNTIL + DAY_MS, undefined, 0, false],
  ['waits while only the daemon has passed its end', UNTIL + DAY_MS, FROM, 0, true],
  ['waits while only Redis has passed its shutdown', stopAt - MINUTE_MS, FROM, 0, true],
  ['is not put off by a clock that is behind', stopAt - 3 * HOUR_MS, stopAt - HOUR_MS, 0, true],
  ['is not put off by two clocks that are behind', DAY_MS, 0, FROM, true],
  ['goes on once both clocks have passed its shutdown', stopAt, FROM + HOUR_MS, 0, false],
])('an outage %s', ([, now, other, advancedAt, waits]) => {
  const row = maintenanceRow('hv1', {}, { outage: OUTAGE, until: UNTIL, advancedAt });

  expect(findDispute(row, now, other) !== undefined).toBe(waits);
});
