/** The roles of config/policy on a real OpenStack: one reads everything that jobs need, and the other can also drain. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { openSession } from '../../../src/modules/openstack/api/session.ts';
import { readOpenStackSettings } from '../../../src/modules/openstack/api/settings/settings.ts';
import { act, cloud, createServers, disabled, openstack, session, standing } from './support/cloud.ts';
import {
  HYPERVISORS,
  kernelOf,
  labDir,
  NETWORK_AGENTS,
  NEW_KERNEL,
  openrc,
  RELEASE,
  resetLab,
  until,
} from './support/lab.ts';
import { ALICE } from './support/owners.ts';
import { Site } from './support/site.ts';

const [HV01] = HYPERVISORS;
const [READER, DRAINER] = ['nightshift-reader', 'nightshift-drainer'];
const HAS_NEUTRON = NETWORK_AGENTS.length > 0;
const EVERY_DAY = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];
/** The services read these folders again when they change. */
const POLICIES = {
  nova: 'etc/policy.d',
  ...(RELEASE !== 'zed' && { neutron: 'etc/neutron/policy.d', 'neutron-drainer': 'etc/neutron/policy.d' }),
  placement: 'etc/placement/policy.d',
  keystone: 'etc/keystone/policy.d',
};

/** The roles of other users, each with the roles that it implies. */
const OTHER_USERS = [
  'admin,manager,member,reader',
  'manager,member,reader',
  'member,reader',
  'reader',
  'service',
  'any-role',
];

/** The rules of Nova that allow a user to act on the servers of other projects, and in their own project. */
type Rights = Record<'other' | 'own', string[]>;

const WithId = z.object({ id: z.string() });

/** vm01 on hv01, which belongs to alice in the project alpha. */
let owned: string;
/** The newest server, also on hv01. It has a port if Neutron is real. */
let server: string;
let network: string | undefined;
let project: string;
let defaultRights: Rights[];
beforeAll(async () => {
  resetLab();
  execFileSync(new URL('openstack/up', import.meta.url).pathname, [
    'servers',
    '--count',
    '1',
    '--dir',
    labDir,
  ]);
  owned = (await cloud.occupancy(HV01)).servers[0]!.id;
  network = HAS_NEUTRON ? await createNetwork() : undefined;
  ({ web: server } = await createServers({ web: { on: HV01, ...(network && { network }) } }));
  project = await ensureInKeystone('project', { name: 'nightshift' });
  for (const name of [READER, DRAINER]) {
    const role = await ensureInKeystone('role', { name });
    const user = await ensureInKeystone('user', { name, password: 'lab' });
    const path = `/projects/${project}/users/${user}/roles/${role}`;
    await session({ service: 'identity', method: 'PUT', path }, z.unknown());
  }
  defaultRights = rightsOf(...OTHER_USERS);
  install(['nova']);
});
afterAll(async () => {
  // The services would keep the rules of a deleted file.
  for (const [name, folder] of Object.entries(POLICIES)) {
    const file = join(labDir, folder, `${name}.yaml`);
    if (existsSync(file)) writeFileSync(file, '{}\n');
  }
  resetLab();
  if (network !== undefined)
    await session({ service: 'network', method: 'DELETE', path: `/networks/${network}` }, z.unknown());
  // Later tests need an admin who has the default rights again.
  expect(await cloud.projectNames([project])).toEqual({ [project]: 'nightshift' });
});

/** Returns its id. A lab that stays up may have it from an earlier test. */
async function ensureInKeystone(kind: string, fields: { name: string; password?: string }): Promise<string> {
  const call = { service: 'identity', path: `/${kind}s` } as const;
  const List = z.object({ [`${kind}s`]: z.array(WithId) });
  const [known] = (await session({ ...call, method: 'GET', query: { name: fields.name } }, List))[
    `${kind}s`
  ]!;
  if (known !== undefined) return known.id;
  return (await session({ ...call, method: 'POST', body: { [kind]: fields } }, z.object({ [kind]: WithId })))[
    kind
  ]!.id;
}

function install(names: readonly string[]): void {
  for (const [name, folder] of Object.entries(POLICIES).filter(([one]) => names.includes(one))) {
    mkdirSync(join(labDir, folder), { recursive: true });
    copyFileSync(
      new URL(`../../../config/policy/${name}.yaml`, import.meta.url),
      join(labDir, folder, `${name}.yaml`),
    );
  }
}

function envOf(role: string): Record<string, string> {
  return { ...openrc(), OS_USERNAME: role, OS_PROJECT_NAME: 'nightshift' };
}

