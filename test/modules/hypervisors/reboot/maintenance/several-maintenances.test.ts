/** Which of several maintenances a command means, and when two of them overlap. */
import { describe, expect, it } from 'vitest';
import {
  chooseMaintenance,
  nameExactly,
} from '../../../../../src/modules/hypervisors/outlook/maintenances/choose-maintenance.ts';
import { findRepeated } from '../../../../../src/modules/hypervisors/reboot/maintenance/outage-change.ts';
import {
  findOverlapping,
  isLateToClose,
} from '../../../../../src/modules/hypervisors/tables/maintenance-periods.ts';
import type { HostStage, Maintenance } from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';

/** Its hosts are closed 50 ms before `from`, and return 10 ms after it. */
function outage(run: string, from: number, hv3: HostStage = 'planned', hv4 = hv3): Maintenance {
  const times = { from, closeAt: from - 50, lastCallAt: from, noticeBy: from, stopAt: from };
  const switches = { stopServers: true, ignoreLimits: false, outsideWindow: false, commands: [] };
  return {
    ...maintenanceRow('rack-a', {}, { run, reason: run, until: from + 10 }),
    aggregates: { 'rack-a': ['hv3', 'hv4'] },
    hosts: { hv3: { stage: hv3 }, hv4: { stage: hv4 } },
    outage: { ...times, ...switches },
  };
}

const repair = maintenanceRow('hv3', {}, { run: 'repair', until: 20 });
const cut = outage('cut', 100);
const switches = outage('switches', 200);
const draining = outage('retirement', 50, 'draining');
const retirement: Maintenance = {
  ...draining,
  name: 'old',
  aggregates: {},
  outage: { ...draining.outage!, isFinal: true },
};

describe('undrain', () => {
  it.for<[string, string, Maintenance[], string]>([
    ['ends the repair of a host, and not its outage', 'hv3', [repair, cut], 'repair hv3'],
    ['calls off an outage under its name during a repair', 'rack-a', [repair, cut], 'cut hv3 hv4'],
    ['takes all its hosts for its name', 'hv4,hv3', [repair, cut], 'cut hv3 hv4'],
    ['takes a host out of its only outage', 'hv4', [repair, cut], 'cut hv4'],
    ['ends the outage that has begun', 'rack-a', [outage('cut', 100, 'ready'), switches], 'cut hv3 hv4'],
    ['ends one that has a last host', 'rack-a', [outage('cut', 100, 'back', 'late'), switches], 'cut hv4'],
    ['ends a late repair before the outage', 'hv3', [repair, outage('cut', 100, 'draining')], 'repair hv3'],
    ['does not choose between two outages of one name', 'rack-a', [cut, switches], 'several'],
    ['does not choose between two outages of a host', 'hv3', [cut, switches], 'several'],
    ['ends the repair of a retiring host', 'hv3', [repair, retirement], 'repair hv3'],
    ['does not choose between an outage and a retirement', 'hv3', [cut, retirement], 'several'],
    ['takes a host out of its retirement', 'hv4', [repair, retirement], 'retirement hv4'],
    ['takes a run', 'switches', [cut, switches], 'switches hv3 hv4'],
    ['takes a run and a host', 'switches,hv4', [cut, switches], 'switches hv4'],
    ['ends nothing else if that run is over', 'repair,hv3', [cut], 'none'],
  ])('%s', ([, typed, rows, expected]) => {
    const choice = chooseMaintenance(typed, rows);

    expect(choice.kind === 'one' ? [choice.row.run, ...choice.hosts].join(' ') : choice.kind).toBe(expected);
  });

  it('is offered with the run only if a host has several maintenances', () => {
    expect([nameExactly(cut, [cut]), nameExactly(cut, [cut], 'hv3')]).toEqual(['rack-a', 'hv3']);
    expect([nameExactly(cut, [repair, cut]), nameExactly(cut, [repair, cut], 'hv3')]).toEqual([
      'cut',
      'cut,hv3',
    ]);
  });
});

describe('a request for an outage', () => {
  const planned = { stage: 'planned' } as const;

  it.for<[string, Partial<Parameters<typeof findRepeated>[1]>, string | undefined]>([
    ['moves the one with its reason', { reason: 'switches' }, 'switches'],
    ['rewords the one with its dates', { from: 100, until: 110 }, 'cut'],
    ['is another one with another reason and other dates', {}, undefined],
    ['adds hosts', { reason: 'cut', name: 'rack-a,hv2', hosts: { ...cut.hosts, hv2: planned } }, 'cut'],
    [
      'does not move hosts that it leaves out',
      { reason: 'cut', name: 'hv3', hosts: { hv3: planned } },
      undefined,
    ],
    [
      'adds none after the end',
      { reason: 'cut', since: 120, hosts: { ...cut.hosts, hv2: planned } },
      undefined,
    ],
  ])('%s', ([, changes, run]) => {
    const request = { ...cut, reason: 'cables', from: 300, until: 310, ...changes };

    expect(findRepeated([repair, cut, switches], request)?.run).toBe(run);
  });
});

it.for<[string, string, number, number, string | undefined]>([
  ['that ends at the closing', 'hv3', 20, 50, undefined],
  ['that ends while servers are moved', 'hv3', 20, 51, 'cut'],
  ['that begins before the return', 'hv3', 109, 120, 'cut'],
  ['that begins at the return', 'hv3', 110, 120, undefined],
  ['of another host', 'hv1', 0, 300, undefined],
])('finds what overlaps a period %s', ([, host, closeAt, until, run]) => {
  expect(findOverlapping([repair, cut], [host], { closeAt, until })?.run).toBe(run);
});

it.for<[string, Maintenance, number, boolean]>([
  ['an outage before its time to close', cut, 49, false],
  ['an outage from that time on', cut, 50, true],
  ['an outage that has closed its host', outage('cut', 100, 'draining'), 60, false],
  ['a retirement', { ...retirement, hosts: cut.hosts }, 60, false],
])('knows whether %s is late to close a host', ([, row, now, isLate]) => {
  expect(isLateToClose(row, 'hv3', now)).toBe(isLate);
});
