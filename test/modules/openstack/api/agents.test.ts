/** Neutron's agents, and clouds without Neutron. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import type { SampleAgent } from './fake-neutron.ts';
import { type FakeOpenStack, startFakeOpenStack } from './fake-openstack.ts';

let openStack: FakeOpenStack;
beforeEach(async () => {
  openStack = await startFakeOpenStack();
});
afterEach(() => openStack.stop());

const DHCP = 'neutron-dhcp-agent';
const OVS = 'neutron-openvswitch-agent';
const HEARD = '2026-11-24 22:59:30';

function agent(binary: string, host: string, more: Partial<SampleAgent> = {}): SampleAgent {
  return {
    id: `${openStack.neutron.agents.length}`,
    agent_type: binary,
    binary,
    host,
    alive: true,
    admin_state_up: true,
    heartbeat_timestamp: HEARD,
    availability_zone: null,
    ...more,
  };
}

/** Adds Neutron with these agents to the catalog. */
function withNeutron({ path = '/network', region = 'RegionOne', face = 'public' } = {}): void {
  const place = { interface: face, region_id: region, region };
  const endpoints = [{ ...place, url: openStack.url + path }];
  openStack.keystone.catalog.push({ type: 'network', endpoints });
}

function has(...made: Parameters<typeof agent>[]): void {
  for (const each of made) openStack.neutron.agents.push(agent(...each));
}

const asked = () => openStack.log.filter((request) => request === 'GET /agents').length;

describe('the Neutron agents of a hypervisor', () => {
  it('returns the Neutron agents on the service host of a hypervisor, sorted by binary name', async () => {
    withNeutron();
    has([OVS, 'hv01'], [DHCP, 'hv01', { alive: false, heartbeat_timestamp: null }], [OVS, 'hv02']);

    expect(await openStackCloud(openStack.settings).agents('hv01.lab.example')).toEqual([
      { binary: DHCP, alive: false, heardAt: '1970-01-01T00:00:00.000Z' },
      { binary: OVS, alive: true, heardAt: '2026-11-24T22:59:30.000Z' },
    ]);
    expect(openStack.asked.at(-1)?.query.get('host')).toBe('hv01');
  });

  it.each(['/network', '/network/', '/network/v2.0', '/network/v2.0/'])(
    'finds the Neutron agents when the endpoint in the catalog is %s',
    async (path) => {
      withNeutron({ path });
      has([OVS, 'hv01']);

      expect(await openStackCloud(openStack.settings).agents('hv01.lab.example')).toHaveLength(1);
      expect(openStack.asked.at(-1)?.headers).not.toHaveProperty('openstack-api-version');
    },
  );

  it('lists a duplicate Neutron agent once, preferring the live record and then the newest', async () => {
    withNeutron();
    has(
      [OVS, 'hv01'],
      [OVS, 'hv01', { alive: false, heartbeat_timestamp: '2026-11-24 23:30:00' }],
      [DHCP, 'hv01', { alive: false, heartbeat_timestamp: '2026-11-24 22:59:59' }],
      [DHCP, 'hv01', { alive: false }],
    );

    expect(await openStackCloud(openStack.settings).agents('hv01.lab.example')).toEqual([
      { binary: DHCP, alive: false, heardAt: '2026-11-24T22:59:59.000Z' },
      { binary: OVS, alive: true, heardAt: '2026-11-24T22:59:30.000Z' },
    ]);
  });

  it('returns no agents if the catalog has no Neutron in this region', async () => {
    has([OVS, 'hv01']);
    const settings = { ...openStack.settings, region: 'RegionOne' };
    const without = await openStackCloud(settings).agents('hv01.lab.example');
    withNeutron({ region: 'RegionTwo' });

    expect(without).toEqual([]);
    expect(await openStackCloud(settings).agents('hv01.lab.example')).toEqual([]);
    expect(asked()).toBe(0);
  });

  it('returns no agents if clouds.yaml sets `has_network: false`', async () => {
    withNeutron();
    has([OVS, 'hv01']);
    const settings = { ...openStack.settings, hasNetwork: false };

    expect(await openStackCloud(settings).agents('hv01.lab.example')).toEqual([]);
    expect(asked()).toBe(0);
  });

  it('reads agents from the endpoint override instead of the endpoint in the catalog', async () => {
    has([OVS, 'hv01']);
    const settings = { ...openStack.settings, endpoints: { network: `${openStack.url}/network` } };

    expect(await openStackCloud(settings).agents('hv01.lab.example')).toHaveLength(1);
  });

  it('throws instead of returning no agents if Neutron lacks the configured interface', async () => {
    withNeutron({ face: 'internal' });

    await expect(openStackCloud(openStack.settings).agents('hv01.lab.example')).rejects.toThrow(
      "Keystone's catalog has no public endpoint of network (available interfaces: internal)",
    );
  });

  it.each([
    {
      status: 403,
      type: 'PolicyNotAuthorized',
      message: 'rule:get_agent is disallowed by policy',
      advice: "The cloud's user needs Neutron's admin role to see its agents",
    },
    {
      status: 404,
      type: 'HTTPNotFound',
      message: 'The resource could not be found.',
      advice: 'If this Neutron has no agents, set `has_network: false` in clouds.yaml (OS_HAS_NETWORK)',
    },
  ])(
    'explains what to do when Neutron rejects the request for agents with status $status',
    async ({ status, advice, ...said }) => {
      withNeutron();
      const refused = { status, body: { NeutronError: { ...said, detail: '' } } };
      openStack.instead('GET /agents', refused, refused);
      const cloud = openStackCloud(openStack.settings);

      const about = new RegExp(
        `^GET /agents to Neutron returned ${status} with "${said.message}" \\[req-\\d+\\]\\. ${advice.replaceAll(/[()]/g, '\\$&')}$`,
      );
      await expect(cloud.agents('hv01.lab.example')).rejects.toMatchObject({
        name: 'OpenStackError',
        status,
        retryable: false,
        message: expect.stringMatching(about),
      });
      await expect(cloud.health()).rejects.toMatchObject({ message: expect.stringMatching(about) });
    },
  );

  it('throws instead of returning no agents for an unknown hypervisor', async () => {
    withNeutron();

    await expect(openStackCloud(openStack.settings).agents('hv99')).rejects.toThrow(
      'Nova has no hypervisor hv99',
    );
  });
});

describe('the health of the cloud', () => {
  it('reports Neutron agents that are down, from all result pages', async () => {
    withNeutron();
    openStack.neutron.maxLimit = 1;
    has([DHCP, 'net1', { alive: false }], [OVS, 'hv01'], [OVS, 'hv02', { alive: false }]);

    expect((await openStackCloud(openStack.settings).health()).down).toEqual([
      `${DHCP} on net1`,
      `${OVS} on hv02`,
    ]);
    expect(asked()).toBe(3);
  });

  it('ignores agents that are administratively down or run on disabled hypervisors', async () => {
    withNeutron();
    has([OVS, 'hv01', { alive: false, admin_state_up: false }], [OVS, 'hv02', { alive: false }]);
    const service = openStack.nova.services.find(({ host }) => host === 'hv02')!;
    const cloud = openStackCloud(openStack.settings);
    const before = await cloud.health();
    service.status = 'disabled';

    expect(before.down).toEqual([`${OVS} on hv02`]);
    expect((await cloud.health()).down).toEqual([]);
  });
});
