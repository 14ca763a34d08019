/** Exposure as computed from the simulated Neutron, through the real client. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import type { Cloud } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { computeExposure } from '../../../../src/modules/patching/policy/compute-exposure.ts';
import {
  type Exposure,
  ExposureSchema,
  formatExposure,
} from '../../../../src/modules/patching/policy/exposure.ts';
import { defaultNetwork } from '../../../../src/simulation/cloud/api/network-resources.ts';
import type { NeutronLists } from '../../../../src/simulation/cloud/state.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';
import { type GeneratedNetwork, generateNetwork, SERVERS } from '../support/generated-network.ts';
import { arrivingPackets, PROBED_PORTS } from '../support/packet-check.ts';

const NETWORKS = 1000;
const WEB = { id: 'web', projectId: 'alpha', status: 'ACTIVE', addresses: ['172.16.0.8'] };
/** One server with a floating IP and port 443 open. */
const LISTS = defaultNetwork([{ ...WEB, number: 8 }]);
const PORT = LISTS.ports![1]!;
const FLOATING = LISTS.floatingips![0]!;

let site: TestSimulator;
let cloud: Cloud;
beforeAll(async () => {
  site = await openTestSimulator({ servers: 16 });
  cloud = openStackCloud(site.settings, (request) => site.simulator.inProcess.exchange(request));
});
afterAll(() => site.close());

async function exposureIn(network: NeutronLists | undefined, settings = ExposureSchema.parse({})) {
  Object.assign(site.simulator.world.state, { network });
  return computeExposure((await cloud.network())!, settings);
}

function listsOf({
  networks,
  routers,
  ports,
  floatingips,
  groups,
  addressGroup,
}: GeneratedNetwork): NeutronLists {
  const forwardings = floatingips.map((one) => [
    `floatingips/${one.id}/port_forwardings`,
    one.port_forwardings,
  ]);
  return {
    networks,
    routers,
    ports,
    floatingips,
    'security-groups': groups,
    'address-groups': [addressGroup],
    ...Object.fromEntries(forwardings),
  };
}

function claimedBy(exposure: Exposure): string[] {
  if (exposure.state !== 'exposed') return [];
  return (['tcp', 'udp'] as const).flatMap((protocol) =>
    PROBED_PORTS.filter((port) => exposure[protocol].some(([from, to]) => from <= port && port <= to)).map(
      (port) => `${protocol} ${port}`,
    ),
  );
}

it('calculates the same exposure as a packet-level check on 1,000 generated networks', async () => {
  const counts = { exposed: 0, internal: 0, unknown: 0 };
  for (let seed = 1; seed <= NETWORKS; seed += 1) {
    const network = generateNetwork(seed);
    const exposureOf = await exposureIn(listsOf(network), network.settings);
    const certain = arrivingPackets({ ...network, worstCase: false });
    const possible = arrivingPackets({ ...network, worstCase: true });
    for (const id of SERVERS) {
      const exposure = exposureOf({ ...WEB, id });
      const ports = [...(certain.get(id) ?? [])].filter((packet) => !packet.startsWith('sctp'));
      counts[exposure.state] += 1;
      expect(
        {
          missed: possible.has(id) && exposure.state === 'internal',
          exposed: exposure.state === 'exposed',
          ports: claimedBy(exposure).toSorted().join(),
        },
        `seed ${seed}, server ${id}`,
      ).toEqual({ missed: false, exposed: certain.has(id), ports: ports.toSorted().join() });
    }
  }
  console.log(`${counts.exposed} exposed, ${counts.internal} internal, ${counts.unknown} unknown`);
  expect(counts.exposed).toBeGreaterThan(NETWORKS);
  expect(counts.unknown).toBeLessThan(counts.internal / 5);
});

it('reports running servers with a floating IP in Nova as exposed', async () => {
  const exposureOf = await exposureIn(undefined);
  const running = (await cloud.fleet()).servers.filter(({ status }) => status === 'ACTIVE');
  const exposed = running.filter((server) => exposureOf(server).state !== 'internal');

  expect(exposed).toEqual(running.filter(({ addresses }) => addresses?.length === 2));
  expect(formatExposure(exposureOf(exposed[0]!))).toBe('reachable from the Internet on port 443');
});

it.each<{ why: string; lists?: NeutronLists; status?: string }>([
  { why: 'shows no ports for the server', lists: { ports: [] } },
  { why: 'does not show all security groups', lists: { 'security-groups': [] } },
  { why: 'the server is not running', status: 'SHUTOFF' },
  {
    why: 'behind a public load balancer',
    lists: {
      ports: [
        PORT,
        { ...PORT, id: 'vip', device_id: 'lb-1', device_owner: 'Octavia', admin_state_up: false },
      ],
      floatingips: [{ ...FLOATING, port_id: 'vip' }],
    },
  },
])('reports the exposure as unknown, with the reason: $why', async ({ why, lists, status = 'ACTIVE' }) => {
  const exposureOf = await exposureIn({ ...LISTS, ...lists });

  expect(exposureOf({ ...WEB, status })).toEqual({ state: 'unknown', why: expect.stringContaining(why) });
});

it.each([
  { port: 'an SR-IOV port', fields: { 'binding:vnic_type': 'direct' } },
  { port: 'a port of a Neutron without security groups', fields: { security_groups: undefined } },
])('treats $port as not protected by security groups', async ({ fields }) => {
  const exposureOf = await exposureIn({
    networks: LISTS.networks!,
    ports: [
      {
        ...PORT,
        ...fields,
        network_id: 'public',
        fixed_ips: [{ subnet_id: 'public', ip_address: '203.0.113.9' }],
      },
    ],
  });

  expect(formatExposure(exposureOf(WEB))).toBe('reachable from the Internet on all ports');
});

it('reads all result pages from Neutron, and fails if a pagination marker has been deleted', async () => {
  const unused = Array.from({ length: 1000 }, (_, n) => ({
    ...FLOATING,
    id: `f${n}`,
    port_id: null,
    router_id: null,
  }));
  const exposureOf = await exposureIn({ ...LISTS, floatingips: [...unused, FLOATING] });
  const changing = openStackCloud(site.settings, (request) => {
    if (request.url.searchParams.has('marker')) site.simulator.world.state.network = LISTS;
    return site.simulator.inProcess.exchange(request);
  });

  expect(exposureOf(WEB).state).toBe('exposed');
  await expect(changing.network()).rejects.toThrow(/floatingips.*404/);
});
