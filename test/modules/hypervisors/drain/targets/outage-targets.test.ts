/** A server moves to a host of an outage only if it can leave again in time. Otherwise its drain waits. */
import { describe, expect, it } from 'vitest';
import type { Context } from '../../../../../src/core/context.ts';
import type { GuestMove } from '../../../../../src/modules/hypervisors/drain/steps/guest.ts';
import {
  listOutagesAhead,
  type OutageAhead,
} from '../../../../../src/modules/hypervisors/drain/targets/outage-targets.ts';
import { avoidBarredTargets } from '../../../../../src/modules/hypervisors/drain/targets/steps/migration-target.ts';
import { planBacklog } from '../../../../../src/modules/hypervisors/outlook/forecast/campaign-backlog.ts';
import { planReboots } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import { PlannedFleet } from '../../../../../src/modules/hypervisors/planner/room/planned-fleet.ts';
import { MAINTENANCES } from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import { needsReboot } from '../../../../support/builders.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';
import { NONE_AVOIDED, rulesWith } from '../../../../support/plan-input.ts';
import { memoryScope } from '../../support/memory-scope.ts';
import { NEW, OLD, question, type Site } from '../../support/plan-question.ts';

const UNTIL = Date.parse('2027-01-16T18:00Z');
const LAST_ARRIVAL = Date.parse('2027-01-14T02:30Z');
const CUT: OutageAhead = { name: 'rack-a', until: UNTIL, hasTime: true, hosts: { cut: { hasMoves: false } } };
const NEWER = { hosts: { from: OLD, cut: NEW } };
const WAITS = [{ code: 'outage-ahead', facts: { outages: ['rack-a'], until: '2027-01-16T18:00:00.000Z' } }];

function asked(site: Site, outages: readonly OutageAhead[] = [CUT]) {
  const more = { needs: { from: needsReboot() }, avoided: { ...NONE_AVOIDED, outages } };
  return question({ from: { db: 100 }, cut: {} }, { ...more, ...site });
}

const withSource = (hasMoves: boolean) => ({ ...CUT, hosts: { ...CUT.hosts, from: { hasMoves } } });

describe('a drain whose only target is in an outage', () => {
  it.each<[string, Site, OutageAhead[]?]>([
    ['the server can return in time', {}],
    [
      'the server is in that outage anyway, and keeps its way out',
      {},
      [{ ...withSource(true), hasTime: false }],
    ],
    ['the server would go off in that outage anyway', NEWER, [withSource(false)]],
  ])('goes ahead if %s', (_, site, outages) => {
    expect(planReboots(asked(site, outages)).order.map(({ name }) => name)).toEqual(['from']);
  });

  it.each<[string, Site, OutageAhead[]?]>([
    ['the server cannot return from a newer CPU', NEWER],
    ['the server would lose its way out of that outage', NEWER, [withSource(true)]],
    ['the outage has no time for another move', {}, [{ ...CUT, hasTime: false }]],
    [
      'the server can only be migrated cold',
      { servers: { db: { metadata: { 'nightshift:drain': 'cold' } } } },
    ],
    [
      'its own host has another outage',
      {},
      [CUT, { ...CUT, name: 'b', hosts: { from: { hasMoves: true } } }],
    ],
    ['the outage has closed the target', { hosts: { cut: { disabled: 'power cut' } } }],
  ])('waits if %s', (_, site, outages) => {
    expect(planReboots(asked(site, outages))).toMatchObject({ order: [], held: [{ reasons: WAITS }] });
  });

  it('is forecast for the end of the outage', () => {
    const { queue, blocked } = planBacklog(asked(NEWER), 0);

    expect([queue, blocked]).toMatchObject([[{ name: 'from', availableFrom: UNTIL }], []]);
  });

  it.each([
    ['no server if its deadline is after the outage', UNTIL + 1, undefined],
    ['the server in place if its deadline is sooner', UNTIL - 1, 1],
  ])('restarts %s', (_, dueAt, count) => {
    const input = asked({ ...NEWER, urgencies: { from: { dueAt } } });

    expect(new PlannedFleet(input).findDrainWithRestarts('from', input.fleet.servers)?.restarts?.length).toBe(
      count,
    );
  });
});

const TIMES = {
  closeAt: LAST_ARRIVAL,
  lastCallAt: LAST_ARRIVAL,
  noticeBy: LAST_ARRIVAL,
  stopAt: UNTIL,
  from: UNTIL,
};
const SWITCHES = { stopServers: true, ignoreLimits: false, outsideWindow: false, commands: [] };
const ROW = maintenanceRow(
  'cut',
  { stage: 'planned' },
  { until: UNTIL, outage: { ...TIMES, ...SWITCHES, arrivalsUntil: LAST_ARRIVAL } },
);

it.each([
  ['a reboot', 0, undefined, [true]],
  ['a reboot after the last arrivals', LAST_ARRIVAL, undefined, [false]],
  ['a repair that lasts longer', 0, LAST_ARRIVAL, [false]],
  ['a reboot after the outage', UNTIL, undefined, []],
])('decides whether an outage has time for the servers of %s', (_, now, backAt, expected) => {
  expect(listOutagesAhead([ROW], now, backAt).map(({ hasTime }) => hasTime)).toEqual(expected);
});

it('looks again just before a migration, because the outage may be newer than the plan', async () => {
  const { scope } = memoryScope('2027-01-11T12:00:00Z', [[MAINTENANCES, ROW.run, ROW]]);
  const guest = { id: 'db', name: 'db', by: 'live' };
  const move = {
    guest,
    from: 'from',
    settings: rulesWith({}),
    mustUsePlannedTarget: true,
  } as unknown as GuestMove;
  const look = (site: Site, target?: string) => {
    const cloud = { trackedFleet: () => Promise.resolve(asked(site).fleet) };
    return avoidBarredTargets({ cloud } as unknown as Context<unknown>, scope, move, { target });
  };

  expect(await look({}, 'cut')).toBe('cut');
  await expect(look(NEWER, 'cut')).rejects.toThrow('could not leave them again in time');
  await expect(look(NEWER)).rejects.toThrow('could not leave them again in time');
});