function settingsOf(role: string) {
  return readOpenStackSettings({ env: envOf(role), cwd: labDir, home: labDir });
}

function siteOf(role: string, sections?: object): Site {
  // Each hypervisor of the lab has an L3 agent, whose routers these roles cannot see.
  const hostRoles = { handledBySite: ['routers'] };
  const site = new Site({
    env: envOf(role),
    options: { hosts: [HV01] },
    sections: { hostRoles, ...sections },
  });
  onTestFinished(() => site.close());
  return site;
}

function rightsOf(...users: readonly string[]): Rights[] {
  const script = new URL('support/nova-rights.py', import.meta.url).pathname;
  return JSON.parse(openstack(`python3 - ${labDir}/etc/nova.conf ${users.join(' ')} < ${script}`));
}

it('leaves the rights of all other roles in Nova as they are', () => {
  expect(rightsOf(...OTHER_USERS)).toEqual(defaultRights);
});

it('names each missing OpenStack permission', async () => {
  const { out } = await siteOf(READER).nightshift('check-config', '--connect');
  install(['placement', 'keystone', 'neutron', 'neutron-drainer']);

  expect(out).toContain(`${HAS_NEUTRON ? 17 : 16} permissions are missing`);
  for (const rule of [
    'identity:get_user',
    'identity:list_role_assignments',
    'placement:allocations:list',
    'placement:allocation_candidates:list',
    'os_compute_api:os-services:update',
    'os_compute_api:os-migrate-server:migrate_live',
    'os_compute_api:servers:migrations:force_complete',
  ])
    expect(out).toContain(rule);
  // The stub of Neutron has no agents either, which looks the same as a missing permission.
  expect(out).toContain('get_agent');
  expect(out.includes('get_port')).toBe(HAS_NEUTRON);
});

it('verifies, without changing any server, that the OpenStack role for draining hypervisors has the required permissions', async () => {
  const before = await cloud.actions(server);

  const { out } = await siteOf(DRAINER).nightshift('check-config', '--connect');

  expect(out).toContain('can read the cloud, disable hypervisors and migrate servers');
  expect(out.includes('get_agent')).toBe(!HAS_NEUTRON);
  expect(await cloud.actions(server)).toEqual(before);
});

it.each([
  [READER, /^"(os_compute_api:.*)": .*nightshift_reads/gm],
  [DRAINER, /^"(os_compute_api:.*)": .*nightshift(_reads|-drainer)/gm],
])('gives %s only the Nova permissions that nova.yaml lists', (role, pattern) => {
  const policy = readFileSync(new URL('../../../config/policy/nova.yaml', import.meta.url), 'utf8');
  const named = [...policy.matchAll(pattern)].map(([, rule]) => rule!);
  // With the old defaults, the roles can also read the networks of their own project through Nova.
  const networks =
    RELEASE === 'zed' ? ['list', 'show'].map((api) => `os_compute_api:os-tenant-networks:${api}`) : [];
  const expected = new Set([...named, ...networks, ...defaultRights.at(-1)!.other]);

  const { other, own } = rightsOf(role)[0]!;

  expect(other).toContain('os_compute_api:servers:show');
  expect(other.filter((rule) => !expected.has(rule))).toEqual([]);
  // Every user may manage their own SSH keys.
  expect(own.filter((rule) => !expected.has(rule) && !rule.includes(':os-keypairs:'))).toEqual([]);
});

it('lets the read-only role see whether the creator of a server is still in its project', async () => {
  const { userId, projectId } = (await cloud.server(owned))!;

  const answers = await openStackCloud(settingsOf(READER)).memberships([
    { userId, projectId },
    { userId, projectId: project },
  ]);

  expect(Object.values(answers)).toEqual(['member', 'left']);
});

it('refuses every change that the read-only role attempts', async () => {
  const reader = openStackCloud(settingsOf(READER));
  const changes = [
    () => reader.cordon(HV01, 'a test'),
    () => reader.uncordon(HV01),
    () => reader.liveMigrate(server),
    () => reader.coldMigrate(server),
    () => reader.confirmResize(server),
    () => reader.abortMigration(server, '1'),
    () => reader.forceComplete(server, '1'),
    () => reader.stop(server),
    () => reader.start(server),
    () => reader.deleteServer(server),
  ];

  for (const change of changes) await expect(change(), String(change)).rejects.toMatchObject({ status: 403 });
  expect(await reader.server(server)).toEqual(await cloud.server(server));
});

