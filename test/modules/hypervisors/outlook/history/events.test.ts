/** The events that follow from what is stored about a hypervisor or a server, and their words. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { formatText } from '../../../../../src/core/reports/text.ts';
import { describeHostEvent } from '../../../../../src/modules/hypervisors/outlook/history/describe-host-event.ts';
import {
  describeEventForOwner,
  describeServerEvent,
} from '../../../../../src/modules/hypervisors/outlook/history/describe-server-event.ts';
import {
  type HostPast,
  listHostEvents,
} from '../../../../../src/modules/hypervisors/outlook/history/host-events.ts';
import {
  listServerEvents,
  type ServerPast,
} from '../../../../../src/modules/hypervisors/outlook/history/server-events.ts';
import { describeResult } from '../../../../../src/modules/hypervisors/outlook/maintenances/maintenance-result.ts';
import { toFinished } from '../../../../../src/modules/hypervisors/tables/finished-maintenances.ts';
import type { HostRecord } from '../../../../../src/modules/hypervisors/tables/host-records.ts';
import type {
  MaintainedHost,
  MaintainedServer,
} from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import type { ServerMove } from '../../../../../src/modules/hypervisors/tables/servers.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';
import { statusFromRows } from '../../support/stored-facts.ts';

/** Hours count from Monday 4 January 2027. */
const at = (hour: number): number => Date.parse('2027-01-04T00:00Z') + hour * HOUR_MS;
const run = 'reboot-hypervisors~1~hv1';
const seen = { at: at(0), up: true, aggregates: [], servers: 4 };

function outage(host: Partial<MaintainedHost>, db?: Partial<MaintainedServer>) {
  const times = { closeAt: at(1), lastCallAt: at(2), noticeBy: at(2), stopAt: at(4), from: at(5) };
  const switches = { stopServers: true, ignoreLimits: false, outsideWindow: false, commands: [] };
  const fate = { kind: 'goes-off', cause: { code: 'not-live' } } as const;
  return maintenanceRow('hv1', host, {
    name: 'rack-a',
    reason: 'power cut',
    since: at(0),
    until: at(9),
    outage: { ...times, ...switches },
    servers: db ? { db: { name: 'db-1', host: 'hv1', ramMb: 1, fate, ...db } } : {},
  });
}
const BACK = { stage: 'back', closedAt: at(1), endedAt: at(10), wasChecked: true } as const;
const CALLED_OFF = {
  stage: 'back',
  endedAt: at(2),
  askedBack: { by: 'kim', at: at(2), acceptChanges: false },
} as const;

describe('the history of a hypervisor', () => {
  const eventsOf = (past: Partial<HostPast>) =>
    listHostEvents({ status: statusFromRows('hv1', { seen }), seen, ...past });
  const request = (hour: number): HostRecord => ({
    kind: 'reboot-request',
    at: at(hour),
    run,
    kernel: '6.1',
  });
  const outcome = (hour: number, verdict: 'done' | 'failed') =>
    ({ kind: 'outcome', at: at(hour), run, verdict, why: 'it is so' }) as const;
  const leftOut = (day: number, why: string): HostRecord => ({
    kind: 'left-out',
    at: at(day * 24 + 23),
    night: `2027-01-0${4 + day}`,
    run: `reboot-hypervisors~${day}`,
    why,
  });
  const planned = 'lee planned the outage of rack-a: "power cut".';

  it.each<[string, Partial<HostPast>, string[]]>([
    ['a reboot', { records: [request(1), outcome(2, 'done')] }, ['The reboot succeeded. It is so.']],
    [
      'a reboot whose run was killed',
      { records: [request(1)] },
      ['Nightshift told it to reboot into kernel 6.1.'],
    ],
    [
      'a failure that a resumed run has ended',
      {
        records: [outcome(2, 'failed'), request(1), outcome(30, 'done')],
        reboot: { ...outcome(30, 'done'), kernel: '6.1', took: [] },
      },
      [
        'Nightshift told it to reboot into kernel 6.1.',
        'The attempt to patch it failed. It is so.',
        'The reboot succeeded. It is so.',
      ],
    ],
    [
      'nights in which it was left out',
      {
        records: [leftOut(0, 'It is claimed.'), leftOut(1, 'It is claimed.'), leftOut(2, 'db-1 is locked.')],
        latestNote: {
          run: 'reboot-hypervisors~2',
          at: '2027-01-06T22:00:00Z',
          verdict: 'held',
          why: 'a lock',
        },
      },
      [
        'It was left out in 2 nights, first on Mon 4 Jan 2027. It is claimed.',
        'It was left out in the night of Wed 6 Jan 2027. db-1 is locked.',
      ],
    ],
    [
      'a finished outage',
      { maintenances: [toFinished(outage({ ...BACK, outcome: 'it passed 12 checks' }), at(11))] },
      [
        planned,
        'It was closed to new servers for the outage of rack-a.',
        'It returned from the outage of rack-a. It passed 12 checks.',
      ],
    ],
    [
      'a call-off',
      { maintenances: [outage(CALLED_OFF)] },
      [planned, 'kim called off the outage of rack-a for this hypervisor.'],
    ],
    [
      'a drain that was given up',
      { maintenances: [toFinished(maintenanceRow('hv1', { stage: 'draining' }), at(1), 'db-1 is locked')] },
      [
        'lee began to drain it for maintenance: "disk swap".',
        'The maintenance of hv1 was given up. db-1 is locked.',
      ],
    ],
    [
      'a boot during a maintenance, which is no reboot of ours',
      {
        reboot: {
          ...outcome(9, 'done'),
          run: 'drain-hypervisor~1',
          why: 'it has booted 6.1',
          kernel: '6.1',
          took: [],
        },
      },
      ['It has booted 6.1.'],
    ],
    ['the maintenance of another host', { maintenances: [maintenanceRow('hv10')] }, []],
  ])('tells of %s', (_, past, expected) => {
    const texts = eventsOf(past).map((event) => formatText(describeHostEvent(event).text, 'UTC'));

    expect(texts.toReversed()).toEqual(expected);
  });

  it('has each request, outcome and night exactly once, in whatever order they were stored', async () => {
    const makers = [
      request,
      (hour: number) => outcome(hour, 'done'),
      (hour: number) => outcome(hour, 'failed'),
    ];
    const record = fc.constantFrom(...makers, (hour: number) => ({ ...leftOut(0, 'a claim'), at: at(hour) }));
    await fc.assert(
      fc.property(fc.array(record, { maxLength: 30 }), (chosen) => {
        const records = chosen.map((make, hour) => make(hour)).toReversed();
        const told = eventsOf({ records }).flatMap(({ code, facts }) => {
          if (code === 'left-out') return facts.nights.map(() => code);
          if (code === 'rebooted' && facts.requestedAt !== undefined) return ['outcome', 'reboot-request'];
          return code === 'reboot-began' ? 'reboot-request' : 'outcome';
        });
        expect(told).toEqual(records.map(({ kind }) => kind));
      }),
    );
  });
});

