/** The plan has a line for each night in which something happens. */

import { expect, it } from 'vitest';
import { formatText } from '../../../../../src/core/reports/text.ts';
import { listProgress } from '../../../../../src/modules/hypervisors/campaign/reports/fleet-progress.ts';
import { NEVER } from '../../../../../src/modules/hypervisors/names/outage-plan.ts';
import {
  listComingNights,
  type PlanFacts,
} from '../../../../../src/modules/hypervisors/outlook/fleet/coming-nights.ts';
import {
  comingNightsSection,
  describePossibleErasures,
  describeTonightsMoves,
} from '../../../../../src/modules/hypervisors/outlook/fleet/describe-coming-nights.ts';
import type { MaintainedHost, Outage } from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';

const zone = 'America/Chicago';
const at = (day: number, time: string): number => Date.parse(`2027-01-${day}T${time}-06:00`);
const NOTHING = {
  now: at(12, '09:00'),
  zone,
  hypervisors: [],
  tonight: { kind: 'none' },
  restarts: [],
} as const;

function outageOf(host: Partial<MaintainedHost>, from = at(16, '05:00')) {
  const times = { closeAt: from, lastCallAt: from, noticeBy: from, stopAt: from };
  const outage: Outage = {
    ...times,
    from,
    stopServers: true,
    ignoreLimits: false,
    outsideWindow: false,
    commands: [],
  };
  const fate = { kind: 'goes-off', cause: { code: 'no-time' } } as const;
  const servers = { id: { name: 'db-1', host: 'hv9', ramMb: 1024, fate } };
  return maintenanceRow('hv9', { stage: 'planned', ...host }, { outage, until: at(16, '18:00'), servers });
}

it('puts reboots, restarts and outages into the night of their evening, in the time zone of the site', () => {
  const nights = listComingNights({
    ...NOTHING,
    hypervisors: [
      { name: 'hv1', plannedFor: at(14, '01:00') },
      { name: 'hv2', plannedFor: at(13, '23:00') },
      { name: 'hv3', plannedFor: at(15, '23:00') },
      { name: 'hv4' },
    ],
    expectedRestarts: { hv1: ['gpu-a'], hv3: ['deleted-since'] },
    restarts: [{ hypervisor: 'hv3', from: '', servers: [{ id: 'b', name: 'gpu-b' }] }],
    maintenances: [outageOf({}), maintenanceRow('hv8')],
  });

  const { items = [] } = comingNightsSection(nights, NOTHING.now);
  expect(items.map(({ subject, text }) => [subject, ...formatText(text, zone).split('\n')])).toEqual([
    ['Wed 13 Jan', 'Nightshift should reboot hv2 and hv1.', '1 server is restarted: gpu-a.'],
    [
      'Fri 15 Jan',
      'Nightshift should reboot hv3.',
      '1 server is restarted: gpu-b.',
      expect.stringMatching(
        /^An outage of hv9 lasts from Sat 16 Jan.* 05:00.* to .* 18:00.*1 server is off: db-1\.$/,
      ),
    ],
  ]);
});

it('agrees with the plan for tonight about a hypervisor that is behind its date', () => {
  const hypervisors = [{ name: 'hv1', restarts: [] }];
  const nights = listComingNights({
    ...NOTHING,
    hypervisors: [{ name: 'hv1', plannedFor: at(20, '23:00') }],
    tonight: { kind: 'run', start: at(12, '22:00'), hypervisors, undated: [] },
  });

  expect(nights).toMatchObject([{ night: '2027-01-12', hypervisors: ['hv1'] }]);
});

it.for([
  ['is under way', outageOf({ stage: 'ready' }, at(10, '05:00')), ['2027-01-12']],
  ['begins in the morning', outageOf({}, at(16, '10:00')), ['2027-01-16']],
  ['has been called off', outageOf({ askedBack: { by: 'kim', at: 0, acceptChanges: false } }), []],
] as const)('finds the line of an outage that %s', ([, row, expected]) => {
  expect(listComingNights({ ...NOTHING, maintenances: [row] }).map(({ night }) => night)).toEqual(expected);
});

