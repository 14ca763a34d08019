/** Who holds a hypervisor, according to its reason in Nova and the stored rows. */

import { expect, it } from 'vitest';
import {
  lossReason,
  maintenanceReason,
  rebootReason,
} from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { type Holds, holderOf } from '../../../../src/modules/hypervisors/tables/holder.ts';
import { reservedReason } from '../../../../src/modules/hypervisors/tables/reservations.ts';
import { waitRow } from '../support/wait-row.ts';

const [run, until] = ['night~1', 86_400_000];
const [REBOOT, DRAIN] = [rebootReason(run), maintenanceReason(run, 'disk')];
const [KEPT, CLOSED] = [
  { run, until },
  { run, until, forRestarts: true },
];
const WAIT = { waiting: { hv1: waitRow({ run, since: 0, until }) } };
const ROW = {
  hypervisor: 'hv1',
  run,
  name: 'rack-a',
  stage: 'ready',
  from: null,
  until,
  by: 'kim',
  reason: 'disk',
  state: 'empty',
  problem: null,
} as const;
const CLAIM = { by: 'kim', reason: 'disk', since: 0, until };
const OVER: Holds = { ended: [run], waiting: {}, reserved: {} };

it.each<[what: string, disabled: string | undefined, holds: Partial<Holds>, holder: object | undefined]>([
  ['is in service', undefined, WAIT, undefined],
  ['is being rebooted', REBOOT, { ended: [] }, { kind: 'run', run, purpose: 'reboot' }],
  ['was left by a reboot', REBOOT, {}, { kind: 'nobody', run, purpose: 'reboot' }],
  ['has lost a server', lossReason(run), {}, { kind: 'nobody', run, purpose: 'loss' }],
  ['has an edited reason', `${REBOOT}, ask Kim`, {}, { kind: 'nobody', run, purpose: 'edited' }],
  ['is waiting for owners', REBOOT, WAIT, { kind: 'wait', run, until }],
  ['was taken from its wait', rebootReason('b~1'), WAIT, { kind: 'run', run: 'b~1', purpose: 'reboot' }],
  ['is kept empty', reservedReason(KEPT), { reserved: { hv1: KEPT } }, { kind: 'reservation', run, until }],
  [
    'awaits a restart',
    reservedReason(CLOSED),
    { reserved: { hv1: CLOSED } },
    { kind: 'restart', run, until },
  ],
  ['has lost its reservation', reservedReason(KEPT), {}, { kind: 'nobody', run, purpose: 'reservation' }],
  ['is in maintenance', DRAIN, { maintenances: { hv1: ROW } }, { kind: 'maintenance', ...ROW }],
  ['was left by a maintenance', DRAIN, {}, { kind: 'nobody', run, purpose: 'maintenance' }],
  ['was taken over', 'fan', { maintenances: { hv1: ROW } }, { kind: 'somebody-else', reason: 'fan' }],
  ['was disabled without a reason', '', {}, { kind: 'somebody-else', reason: '' }],
])('says who holds a hypervisor that %s', (_, disabled, holds, holder) => {
  expect(holderOf({ name: 'hv1', disabled }, { ...OVER, ...holds })).toEqual(holder);
});

it('lets a claim hold a hypervisor, unless a run is still working on it', () => {
  const host = { name: 'hv1', disabled: REBOOT, claim: CLAIM };

  expect(holderOf(host, OVER)).toEqual({ kind: 'claim', ...CLAIM });
  expect(holderOf(host, { ...OVER, ended: [] })?.kind).toBe('run');
});
