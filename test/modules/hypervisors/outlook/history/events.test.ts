/** The events that are stored about a hypervisor or a server, and their words. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { formatText } from '../../../../../src/core/reports/text.ts';
import { purposeOfMaintenance, purposeOfRun } from '../../../../../src/modules/hypervisors/names/purpose.ts';
import { describeHostEvents } from '../../../../../src/modules/hypervisors/outlook/history/describe-host-event.ts';
import {
  describeEventForOwner,
  describeServerEvent,
} from '../../../../../src/modules/hypervisors/outlook/history/describe-server-event.ts';
import {
  listServerEvents,
  type ServerEvent,
} from '../../../../../src/modules/hypervisors/outlook/history/server-events.ts';
import { describeResult } from '../../../../../src/modules/hypervisors/outlook/maintenances/maintenance-result.ts';
import {
  recordFinish,
  recordPlan,
  recordRowChanges,
} from '../../../../../src/modules/hypervisors/reboot/maintenance/steps/record-changes.ts';
import { toFinished } from '../../../../../src/modules/hypervisors/tables/finished-maintenances.ts';
import {
  HOST_HISTORIES,
  type HostEvent,
  hostEventTable,
} from '../../../../../src/modules/hypervisors/tables/host-events.ts';
import { LAST_SEEN } from '../../../../../src/modules/hypervisors/tables/last-seen.ts';
import type {
  MaintainedHost,
  MaintainedServer,
  Maintenance,
} from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import { SERVER_EVENTS } from '../../../../../src/modules/hypervisors/tables/server-events.ts';
import { SERVER_MOVES, type ServerMove } from '../../../../../src/modules/hypervisors/tables/servers.ts';
import { recordHostBoot } from '../../../../../src/modules/hypervisors/tables/steps/record-boot.ts';
import {
  addHostEvent,
  countHostEvent,
  deleteHostEvents,
} from '../../../../../src/modules/hypervisors/tables/steps/record-events.ts';
import { recordOutcomeEvent } from '../../../../../src/modules/hypervisors/tables/steps/record-outcome-event.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';
import { memoryScope } from '../../support/memory-scope.ts';

/** Hours count from Monday 4 January 2027. */
const at = (hour: number): number => Date.parse('2027-01-04T00:00Z') + hour * HOUR_MS;
const run = 'reboot-hypervisors~1~hv1';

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

type Scope = ReturnType<typeof memoryScope>['scope'];

function openScope(): Scope {
  return memoryScope(new Date(at(12)).toISOString(), []).scope;
}

/** Stores the first row, and changes it to each of the others. Every write comes twice, as after a resume. */
async function play(scope: Scope, ...rows: Maintenance[]): Promise<void> {
  for (const [i, row] of rows.entries())
    for (const _ of [1, 2])
      await (i === 0 ? recordPlan(scope, row) : recordRowChanges(scope, rows[i - 1]!, row));
}

