/** The rejection of a kernel ends the stop of all reboots only as far as that kernel explains it. */

import { expect, it } from 'vitest';
import { causedBy, failureCause } from '../../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import { withoutHarmOf } from '../../../../../src/modules/hypervisors/harm/breakers/explained-harm.ts';
import type { LostServer } from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';

const STOP = { state: 'open', since: 100, why: '' } as const;
const HARM = {
  reboots: new Map([
    ['hv1', { kernel: 'bad', requestedAt: 1 }],
    ['hv2', { kernel: 'good', requestedAt: 1 }],
    ['never rebooted', { kernel: 'bad' }],
  ]),
  watched: [],
  lost: [],
  now: 200,
  by: 'kim',
};

it.each([
  [['bad'], 'closed'],
  [['bad', 'good'], 'open'],
  [['bad', undefined], 'open'],
  [[], 'open'],
])('leaves a stop for servers that were lost on %j %s', (kernels, state) => {
  const lost = kernels.map(
    (kernel) => ({ kernel, isBlamed: true, noticedAt: 100, symptom: { kind: 'stopped' } }) as LostServer,
  );

  expect(withoutHarmOf('bad', STOP, { ...HARM, lost }).state).toBe(state);
});

it.each([
  [['hv1'], 'closed'],
  [['hv1', 'hv2'], 'open'],
  [['never rebooted'], 'open'],
])('leaves a stop for the failures of %j %s', (hosts, state) => {
  expect(withoutHarmOf('bad', { ...STOP, causes: causedBy(hosts.map(failureCause)) }, HARM).state).toBe(
    state,
  );
});
