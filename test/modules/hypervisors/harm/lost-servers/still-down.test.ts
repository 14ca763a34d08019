/** A lost server counts as down from when Nova shows it so, until it runs again or is deleted. */

import { expect, it } from 'vitest';
import { keepOldLoss } from '../../../../../src/modules/hypervisors/harm/crashed-machines/dead-hosts.ts';
import {
  findLaterState,
  isStillDown,
  type LaterState,
  withLaterState,
} from '../../../../../src/modules/hypervisors/harm/lost-servers/still-down.ts';
import type { LostServer } from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';

const DIED: LostServer = {
  id: 'a',
  name: 'a',
  work: 'moved',
  hypervisor: 'hv1',
  since: 0,
  run: 'r',
  noticedAt: 1,
  symptom: { kind: 'stopped' },
  isBlamed: true,
};
const WITH_HOST: LostServer = { ...DIED, symptom: { kind: 'host-crashed', at: 1 }, isBlamed: false };

it.for<[string, LostServer, Parameters<typeof findLaterState>[1], LaterState | undefined, boolean]>([
  ['stays off', DIED, { status: 'SHUTOFF' }, undefined, true],
  ['runs again', DIED, { status: 'ACTIVE' }, 'resolved', false],
  ['is deleted', DIED, undefined, 'resolved', false],
  ['is being started', DIED, { status: 'SHUTOFF', task: 'powering-on' }, undefined, true],
  [
    'may have been powered off by its owner',
    { ...DIED, isBlamed: false },
    { status: 'SHUTOFF' },
    undefined,
    false,
  ],
  ['is ACTIVE on its dead host', WITH_HOST, { status: 'ACTIVE' }, undefined, false],
  ['is off once its host is back', WITH_HOST, { status: 'SHUTOFF' }, 'down', true],
  ['is stopped after its recovery', { ...DIED, fate: 'settled' }, { status: 'SHUTOFF' }, undefined, false],
])('judges a lost server that %s', ([, loss, server, expected, isDown]) => {
  const state = findLaterState(loss, server);

  expect([state, isStillDown(state ? withLaterState(loss, state, loss.noticedAt) : loss)]).toEqual([
    expected,
    isDown,
  ]);
});

it('keeps an old loss of a moved server while that is down with its host, but no longer as a sign against our work', () => {
  const loss = {
    id: 'web',
    name: 'web',
    work: 'moved',
    hypervisor: 'hv1',
    since: 0,
    run: 'r',
    noticedAt: 1,
    isBlamed: true,
    symptom: { kind: 'host-crashed', at: 1 },
    fate: 'down',
  } as const;
  const keep = (changes: Partial<LostServer>) => keepOldLoss({ ...loss, ...changes }, {}, 1e12);

  expect(keep({})).toMatchObject({ fate: 'down', isUntouched: true, isBlamed: false });
  expect([keep({ fate: 'settled' }), keep({ symptom: { kind: 'error' } })]).toEqual([undefined, undefined]);
});
