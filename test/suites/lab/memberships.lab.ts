/** Who is still a member of a project, on a real Keystone with groups, inherited roles and federated users. */
import { beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { creatorKey, type Membership } from '../../../src/modules/openstack/fleet/membership.ts';
import { cloud, session } from './support/cloud.ts';

/** A lab that stays up keeps what earlier tests have created. */
const SUFFIX = Date.now().toString(36);
const PROVIDER = `campus-${SUFFIX}`;
const WithId = z.object({ id: z.string() });

let [parent, projectId, role, group] = ['', '', '', ''];

function change(method: 'PUT' | 'DELETE', path: string, body?: object): Promise<unknown> {
  return session({ service: 'identity', method, path, ...(body && { body }) }, z.unknown());
}

async function create(kind: string, name: string, fields: object = {}): Promise<string> {
  const body = { [kind]: { name: `${name}-${SUFFIX}`, ...fields } };
  const call = { service: 'identity', method: 'POST', path: `/${kind}s`, body } as const;
  return (await session(call, z.object({ [kind]: WithId })))[kind]!.id;
}

beforeAll(async () => {
  parent = await create('project', 'institute');
  projectId = await create('project', 'team', { parent_id: parent });
  role = await create('role', 'worker');
  group = await create('group', 'team');
  await change('PUT', `/projects/${projectId}/groups/${group}/roles/${role}`);
  const rules = [{ local: [{ user: { name: '{0}' } }], remote: [{ type: 'REMOTE_USER' }] }];
  await change('PUT', `/OS-FEDERATION/mappings/${PROVIDER}`, { mapping: { rules } });
  await change('PUT', `/OS-FEDERATION/identity_providers/${PROVIDER}`, {
    identity_provider: { enabled: true },
  });
  await change('PUT', `/OS-FEDERATION/identity_providers/${PROVIDER}/protocols/openid`, {
    protocol: { mapping_id: PROVIDER },
  });
});

it.each([
  ['each user', false],
  ['all roles', true],
])('follows direct, inherited and group roles when it asks for %s', async (_, ofWholeCloud) => {
  const addUser = (name: string, isFederated = false) => {
    const protocols = [{ protocol_id: 'openid', unique_id: `${name}-${ofWholeCloud}` }];
    return create(
      'user',
      `${name}-${ofWholeCloud}`,
      isFederated ? { federated: [{ idp_id: PROVIDER, protocols }] } : {},
    );
  };
  const members = [
    await addUser('direct'),
    await addUser('grouped'),
    await addUser('heir'),
    await addUser('shown', true),
  ];
  const grants = [
    `/projects/${projectId}/users/${members[0]}/roles/${role}`,
    `/groups/${group}/users/${members[1]}`,
    `/OS-INHERIT/projects/${parent}/users/${members[2]}/roles/${role}/inherited_to_projects`,
    `/projects/${projectId}/users/${members[3]}/roles/${role}`,
  ];
  for (const path of grants) await change('PUT', path);
  // So many that the list of federated users is read too.
  const strangers = ofWholeCloud
    ? await Promise.all(['a', 'b', 'c', 'd'].map((name) => addUser(name)))
    : [await addUser('a')];
  const users = [...members, await addUser('unseen', true), ...strangers];
  const ask = async (before: readonly (Membership | undefined)[] = []) => {
    const creators = users.map((userId, i) => ({ userId, projectId, last: before[i] }));
    const answers = await cloud.memberships(creators, { ofWholeCloud });
    return creators.map((creator) => answers[creatorKey(creator)]);
  };

  const first = await ask();
  for (const path of grants) await change('DELETE', path);
  const second = await ask(first);

  const others = ['unlisted', ...strangers.map(() => 'left')];
  expect(first).toEqual([...members.map(() => 'member'), ...others]);
  expect(second).toEqual([...members.map(() => 'left'), ...others]);
});
