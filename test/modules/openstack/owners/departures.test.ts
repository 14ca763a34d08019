/** Creators who leave their projects, on the simulated Keystone: who gets the mail, and what that costs. */
// @module-tag slow

import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { Clients } from '../../../../src/core/context.ts';
import { openHttpClient } from '../../../../src/core/http-client/client.ts';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import type { Cloud, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { isFormerOwner } from '../../../../src/modules/openstack/owners/steps/departures.ts';
import { responsibleOwners } from '../../../../src/modules/openstack/owners/steps/responsible-owners.ts';
import { PolicySchema } from '../../../../src/modules/patching/policy/policy.ts';
import { findRecipients } from '../../../../src/modules/patching/steps/find-recipients.ts';
import type { Project, User } from '../../../../src/simulation/cloud/state.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const LEAD = 'lead@example.org';
const SERVERS = Array.from({ length: 20_000 }, (_, i) => ({
  id: `s${i}`,
  name: `s${i}`,
  userId: `u${i % 1000}`,
  projectId: `p${i % 200}`,
  metadata: {},
})) as Server[];

let site: TestSimulator;
let cloud: Cloud;
let users: User[];
let requests: string[];
let areRolesAway: boolean;
let scope: Parameters<typeof findRecipients>[1];

beforeAll(async () => {
  site = await openTestSimulator();
  // The last project has no contact.
  for (let i = 0; i < 200; i += 1)
    (site.simulator.world.state.projects as Project[]).push({
      id: `p${i}`,
      name: `p${i}`,
      ...(i < 199 && { email: LEAD }),
    });
});
afterAll(() => site.close());

beforeEach(() => {
  const { state } = site.simulator.world;
  users = Array.from({ length: 1000 }, (_, i) => ({
    id: `u${i}`,
    name: `n${i}`,
    email: `n${i}@example.org`,
    password: '',
    projectId: `p${i % 200}`,
    role: 'member',
  }));
  Object.assign(state, { keystone: {} });
  const all = state.users as User[];
  all.splice(0, Infinity, ...all.filter(({ id }) => !/^u\d+$/.test(id)), ...users);
  [requests, areRolesAway] = [[], false];
  const { send } = openHttpClient(site.settings);
  const real = openStackCloud(site.settings, (request) => {
    const path = /\/identity\/v3\/(?!auth)(.*)/.exec(request.url.pathname)?.[1];
    if (path !== undefined) requests.push(path);
    return areRolesAway && path === 'role_assignments'
      ? Promise.reject(new Error('ECONNRESET'))
      : send(request);
  });
  cloud = { ...real, trackedServers: async () => SERVERS };
  const tables = new Map<unknown, Map<string, unknown>>();
  const table = (name: unknown) => {
    const rows = tables.getOrInsert(name, new Map());
    return {
      get: async (key: string) => rows.get(key),
      all: async () => rows,
      set: rows.set.bind(rows),
      delete: rows.delete.bind(rows),
    };
  };
  scope = { table, now: () => new Date() } as unknown as typeof scope;
});

function leave(...leavers: readonly User[]): void {
  for (const user of leavers) user.leftProjects = [user.projectId];
}

async function ownerOf(server: Server): Promise<string | undefined> {
  return (await responsibleOwners({ cloud } as Clients, scope, [server]))[server.id]?.email;
}

/** The recipients of a patch run in which every server has a finding. */
function patchRun() {
  const ctx = { cloud, armed: true, options: { policy: PolicySchema.parse({}) } };
  const snapshot = {
    servers: new Map(SERVERS.map((server) => [server.id, server])),
    evaluation: { servers: new Map(SERVERS.map(({ id }) => [id, { id, findings: [{}] }])) },
  };
  const stored = { repliesOf: () => [], unreachable: new Map(), restarts: new Map() };
  return findRecipients(ctx as never, scope, snapshot as never, stored);
}

async function replacedCreators(): Promise<string[]> {
  return [...new Set((await patchRun()).owned.flatMap(({ takeover }) => takeover?.from ?? []))];
}

it('finds 300 departures among the creators of 20,000 servers with six more requests, and later with one', async () => {
  leave(...users.slice(0, 300));
  for (const [i, user] of users.slice(300, 400).entries())
    Object.assign(user, { group: 'mapped', identityProvider: `provider${i % 2}` });
  const usual = ['users', 'projects'];

  const { owned, unowned } = await patchRun();
  const first = requests.splice(0);
  await patchRun();

  expect(owned.filter(({ takeover }) => takeover?.reason === 'left')).toHaveLength(299 * 20);
  expect(new Set(unowned.map(({ why }) => why))).toEqual(
    new Set(['its creator (n199) has left the project, which has no contact']),
  );
  expect(first).toHaveLength(usual.length + 6);
  expect(requests).toEqual([...usual, 'role_assignments']);
});

it('does not take the members that list_limit hides in a large group for departed', {
  tags: 'quick',
}, async () => {
  site.simulator.world.state.keystone = { listLimit: 990 };
  for (const user of users) user.group = 'staff';
  leave(users[999]!, users[998]!);

  expect(await replacedCreators()).toEqual(['n998']);
});

it('lets a federated user leave only once Keystone has shown her role', { tags: 'quick' }, async () => {
  Object.assign(users[0]!, { identityProvider: 'campus', group: 'mapped' });
  users[1]!.identityProvider = 'campus';
  const owners = async () => [await ownerOf(SERVERS[0]!), await ownerOf(SERVERS[1]!)];
  expect(await owners()).toEqual([users[0]!.email, users[1]!.email]);

  leave(users[1]!);

  expect(await owners()).toEqual([users[0]!.email, LEAD]);
});

it.each<[string, () => void]>([
  ['refuses', () => (site.simulator.world.state.keystone = { refusesRoles: true })],
  ['does not answer', () => (areRolesAway = true)],
])('keeps the last answer if Keystone %s, and the creator if there is none', async (_, fail) => {
  leave(users[0]!, users[1]!);
  await ownerOf(SERVERS[0]!);

  fail();

  expect([await ownerOf(SERVERS[0]!), await ownerOf(SERVERS[1]!)]).toEqual([LEAD, users[1]!.email]);
  expect(await replacedCreators()).toEqual(['n0']);
});

it('withdraws all her servers in the project from her links, and gives them back when she returns', {
  tags: 'quick',
}, async () => {
  const areWithdrawn = () =>
    Promise.all(['s0', 's1000', 's200'].map((id) => isFormerOwner(scope, id, 'N0@example.org')));

  leave(users[0]!);
  await ownerOf(SERVERS[0]!);
  expect(await areWithdrawn()).toEqual([true, true, false]);

  users[0]!.leftProjects = [];
  expect(await ownerOf(SERVERS[0]!)).toBe(users[0]!.email);
  expect(await areWithdrawn()).toEqual([false, false, false]);
});

it('withdraws the servers of a creator whose account has been deleted', async () => {
  await ownerOf(SERVERS[0]!);
  const all = site.simulator.world.state.users as User[];
  all.splice(all.indexOf(users[0]!), 1);

  expect([await ownerOf(SERVERS[0]!), await isFormerOwner(scope, 's0', users[0]!.email)]).toEqual([
    LEAD,
    true,
  ]);
});

it('leaves a server with a departed creator whom its metadata or its project names', async () => {
  const named = { ...SERVERS[0]!, metadata: { 'nightshift:owner': users[0]!.email! } };
  Object.assign(users[1]!, { email: LEAD });
  leave(users[0]!, users[1]!);
  await ownerOf(SERVERS[0]!);

  expect([await ownerOf(named), await isFormerOwner(scope, 's0', users[0]!.email)]).toEqual([
    users[0]!.email,
    false,
  ]);
  expect([await ownerOf(SERVERS[1]!), await isFormerOwner(scope, 's1', LEAD)]).toEqual([LEAD, false]);
});
