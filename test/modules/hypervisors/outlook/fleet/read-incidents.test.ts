/** Which machines an incident accounts for, so that they get no item of their own. */
import { expect, it } from 'vitest';
import type { Incident } from '../../../../../src/modules/hypervisors/harm/incidents/incidents.ts';
import type { FleetView } from '../../../../../src/modules/hypervisors/outlook/fleet/fleet-view.ts';
import { listExplained } from '../../../../../src/modules/hypervisors/outlook/fleet/read-incidents.ts';

const INCIDENT: Incident = {
  troubles: [],
  stops: [{ name: 'kernel 6.1.0-51-amd64', state: 'open', since: 0, why: 'hv1 has crashed' }],
  waiting: ['hv2', 'hv3'],
};

it.for<[string, boolean, { code: string; who: string }, string[]?]>([
  ['only the stop', true, { code: 'breaker-open', who: 'operator' }],
  ['a server that its owner must clear', true, { code: 'device', who: 'owner' }],
  ['a server that an operator must repair', false, { code: 'error', who: 'operator' }],
  [
    'no room while a stopped host is out of service',
    true,
    { code: 'capacity-missing', who: 'operator' },
    ['hv3'],
  ],
  ['no room while another one is too', false, { code: 'capacity-missing', who: 'operator' }, ['hv3', 'hv4']],
  ['no room with all hosts in service', false, { code: 'capacity-missing', who: 'operator' }, []],
])('a stop accounts for a waiting host that has %s: %s', ([, isExplained, obstacle, outOfService]) => {
  const plan = { reasons: [{ code: obstacle.code, facts: { outOfService } }] };
  const view = {
    hypervisors: [{ name: 'hv2', obstacles: [obstacle] }],
    controllers: [],
    observed: new Map([['hv2', { plan }]]),
  } as unknown as FleetView;

  expect(listExplained([INCIDENT], view).has('hv2')).toBe(isExplained);
});
