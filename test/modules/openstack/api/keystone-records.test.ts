/** Many users and projects are read from Keystone's lists, with the same result whatever these leave out. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openHttpClient } from '../../../../src/core/http-client/client.ts';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import type { KeystoneLists, Project, User } from '../../../../src/simulation/cloud/state.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const NAMES = Array.from({ length: 130 }, (_, i) => `n${i}`);
const SERVERS = NAMES.map((name) => ({
  id: name,
  userId: `u-${name}`,
  projectId: `p-${name}`,
  metadata: {},
}));
const PROJECT_IDS = SERVERS.map(({ projectId }) => projectId);

let site: TestSimulator;

beforeAll(async () => {
  site = await openTestSimulator();
  const { users, projects } = site.simulator.world.state;
  for (const name of NAMES) {
    const projectId = `p-${name}`;
    (projects as Project[]).push({ id: projectId, name });
    (users as User[]).push({
      id: `u-${name}`,
      name,
      email: `${name}@example.org`,
      password: '',
      projectId,
      role: 'member',
    });
  }
});
afterAll(() => site.close());

function openCloud(keystone: KeystoneLists) {
  site.simulator.world.state.keystone = keystone;
  const requests = { users: 0, projects: 0 };
  const { send } = openHttpClient(site.settings);
  const cloud = openStackCloud(site.settings, (request) => {
    const kind = /\/v3\/(users|projects)/.exec(request.url.pathname)?.[1];
    if (kind === 'users' || kind === 'projects') requests[kind] += 1;
    return send(request);
  });
  return { cloud, requests };
}

it.each<[string, KeystoneLists, users: number, projects: number]>([
  ['lists everything', {}, 1, 1],
  ['cuts its lists at 2 rows', { listLimit: 2 }, 131, 131],
  ['has pages of 50 rows', { maxDbLimit: 50 }, 3, 3],
  ['refuses lists to this role', { refusesLists: true }, 131, 131],
  ['keeps the users in another domain', { users: 'other domain' }, 131, 1],
  ['has too many users in LDAP', { users: 'large directory' }, 131, 1],
])('finds every owner and project if Keystone %s', async (_, keystone, users, projects) => {
  const { cloud, requests } = openCloud(keystone);

  const owners = await cloud.owners(SERVERS);
  const [names] = await Promise.all([cloud.projectNames(PROJECT_IDS), cloud.projectContacts(PROJECT_IDS)]);

  expect(Object.values(owners).map(({ email }) => email)).toEqual(NAMES.map((name) => `${name}@example.org`));
  expect(Object.values(names)).toEqual(NAMES);
  expect(requests).toEqual({ users, projects });
});

it('asks for no list if it needs only a few users and projects', async () => {
  const { cloud, requests } = openCloud({});

  await cloud.owners(SERVERS.slice(0, 3));
  await cloud.projectNames(PROJECT_IDS.slice(0, 3));

  expect(requests).toEqual({ users: 3, projects: 3 });
});

it('does not take a list of projects that max_db_limit has cut for a complete one', async () => {
  expect((await openCloud({ maxDbLimit: 50 }).cloud.projects()).isComplete).toBe(false);
});
