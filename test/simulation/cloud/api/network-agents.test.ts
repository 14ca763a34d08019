/** Neutron agents of the simulated hypervisors, with the real client and manually controlled time. */
import { beforeEach, describe, expect, it } from 'vitest';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import type { Cloud } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { networkAgents } from '../../../../src/simulation/cloud/api/network-agents.ts';
import { machineOf } from '../../../../src/simulation/cloud/hosts/machine.ts';
import { SIMULATOR_PASSWORD } from '../../../../src/simulation/cloud/password.ts';
import {
  type InProcessSimulator,
  openInProcessSimulator,
} from '../../../../src/simulation/cloud/simulator.ts';

const START = Date.UTC(2026, 10, 24, 22);
const SECOND = 1000;

let simulator: InProcessSimulator;
let cloud: Cloud;
beforeEach(() => {
  simulator = openInProcessSimulator({ seed: 7, hypervisors: 4, servers: 0, at: START });
  const settings = readOpenStackSettings({ env: simulator.env, cwd: '/', home: '/' });
  cloud = openStackCloud(settings, (asked) => simulator.inProcess.exchange(asked));
});

const machine = (name: string) => machineOf(simulator.world, simulator.world.named(name));
const pass = (seconds: number) => simulator.world.advance(simulator.world.now + seconds * SECOND);
const alive = async (name: string) =>
  (await cloud.agents(name)).map((agent) => `${agent.binary} ${agent.alive ? 'alive' : 'down'}`);

describe('network agents', () => {
  it('simulates Open vSwitch agents on every fourth hypervisor, and OVN agents on the others', async () => {
    expect(await alive('hv01')).toEqual(['neutron-ovn-metadata-agent alive', 'ovn-controller alive']);
    expect(await alive('hv04')).toEqual([
      'neutron-dhcp-agent alive',
      'neutron-l3-agent alive',
      'neutron-openvswitch-agent alive',
    ]);
  });

  it('simulated network agents stop when their hypervisor stops, and start at its next boot', async () => {
    machine('hv01').reboot();
    pass(2);
    const [before] = await cloud.agents('hv01');
    pass(34);
    const meanwhile = await cloud.agents('hv01');
    pass(7);

    expect(meanwhile[0]).toEqual(before);
    expect(await alive('hv01')).toEqual(['neutron-ovn-metadata-agent alive', 'ovn-controller alive']);
    for (const { heardAt } of await cloud.agents('hv01'))
      expect(heardAt).toBe(new Date(START + 43 * SECOND).toISOString());
  });

  it('reports network agents as down after their hypervisor has been off for some time', async () => {
    simulator.faults.reboots['hv01'] = 'never back';
    machine('hv01').reboot();
    pass(100);

    expect(await alive('hv01')).toEqual(['neutron-ovn-metadata-agent down', 'ovn-controller down']);
    expect((await cloud.health()).down).toEqual([
      'neutron-ovn-metadata-agent on hv01',
      'nova-compute on hv01',
      'ovn-controller on hv01',
    ]);
  });

  it('can simulate a network agent that stays stopped after a reboot until somebody starts it', async () => {
    simulator.faults.rules.push({ what: 'no network agent', when: { hypervisor: 'hv04' } });
    machine('hv04').reboot();
    pass(200);
    const lame = await alive('hv04');
    machine('hv04').start('neutron-openvswitch-agent');

    expect(lame).toEqual([
      'neutron-dhcp-agent alive',
      'neutron-l3-agent alive',
      'neutron-openvswitch-agent down',
    ]);
    expect(await alive('hv04')).not.toContain('neutron-openvswitch-agent down');
  });

  it('simulates network agents as systemd units of their hypervisor', () => {
    const host = machine('hv01');
    host.stop('ovn-controller');

    expect(
      ['ovn-controller', 'neutron-ovn-metadata-agent', 'neutron-l3-agent'].map((unit) => host.service(unit)),
    ).toEqual(['inactive', 'active', undefined]);
  });

  it('returns no network agents, and no error, to users who are not administrators', async () => {
    const { authUrl } = simulator.inProcess;
    const request = (path: string, token = '') =>
      simulator.inProcess.exchange({
        method: token ? 'GET' : 'POST',
        url: new URL(path),
        headers: token ? { 'x-auth-token': token } : {},
        ...(token ? {} : { body: JSON.stringify(signIn('alice', 'alpha')) }),
        answerMs: 1000,
      });
    const { headers } = await request(`${authUrl}/auth/tokens`);
    const agents = new URL('/network/v2.0/agents', authUrl).href;

    expect(await request(agents, headers['x-subject-token'])).toMatchObject({
      status: 200,
      text: '{"agents":[]}',
    });
    expect(await request(agents, 'of nobody')).toMatchObject({ status: 401 });
  });

  it('simulates no network agents on a hypervisor whose state lists none', async () => {
    const { hypervisors } = simulator.world.state;
    Object.assign(hypervisors['hv01']!, { networkAgents: undefined });

    expect(networkAgents(hypervisors['hv01']!)).toEqual([]);
    expect(await cloud.agents('hv01')).toEqual([]);
  });
});

function signIn(name: string, project: string): object {
  const domain = { id: 'default' };
  const identity = {
    methods: ['password'],
    password: { user: { name, password: SIMULATOR_PASSWORD, domain } },
  };
  return { auth: { identity, scope: { project: { name: project, domain } } } };
}
