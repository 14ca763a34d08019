/** The plan has a line for each night in which something happens. */
import { expect, it } from 'vitest';
import { formatText } from '../../../../../src/core/reports/text.ts';
import {
  comingNightsSection,
  listComingNights,
} from '../../../../../src/modules/hypervisors/outlook/fleet/coming-nights.ts';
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
    ['Wed 13 Jan', '2 hypervisors: hv2 and hv1.', '1 server is restarted: gpu-a.'],
    [
      'Fri 15 Jan',
      '1 hypervisor: hv3.',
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
