/** Classes that match a flavor or a size, on servers as Nova lists them, and their effect on the built-in clusters. */

import { expect, it } from 'vitest';
import {
  clusterOf,
  findClusterObstacle,
} from '../../../../src/modules/hypervisors/obstacles/servers/cluster-members.ts';
import {
  decideDrain,
  LIVE_ONLY,
} from '../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import { drainSettings } from '../../../../src/modules/hypervisors/options/drain-options.ts';
import { referencesOfRules } from '../../../../src/modules/hypervisors/options/rule-references.ts';
import { readMismatches } from '../../../../src/modules/openstack/fleet/unmatched-settings.ts';
import { openFleetSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import { connectInProcess } from '../../../../src/simulation/rehearse/environment.ts';
import { server } from '../../../support/builders.ts';
import { fleetFile } from '../../../support/fleet-file.ts';

function openCloud() {
  const fleet = fleetFile({
    hypervisors: { hv1: { vcpus: 128 } },
    servers: { web: { vcpus: 60 }, 'amphora-1': { vcpus: 61 } },
  });
  return connectInProcess(openFleetSimulator(fleet, { seed: 1, at: Date.UTC(2027, 0, 11) }), '/nonexistent');
}

it.each([
  [{ minVcpus: 61 }, ['amphora-1']],
  [{ flavor: '*1' }, ['web']],
  [{ flavor: '*1', minVcpus: 61 }, []],
])('a class with %o keeps %o from moving, and leaves clusters as they are', async (match, expected) => {
  const classes = drainSettings.classes.parse([{ class: 'large', ...match, drain: 'never' }]);

  const { servers } = await openCloud().fleet();

  const kept = servers.filter((server) => decideDrain(server, { ...LIVE_ONLY, classes }).does === 'blocks');
  expect(kept.map(({ name }) => name)).toEqual(expected);
  expect(servers.filter((server) => clusterOf(server, classes))).toMatchObject([{ name: 'amphora-1' }]);
});

it('points out a flavor that no server has', async () => {
  const classes = ['f*', 'huge.*'].map((flavor) => ({ class: 'large', flavor }));

  expect(await readMismatches(openCloud(), referencesOfRules({ classes }))).toMatchObject([
    { text: 'The option classes names the flavor "huge.*", but no server has such a flavor at present.' },
  ]);
});

it.each([
  [[]],
  [[{ class: 'large', minVcpus: 61, drain: 'ask' }]],
  [[{ class: 'all', name: '*', drain: 'stop' }]],
  [[{ class: 'first', name: '*-x7k2p', oneAtATime: true }]],
])('two Kubernetes masters do not go down together with the classes %j', (written) => {
  const masters = [server('prod-control-plane-x7k2p', 'hv1'), server('prod-control-plane-b4m9q', 'hv1')];

  expect(findClusterObstacle(masters[0]!, masters, drainSettings.classes.parse(written), masters)).toEqual({
    code: 'members-together',
    member: 'prod-control-plane-b4m9q',
  });
});
