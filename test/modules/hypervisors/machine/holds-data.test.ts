/** What shows that a hypervisor holds data, and how libvirt is asked for its stopped domains. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  type DataQuestion,
  type DataReadings,
  findData,
} from '../../../../src/modules/hypervisors/machine/holds-data.ts';
import { askDefinedDomains } from '../../../../src/modules/hypervisors/machine/probes/defined-domains.ts';
import { SERVICE_PROCESSES } from '../../../../src/modules/hypervisors/names/service-processes.ts';
import { LIST_DOMAINS } from '../../../../src/modules/hypervisors/options/reboot-options.ts';
import type { Occupancy } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { allocationKey } from '../../../../src/modules/openstack/fleet/stale-records.ts';
import { openInProcessSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import type { HostSetup } from '../../../../src/simulation/cloud/state.ts';
import { setRunning } from '../../../support/play-night.ts';

const AT = '2027-01-12T22:00:00Z';
const nova = (found: Partial<Occupancy> = {}) => ({
  occupancy: { hypervisor: 'hv1', from: AT, to: AT, servers: [], allocations: [], migrations: [], ...found },
});
const server = (id: string, status: string) => ({ id, name: id, status, hypervisor: 'hv1' });
const domains = (...names: string[]) => ({ domains: { kind: 'listed', names } as const });
const containers = (...names: string[]) => ({ containers: { kind: 'listed', names } as const });
const UNLISTED = {
  containers: { kind: 'unlisted-containers', command: 'docker ps', lacksRule: true },
} as const;
const NOTHING: DataReadings = {
  ...nova(),
  ...domains(),
  staleRecords: [],
  services: [],
  files: [],
  fileSystems: [],
  ...containers(),
};
const DATABASE = { files: [{ service: 'mariadbd', path: '/var/lib/mysql' }] } as const;
const ALLOCATION = nova({ allocations: [{ consumer: 'x', resources: '1 VCPU' }] });

it.each<[string, Partial<DataReadings>, Partial<DataQuestion>, string[]]>([
  ['nothing', {}, {}, []],
  ['a stopped server', { ...nova({ servers: [server('a', 'SHUTOFF')] }), ...domains('d') }, {}, ['servers']],
  ['a shelved server', nova({ servers: [server('a', 'SHELVED')] }), {}, ['servers']],
  ['an allocation', ALLOCATION, {}, ['records']],
  ['an allocation that is known to be stale', { ...ALLOCATION, staleRecords: [allocationKey('x')] }, {}, []],
  ['a domain that Nova lists elsewhere', domains('d'), {}, ['domains']],
  ['a libvirt that fails', { domains: { kind: 'no-answer', why: 'timeout' } }, {}, ['no-answer']],
  ['a missing sudo rule', { domains: { kind: 'no-access', lacks: 'sudo-rule' } }, {}, ['no-access']],
  ['Ceph OSDs', { services: ['ceph-osd'] }, {}, ['services']],
  ['Ceph OSDs that are kept', { services: ['ceph-osd'] }, { keeps: ['ceph-osd'] }, []],
  [
    'a monitor beside kept OSDs',
    { services: ['ceph-osd', 'ceph-mon'] },
    { keeps: ['ceph-osd'] },
    ['services'],
  ],
  ['a stopped database', DATABASE, {}, ['files']],
  ['a stopped database beside kept OSDs', DATABASE, { keeps: ['ceph-osd'] }, ['files']],
  ['a running database and its files', { ...DATABASE, services: ['mariadbd'] }, {}, ['services']],
  ['a further file system', { fileSystems: ['/srv/a'] }, {}, ['file-systems']],
  ['a further file system that is kept', { fileSystems: ['/srv/a', '/srv/b'] }, { keeps: ['/srv/*'] }, []],
  [
    'a file system beside a kept one',
    { fileSystems: ['/srv/a', '/data'] },
    { keeps: ['/srv/a'] },
    ['file-systems'],
  ],
  [
    'the containers of a compute node',
    containers('nova_compute', 'ovn_controller', 'neutron_ovn_metadata_agent', 'prometheus_node_exporter'),
    {},
    [],
  ],
  ['an unknown container', containers('wiki-db'), {}, ['containers']],
  ['the database of OVN in a container', containers('ovn_sb_db'), {}, ['containers']],
  ['an unknown container that is kept', containers('wiki-db'), { keeps: ['container:wiki-db'] }, []],
  ['the container of a kept service', containers('mariadb'), { keeps: ['mariadbd'] }, []],
  ['containers that cannot be listed', UNLISTED, { keeps: ['container:wiki-db'] }, ['unlisted-containers']],
  ['containers that cannot be listed, and are all kept', UNLISTED, { keeps: ['container:*'] }, []],
  ['a MySQL that is kept', DATABASE, { keeps: ['mysqld'] }, []],
  [
    'servers that are about to leave',
    { ...nova({ servers: [server('a', 'SHUTOFF'), server('b', 'ACTIVE')] }), ...domains('d', 'e') },
    { leaving: ['a', 'b'] },
    [],
  ],
  [
    'one more domain than the servers that are about to leave',
    { ...nova({ servers: [server('a', 'ACTIVE')] }), ...domains('d', 'e') },
    { leaving: ['a'] },
    ['domains'],
  ],
  [
    'a soft-deleted server, which no drain moves',
    { ...nova({ servers: [server('a', 'SOFT_DELETED')] }), ...domains('d') },
    { leaving: [] },
    ['servers'],
  ],
])('judges a hypervisor with %s', (_, readings, question, kinds) => {
  const found = findData({ ...NOTHING, ...readings }, { keeps: [], ...question });

  expect(found.map(({ kind }) => kind)).toEqual(kinds);
});

it('finds no data exactly if there is no server, no domain, and no service that is not kept', async () => {
  const statuses = fc.array(fc.constantFrom('ACTIVE', 'SHUTOFF', 'SHELVED', 'ERROR', 'UNKNOWN'), {
    maxLength: 2,
  });
  const some = fc.subarray([...SERVICE_PROCESSES]);
  await fc.assert(
    fc.property(statuses, fc.subarray(['d', 'e']), some, some, (states, names, services, keeps) => {
      const servers = states.map((status, i) => server(`s${i}`, status));
      const found = findData({ ...NOTHING, ...nova({ servers }), ...domains(...names), services }, { keeps });

      const isBare = servers.length + names.length === 0 && new Set(services).isSubsetOf(new Set(keeps));
      expect(found.length === 0).toBe(isBare);
    }),
  );
});

function askHostWithStoppedServer(setup: HostSetup, commands = {}) {
  const { world, inProcess } = openInProcessSimulator({ seed: 7, at: 0, hypervisors: 1, servers: 1 });
  const host = world.named('hv01');
  host.setup = setup;
  setRunning(world.aboard(host.host)[0]!, false);
  const run = (argv: readonly string[]) => inProcess.host('hv01').run(argv, { timeoutMs: 60_000 });
  return askDefinedDomains(run, { listDomains: LIST_DOMAINS, ...commands });
}

const ONE_DOMAIN = { kind: 'listed', names: [expect.stringMatching(/^instance-/)] };

it.each(['host', 'docker', 'podman', 'snap', 'pod'] as const)(
  'lists a stopped domain of libvirt in the place "%s", and does not take a missing sudo rule for an empty list',
  async (libvirt) => {
    expect(await askHostWithStoppedServer({ libvirt })).toEqual(ONE_DOMAIN);
    expect(await askHostWithStoppedServer({ libvirt, sudoRules: ['/usr/bin/virsh list --name'] })).toEqual({
      kind: 'no-access',
      lacks: 'sudo-rule',
    });
  },
);

it('a site with its own listDomains needs its own listAllDomains, which must succeed', async () => {
  const listDomains = 'sudo virsh list --name';
  const ask = (listAllDomains?: string) => askHostWithStoppedServer({}, { listDomains, listAllDomains });

  expect(await ask()).toEqual({ kind: 'no-access', lacks: 'command' });
  expect(await ask('sudo virsh list --all --name')).toEqual(ONE_DOMAIN);
  expect(await ask('exit 1')).toMatchObject({ kind: 'no-answer' });
});

it('does not take a host on which libvirt is not found for one without domains', async () => {
  const run = async () => ({ exit: 0, stdout: 'libvirt=none\ndomains_exit=127\nprocesses=0\n', stderr: '' });

  expect(await askDefinedDomains(run, { listDomains: LIST_DOMAINS })).toMatchObject({ kind: 'no-access' });
});