describe('the history of a hypervisor', () => {
  const read = async ({ table }: Scope) =>
    describeHostEvents([...(await table(hostEventTable('hv1')).all()).values()]);
  const request = (scope: Scope, hour: number) =>
    addHostEvent(scope, 'hv1', hour, { at: at(hour), run, code: 'reboot-began', facts: { kernel: '6.1' } });
  const outcome = (scope: Scope, hour: number, verdict: 'done' | 'failed', isUnrequested = false) =>
    recordOutcomeEvent(scope, 'hv1', { at: at(hour), run, verdict, why: 'it is so' }, { isUnrequested });
  const leftOut = (scope: Scope, day: number, why: string) =>
    addHostEvent(scope, 'hv1', day, {
      at: at(day * 24 + 23),
      code: 'left-out',
      facts: { nights: [`2027-01-0${4 + day}`], why },
    });
  const moved = (scope: Scope, hour: number) =>
    countHostEvent(scope, 'hv1', {
      at: at(hour),
      run,
      purpose: purposeOfMaintenance(outage({})),
      code: 'moved-away',
      facts: { count: 1 },
    });
  const planned =
    'lee planned the outage of rack-a from Mon 4 Jan 2027 05:00 UTC until Mon 4 Jan 2027 09:00 UTC: "power cut".';
  const draining = maintenanceRow('hv1', { stage: 'draining' });

  it.each<[string, ((scope: Scope) => Promise<void>)[], string[]]>([
    [
      'a failure that a resumed run has ended',
      [
        (s) => outcome(s, 2, 'failed'),
        (s) => request(s, 1),
        (s) => outcome(s, 2, 'failed'),
        (s) => outcome(s, 30, 'done'),
      ],
      [
        'Nightshift told it to reboot into kernel 6.1.',
        'The attempt to patch it failed. It is so.',
        'The reboot succeeded. It is so.',
      ],
    ],
    [
      'a boot that has ended a failure, but was no reboot of ours',
      [(s) => outcome(s, 2, 'done', true)],
      [
        'It was returned to service without a reboot. It had passed its checks after a boot that Nightshift had not requested.',
      ],
    ],
    [
      'nights in which it was left out',
      [
        (s) => leftOut(s, 0, 'It is claimed.'),
        (s) => leftOut(s, 1, 'It is claimed.'),
        (s) => leftOut(s, 2, 'db-1 is locked.'),
      ],
      [
        'It was left out in 2 nights, first on Mon 4 Jan 2027. It is claimed.',
        'It was left out in the night of Wed 6 Jan 2027. db-1 is locked.',
      ],
    ],
    [
      'the moves of two nights',
      [(s) => moved(s, 1), (s) => moved(s, 2), (s) => moved(s, 25)],
      [
        'Nightshift moved 2 servers away for the outage of rack-a.',
        'Nightshift moved 1 server away for the outage of rack-a.',
      ],
    ],
    [
      'a finished outage',
      [
        (s) => play(s, outage({}), outage({ ...BACK, outcome: 'it passed 12 checks' })),
        (s) => recordFinish(s, outage(BACK), at(11)),
      ],
      [planned, 'It returned from the outage of rack-a. It passed 12 checks.'],
    ],
    [
      'an outage that gets another end, and is then put off',
      [
        (s) => play(s, outage({}), outage({ putOff: [{ at: at(3) }] })),
        (s) => recordPlan(s, { ...outage({}), changedAt: at(1) }, outage({})),
        (s) => recordPlan(s, { ...outage({}), by: 'kim', until: at(11), changedAt: at(2) }, outage({})),
      ],
      [
        planned,
        'kim gave the outage of rack-a a new date, from Mon 4 Jan 2027 05:00 UTC until Mon 4 Jan 2027 11:00 UTC.',
        'It returned from the outage of rack-a, which had been put off.',
      ],
    ],
    [
      'a call-off',
      [(s) => play(s, outage({}), outage(CALLED_OFF))],
      [planned, 'kim called off the outage of rack-a for this hypervisor.'],
    ],
    [
      'a drain that was given up',
      [(s) => play(s, draining), (s) => recordFinish(s, draining, draining.since + 1, 'db-1 is locked')],
      [
        'lee began to drain it for maintenance: "disk swap".',
        'The maintenance of hv1 was given up. db-1 is locked.',
      ],
    ],
    ['the maintenance of another host', [(s) => play(s, maintenanceRow('hv10'))], []],
  ])('tells of %s', async (_, writes, expected) => {
    const scope = openScope();
    for (const write of writes) await write(scope);

    expect((await read(scope)).map(({ text }) => formatText(text, 'UTC')).toReversed()).toEqual(expected);
  });

  it.each([
    ['the known boot', 'a', 5, []],
    ['a new boot, at its time', 'b', 5, [at(5)]],
    ['a new boot, now, if the clock of the host is behind', 'b', -50, [at(12)]],
    ['a new boot, now, if the clock of the host is ahead', 'b', 50, [at(12)]],
  ])('after two checks that find %s, has its event at most once', async (_, bootId, hour, times) => {
    const scope = openScope();
    const boot = { bootId: 'a', kernel: '6.1', at: at(0) };
    scope.table(LAST_SEEN).set('hv1', { at: at(0), up: true, aggregates: [], servers: 0, boot });
    const found = { bootId, running: '6.2', bootedAt: new Date(at(hour)).toISOString() };

    for (const _check of [1, 2]) await recordHostBoot(scope, 'hv1', found);

    expect((await read(scope)).map((event) => event.at)).toEqual(times);
    expect((await scope.table(LAST_SEEN).get('hv1'))?.boot).toMatchObject({ bootId, kernel: '6.2' });
  });

  it('shows each event once and in order, and keeps exactly those that are not too old', async () => {
    const hours = fc.uniqueArray(fc.nat(100), { maxLength: 30 });
    await fc.assert(
      fc.asyncProperty(hours, fc.nat(100), async (chosen, cut) => {
        const scope = openScope();
        const events = chosen.map((hour): HostEvent => ({ at: at(hour), code: 'enabled', facts: {} }));
        for (const event of [...events, ...events]) await addHostEvent(scope, 'hv1', event.at, event);
        await deleteHostEvents(scope, at(cut), 1);

        const kept = chosen
          .filter((hour) => hour >= cut)
          .toSorted((a, b) => b - a)
          .map(at);
        expect((await read(scope)).map((event) => event.at)).toEqual(kept);
        expect(await scope.table(HOST_HISTORIES).get('hv1')).toBe(kept.at(-1));
      }),
    );
  });
});

