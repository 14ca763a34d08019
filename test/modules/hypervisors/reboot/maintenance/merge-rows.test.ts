import { expect, it } from 'vitest';
import { mergeRows } from '../../../../../src/modules/hypervisors/reboot/maintenance/merge-rows.ts';
import {
  type MaintainedServer,
  withHostUpdates,
} from '../../../../../src/modules/hypervisors/tables/maintenances.ts';
import { maintenanceRow } from '../../../../support/maintenance-row.ts';

const server: MaintainedServer = { name: 'db', host: 'hv1', ramMb: 1024, fate: { kind: 'was-off' } };
const before = maintenanceRow('hv1', { problem: 'old' }, { servers: { a: server, b: server } });

it.for([false, true])('keeps what two runs have changed or removed in different fields (%s)', (prevails) => {
  const own = withHostUpdates({ ...before, plannedAt: 1 }, [['hv1', { problem: undefined }]]);
  const stored = withHostUpdates({ ...before, advancedAt: 2 }, [['hv1', { stage: 'late' }]]);

  expect(mergeRows({ before, own, stored }, prevails)).toEqual({
    ...before,
    plannedAt: 1,
    advancedAt: 2,
    hosts: { hv1: { stage: 'late' } },
  });
});

it.for([
  [false, 'late'],
  [true, 'back'],
] as const)('decides a field that both have changed by who prevails (%s)', ([prevails, stage]) => {
  const own = withHostUpdates(before, [['hv1', { stage: 'back' }]]);
  const stored = withHostUpdates(before, [['hv1', { stage: 'late' }]]);

  expect(mergeRows({ before, own, stored }, prevails).hosts['hv1']?.stage).toBe(stage);
});

it('keeps the order of a new plan, and a server that it drops but that has been stopped meanwhile', () => {
  const off = { kind: 'stopped', at: 1, action: null } as const;
  const own = { ...before, servers: { d: server, c: server } };
  const stored = { ...before, servers: { a: { ...server, off }, b: server, e: server } };

  const { servers } = mergeRows({ before, own, stored }, false);

  expect([Object.keys(servers), servers['a']?.off]).toEqual([['d', 'c', 'a', 'e'], off]);
});
