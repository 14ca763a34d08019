/** The stops that the migration stores for the failures of early releases follow the rules and defaults of those releases. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { toIso } from '../../../../src/common/time/instant.ts';
import {
  decideOldStops,
  type OldBreaker,
  type OldReboot,
  type StopFacts,
  withStop,
} from '../../../../src/migrations/format-2/hypervisors/stops.ts';

const NOW = Date.parse('2027-01-12T08:00:00Z');
const KERNEL = '6.1.0-51-amd64';
const ALL = 'reboot-hypervisors';
const UPDATE = `kernel ${KERNEL}`;
const RINGS = { rings: [{ hypervisors: 2 }, 'all'] };

const hoursAgo = (hours: number): string => toIso(NOW - hours * HOUR_MS);

function named<Row>(count: number, row: Row, prefix = 'hv'): Map<string, Row> {
  return new Map(Array.from({ length: count }, (_, i) => [`${prefix}${i}`, row]));
}

function failures(count: number, changes: Partial<OldReboot> = {}) {
  return { reboots: named(count, { verdict: 'failed', at: hoursAgo(1), kernel: KERNEL, ...changes }) };
}

function witnesses(count: number, changes: object = {}) {
  const boot = { kernel: KERNEL, guestsSince: hoursAgo(70), crashes: [], ...changes };
  return { machines: named(count, { boot }, 'well') };
}

const passes = named(5, { verdict: 'done', at: hoursAgo(5), kernel: KERNEL }, 'passed');
const RESET = { state: 'closed', since: hoursAgo(0), why: 'repaired', by: 'kim' } as const;
const earlierGuests = [{ from: hoursAgo(70), until: hoursAgo(40) }];

it.for<[string, object, Partial<StopFacts>, string[]]>([
  ['two failures without settings', {}, failures(2), []],
  ['three failures without settings', {}, failures(3), [ALL]],
  ['three failures of last month', {}, failures(3, { at: hoursAgo(720) }), []],
  ['three failures before a reset', {}, { ...failures(3), breakers: new Map([[ALL, RESET]]) }, []],
  ['one failure with a written limit', { breaker: { failures: 1 } }, {}, [ALL]],
  ['seven failures with a share', { breaker: { percent: 5 } }, failures(7), []],
  ['eight failures with a share', { breaker: { percent: 5 } }, failures(8), [ALL]],
  [
    'eight failures with a share of a large fleet',
    { breaker: { percent: 5 } },
    { ...failures(8), fleetSize: 700 },
    [],
  ],
  [
    'a failure after the first ring',
    RINGS,
    { reboots: new Map([...passes, ...failures(1).reboots]) },
    [UPDATE],
  ],
  ['a failure before the reset of its kernel', RINGS, { breakers: new Map([[UPDATE, RESET]]) }, []],
  ['a failure with a kernel that 19 machines run well', RINGS, witnesses(19), [UPDATE]],
  ['a failure with a kernel that 20 machines run well', RINGS, witnesses(20), []],
  [
    'a kernel whose guests have left after a day',
    RINGS,
    witnesses(20, { guestsSince: undefined, earlierGuests }),
    [],
  ],
  ['a kernel that has had no guests', RINGS, witnesses(20, { guestsSince: undefined }), [UPDATE]],
  [
    'a kernel that has crashed in its first day',
    RINGS,
    witnesses(20, { crashes: [{ at: hoursAgo(60) }] }),
    [UPDATE],
  ],
  ['a failure before the update', RINGS, failures(1, { isKernelUntried: true }), []],
  ['a failure during an outage', RINGS, failures(1, { reason: { code: 'cloud-unavailable' } }), []],
  ['failures that have been judged', RINGS, failures(3, { isUnattended: true }), []],
])('stores the stops for %s', ([, options, given, expected]) => {
  const facts = { ...failures(1), ...witnesses(0), fleetSize: 12, breakers: new Map(), now: NOW, ...given };

  expect(decideOldStops(options, facts).map(({ breaker }) => breaker)).toEqual(expected);
});

const CAUSE = { faults: ['failure hv1'], tolerated: 0 };
const STOP = { breaker: ALL, since: hoursAgo(1), why: 'hv1 failed', cause: CAUSE };
const HARM = { state: 'open', since: hoursAgo(9), why: 'harm' } as const;
const OTHER = { faults: ['failure hv2'], tolerated: 0 };

it.for<[string, OldBreaker | undefined, object]>([
  ['is new', undefined, { state: 'open', since: STOP.since, causes: [CAUSE] }],
  ['was reset', RESET, { state: 'open', lastReset: { since: RESET.since, by: 'kim' } }],
  [
    'has another fault',
    { ...HARM, causes: [OTHER] },
    { causes: [{ faults: ['failure hv2', 'failure hv1'] }] },
  ],
  ['stops one kind', { ...HARM, causes: [{ ...OTHER, part: 'gpu' }] }, { causes: [{ part: 'gpu' }, CAUSE] }],
])('opens a breaker that %s, and only once', ([, before, expected]) => {
  const opened = withStop(before, STOP);

  expect(opened).toMatchObject(expected);
  expect(withStop(opened, STOP)).toBe(opened);
});

it('gives no cause to a breaker that only a person may close', () => {
  expect(withStop(HARM, STOP)).toBe(HARM);
});
