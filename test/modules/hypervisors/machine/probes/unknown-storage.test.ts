/** The stores of a host that Nightshift does not know, and those that show only by a process. */
import { expect, it } from 'vitest';
import type { Clients } from '../../../../../src/core/context.ts';
import { readData } from '../../../../../src/modules/hypervisors/drain/steps/read-data.ts';
import {
  listOtherMounts,
  selectFilled,
} from '../../../../../src/modules/hypervisors/machine/probes/unknown-storage.ts';
import { listKeepsFor } from '../../../../../src/modules/hypervisors/names/data-finding.ts';
import { LIST_DOMAINS } from '../../../../../src/modules/hypervisors/options/reboot-options.ts';
import { openInProcessSimulator } from '../../../../../src/simulation/cloud/simulator.ts';
import type { HostSetup } from '../../../../../src/simulation/cloud/state.ts';

const STACKHPC = Object.entries({
  root: '/',
  tmp: '/tmp',
  var: '/var',
  var_tmp: '/var/tmp',
  log: '/var/log',
  audit: '/var/log/audit',
  home: '/home',
  docker: '/var/lib/docker',
}).map(([volume, path]) => `/dev/mapper/rootvg-lv_${volume} ${path} ext4`);

it.for([
  ['/dev/sda1 /boot/efi vfat', []],
  ['/dev/sdb1 /var/lib/nova/instances xfs', []],
  ['/dev/mapper/rootvg-lv_var /opt/bound ext4', []],
  ['/dev/loop3 /snap/core22/1122 squashfs', []],
  ['nas:/homes /mnt/homes nfs4', []],
  ['/dev/sdb1 /srv/lab\\040data xfs', ['/srv/lab data']],
  ['/dev/sdb1 /var/lib/backups ext4', ['/var/lib/backups']],
  ['tank/projects /tank/projects zfs', ['/tank/projects']],
] as const)('beside the layout of StackHPC, takes the mount %s for %j', ([mount, others]) => {
  const lines = [...STACKHPC, mount].map((line) => `/proc/mounts:${line} rw,relatime 0 0\n`);
  expect(listOtherMounts(lines.join(''))).toEqual(others);
});

it('takes a file system for empty only if it has seen that', async () => {
  const answers: Record<string, [number, string]> = {
    '/new': [0, 'lost+found\n'],
    '/used': [0, 'a\n'],
    '/closed': [2, ''],
  };
  const run = async (argv: readonly string[]) => {
    const [exit, stdout] = answers[argv.at(-1)!]!;
    return { exit, stdout, stderr: '' };
  };
  expect(await selectFilled(run, Object.keys(answers))).toEqual(['/used', '/closed']);
});

const LIBVIRT = '/usr/bin/docker exec nova_libvirt virsh list --all --name';
const CONTAINERS = '/usr/bin/docker ps --all --format {{.Names}}';

it.for<readonly [string, HostSetup, string[]]>([
  ['Kolla', { libvirt: 'docker', sudoRules: [LIBVIRT, CONTAINERS] }, []],
  ['Kolla without the sudo rule', { libvirt: 'docker', sudoRules: [LIBVIRT] }, ['container:*']],
  [
    'a stopped database in a container',
    { libvirt: 'podman', containers: ['wiki-db'] },
    ['container:wiki-db'],
  ],
  ['PostgreSQL', { services: ['postgres'] }, ['postgres']],
  ['Swift and NFS', { services: ['swift-object-server', 'nfsd'] }, ['swift', 'nfs']],
  ['OVN and MongoDB', { services: ['ovn-northd', 'mongod'] }, ['ovn-db', 'mongod']],
])('asks for these entries in keeps on a host with %s', async ([, setup, keeps]) => {
  const { world, inProcess } = openInProcessSimulator({ seed: 7, at: 0, hypervisors: 1, servers: 0 });
  world.named('hv01').setup = setup;
  const cloud = { occupancy: async () => ({ servers: [], allocations: [], migrations: [] }) };
  const ctx = {
    ...({ cloud, host: (name: string) => inProcess.host(name) } as unknown as Clients),
    options: { listDomains: LIST_DOMAINS },
  };
  const scope = { signal: new AbortController().signal, table: () => ({ get: async () => undefined }) };

  expect((await readData(ctx, scope, 'hv01', { keeps: [] })).flatMap(listKeepsFor)).toEqual(keeps);
  expect(await readData(ctx, scope, 'hv01', { keeps })).toEqual([]);
});