describe('the history of a server', () => {
  const move = (how: ServerMove['how'], byRun: string, more: Partial<ServerMove> = {}): ServerMove => ({
    name: 'db-1',
    how,
    from: 'hv1',
    startedAt: at(4) - 14_000,
    endedAt: at(4),
    run: byRun,
    ...more,
  });
  const ofOutage = outage(BACK).run;
  const crash = { kind: 'crashed', at: at(9), action: null } as const;
  const note = { run, at: '2027-01-05T00:00:00Z', why: 'hv1 is claimed by kim' };

  it.each<[string, Partial<ServerPast>, operator: string[], owner: string[]]>([
    [
      'a migration for a reboot',
      { moves: [move('live', run, { to: 'hv2' })] },
      ['Nightshift live-migrated it from hv1 to hv2 for the reboot of hv1. That took 14 s.'],
      ['We moved it to another machine, without a restart.'],
    ],
    [
      'a shutdown for an outage, and its end',
      {
        moves: [move('stop', ofOutage, { runningAt: at(10) })],
        maintenances: [outage(BACK)],
        latestNote: { ...note, verdict: 'started again' },
      },
      [
        'Nightshift shut it down for the outage of rack-a.',
        'It was started again. It had been off since Mon 4 Jan 2027 04:00 UTC, for the outage of rack-a.',
      ],
      ['We shut it down for a planned outage.', 'It was started again.'],
    ],
    [
      'a start that has failed',
      {
        moves: [
          move('stop', 'patch-gpus~1', { notStarted: { at: at(5), kind: 'failed', why: 'hv1 is down' } }),
        ],
      },
      ['Nightshift shut it down for the job patch-gpus.', 'Nightshift could not start it. hv1 is down.'],
      ['We shut it down for maintenance.', 'We could not start it again.'],
    ],
    [
      'a loss of power',
      {
        maintenances: [toFinished(outage(BACK, { off: crash, end: { kind: 'running', at: at(9) } }), at(11))],
      },
      [
        'Nightshift found that it had lost power with hv1 during the outage of rack-a.',
        'It was started again after the outage of rack-a.',
      ],
      ['We found that it had lost power during a planned outage.', 'It was started again.'],
    ],
    [
      'a note, but not to its owner',
      { latestNote: { ...note, verdict: 'stays' } },
      ['Not moved. hv1 is claimed by kim.'],
      [],
    ],
  ])('tells of %s', (_, past, operator, owner) => {
    const events = listServerEvents({ id: 'db', moves: [], maintenances: [], ...past }).toReversed();

    expect(events.map((event) => formatText(describeServerEvent(event).text, 'UTC'))).toEqual(operator);
    expect(events.flatMap((event) => describeEventForOwner(event) ?? [])).toEqual(owner);
  });
});

const off = { kind: 'stopped', at: at(4), action: null } as const;

it.each<[string, Partial<MaintainedHost>, Partial<MaintainedServer>]>([
  [
    'ended on Mon 4 Jan 2027 10:00 UTC. hv1 was returned to service. db-1 went off and was started again.',
    BACK,
    { off, end: { kind: 'running', at: at(10) } },
  ],
  [
    'ended on Mon 4 Jan 2027 10:00 UTC. hv1 was left disabled. db-1 did not start.',
    { ...BACK, disabledByOthers: 'fan' },
    { off, end: { kind: 'failed', at: at(10), why: 'no GPU' } },
  ],
  ['was called off on Mon 4 Jan 2027 02:00 UTC.', CALLED_OFF, {}],
])('says of a finished outage that it %s', (result, host, server) => {
  expect(formatText(describeResult(toFinished(outage(host, server), at(11))), 'UTC')).toBe(
    `The outage ${result}`,
  );
});