describe('the history of a server', () => {
  const ofOutage = outage(BACK).run;
  const move = (how: ServerMove['how'], runId: string, more: Partial<ServerMove> = {}): ServerMove => ({
    name: 'db-1',
    how,
    from: 'hv1',
    startedAt: at(4) - 14_000,
    endedAt: at(4),
    run: runId,
    purpose:
      runId === ofOutage ? purposeOfMaintenance(outage({})) : purposeOfRun({ runId, options: {} }, 'hv1'),
    ...more,
  });
  const stop = { kind: 'stopped', at: at(4), action: null } as const;
  const crash = { kind: 'crashed', at: at(9), action: null } as const;
  const running = { kind: 'running', at: at(10) } as const;
  const shutDown = [
    'Nightshift shut it down for the outage of rack-a.',
    'It was started again. It had been off since Mon 4 Jan 2027 04:00 UTC, for the outage of rack-a.',
  ];
  const shutDownForOwner = ['We shut it down for a planned outage.', 'It was started again.'];
  const lostPower = 'Nightshift found that it had lost power with hv1 during the outage of rack-a.';
  const lostPowerForOwner = 'We found that it had lost power during a planned outage.';

  interface Past {
    readonly moves?: ServerMove[];
    /** What the row of the outage says about it in the end. */
    readonly inOutage?: Partial<MaintainedServer>;
    readonly others?: ServerEvent[];
  }

  it.each<[string, Past, operator: string[], owner: string[]]>([
    [
      'a migration for a reboot',
      { moves: [move('live', run, { to: 'hv2' })] },
      ['Nightshift live-migrated it from hv1 to hv2 for the reboot of hv1. That took 14 s.'],
      ['We moved it to another machine, without a restart.'],
    ],
    [
      'a shutdown for an outage, and its end',
      { moves: [move('stop', ofOutage, { runningAt: at(10) })], inOutage: { off: stop, end: running } },
      shutDown,
      shutDownForOwner,
    ],
    [
      'a shutdown that has ended without our start',
      { moves: [move('stop', ofOutage)], inOutage: { off: stop, end: running } },
      shutDown,
      shutDownForOwner,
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
      { inOutage: { off: crash, end: running } },
      [lostPower, 'It was started again after the outage of rack-a.'],
      [lostPowerForOwner, 'It was started again.'],
    ],
    [
      'a loss of power and an evacuation',
      { inOutage: { off: crash, end: { kind: 'moved', at: at(10) } } },
      [lostPower, 'Nightshift found that it had been evacuated from hv1.'],
      [lostPowerForOwner, 'We found that it had been started on another machine.'],
    ],
    [
      'a loss of power and a failed start',
      { inOutage: { off: crash, end: { kind: 'failed', at: at(10), why: 'no GPU' } } },
      [lostPower, 'Nightshift could not start it. No GPU.'],
      [lostPowerForOwner, 'We could not start it again.'],
    ],
    [
      'a note, but not to its owner',
      { others: [{ at: at(24), code: 'noted', facts: { verdict: 'stays', why: 'hv1 is claimed by kim' } }] },
      ['Not moved. hv1 is claimed by kim.'],
      [],
    ],
  ])('tells of %s', async (_, { moves = [], inOutage, others = [] }, operator, owner) => {
    const scope = openScope();
    scope.table(SERVER_MOVES).set('db', moves);
    if (inOutage) await play(scope, outage({}, {}), outage({}, inOutage));
    const stored = (await scope.table(SERVER_EVENTS).get('db')) ?? [];

    const events = listServerEvents(moves, [...stored, ...others]).toReversed();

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