function linesOf(facts: Partial<PlanFacts>): string[][] {
  const { items = [] } = comingNightsSection(listComingNights({ ...NOTHING, ...facts }), NOTHING.now);
  return items.map(({ subject = '', text }) => [subject, ...formatText(text, zone).split('\n')]);
}

const moving = (name: string, time: number, way?: 'restart') =>
  ({ name, host: 'hv9', ramMb: 1024, fate: { kind: 'moves', to: 'hv1', at: time, way } }) as const;

function retirement() {
  const row = outageOf({ stage: 'draining' }, at(29, '00:00'));
  const servers = {
    overdue: moving('web-1', at(11, '22:00')),
    live: moving('web-2', at(12, '22:00')),
    moved: { ...moving('web-3', at(12, '22:00')), end: { kind: 'moved', at: at(12, '01:00') } },
    cold: moving('gpu-1', at(18, '22:00'), 'restart'),
    locked: {
      ...moving('db-1', 0),
      fate: { kind: 'left-to-you', cause: { code: 'no-time' }, ban: 'locked' },
    },
  } as const;
  return { ...row, outage: { ...row.outage!, isFinal: true }, until: NEVER, servers } as const;
}

it('has the moves of a retirement in their nights, and takes it for no outage', () => {
  expect(linesOf({ maintenances: [retirement()] })).toEqual([
    ['Tue 12 Jan', '2 servers are moved for the retirement of hv9.'],
    ['Mon 18 Jan', '1 server is moved for the retirement of hv9. That restarts gpu-1.'],
  ]);
});

it('has the night in which the servers of an outage move, unless the outage is called off', () => {
  const servers = { id: moving('web-1', at(14, '22:00')) };
  const askedBack = { by: 'kim', at: 0, acceptChanges: false };

  expect(linesOf({ maintenances: [{ ...outageOf({}), servers }] })[0]).toEqual([
    'Thu 14 Jan',
    '1 server is moved for the outage of hv9.',
  ]);
  expect(linesOf({ maintenances: [{ ...outageOf({ askedBack }), servers }] })).toEqual([]);
});

const ERASING = {
  hypervisors: [
    { name: 'hv1', plannedFor: at(12, '23:00') },
    { name: 'hv2', plannedFor: at(13, '01:00'), newSystem: 'rocky 10*' },
    { name: 'hv3', plannedFor: at(13, '23:00'), newSystem: 'rocky 10*' },
  ],
  possibleErasures: { start: at(12, '22:00'), names: ['hv2', 'hv3', 'hv4'] },
};

it('names the hypervisors that a night should erase, and those that it may', () => {
  expect(linesOf(ERASING)).toEqual([
    [
      'Tue 12 Jan',
      'Nightshift should reboot hv1.',
      'Nightshift should erase and reinstall hv2. If there is time, it may go on with hv3 and hv4.',
    ],
    ['Wed 13 Jan', 'Nightshift should erase and reinstall hv3.'],
  ]);
});

it('gives status and the morning mail the erasures and the moves of the same plan', () => {
  const facts = { ...NOTHING, possibleErasures: ERASING.possibleErasures, maintenances: [retirement()] };
  const campaignTimetable = {
    job: 'reboot-hypervisors',
    schedule: undefined,
    stoppedBy: [],
    isRunning: true,
  };
  const nights = listComingNights(facts);

  const [, ...rows] = listProgress(
    { ...facts, dueMachines: [], campaignTimetable },
    { troubled: [], held: [] },
  );

  expect([describePossibleErasures(nights, facts), describeTonightsMoves(nights, facts)]).toEqual([
    'On Tuesday night, Nightshift may erase and reinstall hv2, hv3 and hv4.',
    'On Tuesday night, 2 servers are moved for the retirement of hv9.',
  ]);
  expect(rows.map(({ label, text }) => `${label}: ${text}`)).toEqual([
    'Tuesday night: Nightshift may erase and reinstall hv2, hv3 and hv4. 2 servers are moved for the retirement of hv9.',
    'The night of 18 Jan: 1 server is moved for the retirement of hv9. That restarts gpu-1.',
  ]);
});