it.runIf(HAS_NEUTRON)(
  'the OpenStack role for draining hypervisors can see the ports of other projects, but can change nothing in Neutron',
  async () => {
    const drainer = openSession(settingsOf(DRAINER));
    const Ports = z.object({ ports: z.array(WithId.extend({ project_id: z.string() })) });
    const { ports } = await drainer(
      { service: 'network', method: 'GET', path: '/ports', query: { device_id: server } },
      Ports,
    );
    const { id, project_id } = ports[0]!;
    const changes = [
      { method: 'PUT', path: `/ports/${id}`, body: { port: { admin_state_up: false } } },
      { method: 'DELETE', path: `/ports/${id}` },
      { method: 'POST', path: '/ports', body: { port: { network_id: network } } },
      { method: 'POST', path: '/ports', body: { port: { network_id: network, project_id } } },
      { method: 'POST', path: '/networks', body: { network: { project_id } } },
      { method: 'POST', path: '/security-groups', body: { security_group: { name: 'a', project_id } } },
      { method: 'DELETE', path: `/networks/${network}` },
    ] as const;

    for (const change of changes)
      await expect(
        drainer({ service: 'network', ...change }, z.unknown()),
        change.path,
      ).rejects.toMatchObject({
        // Neutron answers 404 for what the user may not see.
        status: expect.toBeOneOf([403, 404]),
      });
  },
);

it('lets the read-only role do a dry run and send patch notices', async () => {
  const list = join(labDir, 'least-privilege.ndjson');
  onTestFinished(() => rmSync(list));
  const findings = [{ id: 'CVE-2026-1234', tags: ['EGI-Critical'], package: 'openssl', fixed: '3.0.15' }];
  writeFileSync(
    list,
    `${JSON.stringify({ serverId: owned, lastReport: new Date().toISOString(), findings })}\n`,
  );
  const policy = { minServerAge: '0h', digest: { at: '00:00', days: EVERY_DAY } };
  const site = siteOf(READER, {
    feeds: { list: { drop: { file: list } } },
    jobs: { 'patch-compliance': { armed: true, options: { feed: 'list', policy } } },
  });

  const dryRun = await site.nightshift('run', 'reboot-hypervisors');
  const notices = await site.nightshift('run', 'patch-compliance', '--go');

  expect(dryRun).toMatchObject({ exit: 0, out: expect.stringContaining(HV01) });
  expect(notices).toMatchObject({ exit: 0 });
  // Only Keystone knows her address.
  expect(site.mailsTo(ALICE.email)).toMatchObject([{ text: expect.stringContaining('CVE-2026-1234') }]);
});

it('the OpenStack role for draining hypervisors is sufficient to complete a reboot campaign', async () => {
  expect(await siteOf(DRAINER).nightshift('run', 'reboot-hypervisors', '--go')).toMatchObject({ exit: 0 });

  expect(kernelOf(HV01)).toBe(NEW_KERNEL);
  expect(Object.values(await standing()).join()).not.toContain(HV01);
  expect(Object.keys(await disabled())).toEqual([]);
});

it('the OpenStack role for draining hypervisors can stop, start, unrescue, pause, unpause and cold-migrate a server, but cannot delete it', async () => {
  const drainer = openStackCloud(settingsOf(DRAINER));
  const steps = [
    [() => drainer.coldMigrate(server), 'VERIFY_RESIZE'],
    [() => drainer.confirmResize(server), 'ACTIVE'],
    [() => drainer.stop(server), 'SHUTOFF'],
    [() => drainer.start(server), 'ACTIVE'],
    [() => act(server, 'rescue', 'RESCUE', {}), 'RESCUE'],
    [() => drainer.unrescue(server), 'ACTIVE'],
    [() => drainer.pause(server), 'PAUSED'],
    // A paused server is paused once more, to try the right to do so.
    [() => drainer.pause(server), 'PAUSED'],
    [() => drainer.unpause(server), 'ACTIVE'],
  ] as const;

  for (const [change, status] of steps) {
    await change();
    await until(async () => expect((await cloud.server(server))?.status).toBe(status));
  }
  await expect(drainer.deleteServer(server)).rejects.toMatchObject({ status: 403 });
});

/** Returns its id. */
async function createNetwork(): Promise<string> {
  const create = async (kind: string, fields: object) => {
    const call = { service: 'network', method: 'POST', path: `/${kind}s`, body: { [kind]: fields } } as const;
    return (await session(call, z.object({ [kind]: WithId })))[kind]!.id;
  };
  const id = await create('network', {});
  await create('subnet', { network_id: id, cidr: '10.9.0.0/24', ip_version: 4, enable_dhcp: false });
  return id;
}
