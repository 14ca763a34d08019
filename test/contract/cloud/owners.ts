/** Contract of the owners and contacts of servers. */
import { beforeEach, expect, it } from 'vitest';
import type { OwnershipKeys } from '../../../src/modules/openstack/fleet/cloud.ts';
import { creatorKey } from '../../../src/modules/openstack/fleet/membership.ts';
import type { Bench } from './bench.ts';
import type { CloudBench } from './cloud-bench.ts';

const NOBODY: OwnershipKeys = { id: 'a', projectId: 'f'.repeat(32), userId: 'e'.repeat(32), metadata: {} };

export function ownersContract(open: () => CloudBench, api?: () => Bench): void {
  let bench: CloudBench;
  beforeEach(() => {
    bench = open();
  });

  it('finds no owner for a server whose user and project were deleted', async () => {
    expect(await bench.cloud.owners([NOBODY])).toEqual({});
    expect(await bench.cloud.projectContacts([NOBODY.projectId])).toEqual({});
  });

  it('prefers the contact address in a server’s metadata when looking up its owner', async () => {
    const named = { ...NOBODY, metadata: { 'nightshift:owner': 'ops@alpha.example' } };

    expect(await bench.cloud.owners([named, { ...NOBODY, id: 'b' }])).toEqual({
      a: { email: 'ops@alpha.example', by: 'metadata' },
    });
  });

  if (api === undefined) return;

  it('returns no contacts for a project that has none', async () => {
    const { projectId } = await userNamed(api(), api().side.tenant.name);

    expect(await bench.cloud.projectContacts([projectId])).toEqual({});
    expect(await bench.cloud.owners([{ ...NOBODY, projectId }])).toEqual({});
  });

  it('returns the name of a project if it exists', async () => {
    const { project, name } = api().side.tenant;
    const { projectId } = await userNamed(api(), name);

    expect(await bench.cloud.projectNames([projectId, NOBODY.projectId])).toEqual({ [projectId]: project });
  });

  it('lists all projects with their names', async () => {
    const { name, project } = api().side.tenant;
    const { projectId } = await userNamed(api(), name);

    const { names, isComplete } = await bench.cloud.projects([NOBODY.projectId]);

    expect([names[projectId], names[NOBODY.projectId], isComplete]).toEqual([project, undefined, true]);
  });

  it("uses the Keystone mail address of a server's creator as the fallback address for its owner", async () => {
    const { name } = api().side.tenant;
    const { id, email } = await userNamed(api(), name);

    const owners = await bench.cloud.owners([{ ...NOBODY, userId: id }]);

    expect(owners).toEqual(email === undefined ? {} : { a: { email, name, by: 'user' } });
  });

  it.each([
    ['for each user', 0],
    ['for all roles', 5],
  ])('tells members of a project from other users if it asks Keystone %s', async (_, strangers) => {
    const { id: userId, projectId } = await userNamed(api(), api().side.tenant.name);
    const [member, outsider] = [
      { userId, projectId },
      { userId, projectId: NOBODY.projectId },
    ];
    const others = Array.from({ length: strangers }, (_none, i) => ({
      userId: String(i).padStart(32, 'd'),
      projectId,
    }));

    expect(
      await bench.cloud.memberships([member, outsider, ...others], { ofWholeCloud: true }),
    ).toMatchObject({
      [creatorKey(member)]: 'member',
      [creatorKey(outsider)]: 'left',
    });
  });

  it('gives the same answers about a user and a project if it reads them from Keystone’s lists', async () => {
    const { name, project } = api().side.tenant;
    const { id, projectId } = await userNamed(api(), name);
    const server = { ...NOBODY, userId: id };
    const deleted = Array.from({ length: 100 }, (_, i) => String(i).padStart(32, 'd'));
    const orphans = deleted.map((userId) => ({ ...NOBODY, id: userId, userId }));

    expect(await bench.cloud.owners([server, ...orphans])).toEqual(await bench.cloud.owners([server]));
    expect(await bench.cloud.projectNames([projectId, ...deleted.slice(0, 8)])).toEqual({
      [projectId]: project,
    });
  });
}

interface Known {
  readonly id: string;
  readonly email?: string;
  readonly projectId: string;
}

async function userNamed(bench: Bench, name: string): Promise<Known> {
  const base = bench.side.settings.authUrl;
  const headers = { 'x-auth-token': await bench.signIn(bench.side.admin) };
  const ask = async (path: string) => (await fetch(`${base}${path}`, { headers })).json();
  const { users } = (await ask(`/users?name=${name}`)) as { users: Omit<Known, 'projectId'>[] };
  const { projects } = (await ask('/projects')) as { projects: { id: string; name: string }[] };
  const project = projects.find((one) => one.name === bench.side.tenant.project);
  return { ...users[0]!, projectId: project!.id };
}
