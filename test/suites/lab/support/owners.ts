/** Users of the lab's Keystone, who own servers. */

import { z } from 'zod';
import { openSession } from '../../../../src/modules/openstack/api/session.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import { labDir, openrc } from './lab.ts';

export const ALICE = { user: 'alice', project: 'alpha', email: 'alice@alpha.example' };
export const BOB = { user: 'bob', project: 'beta', email: 'bob@beta.example' };
export type Owner = typeof ALICE;

/** Servers in this group must share a hypervisor, so Nova refuses to migrate them. */
export async function createAffinityGroup(owner: Owner): Promise<string> {
  return await create(owner, '/os-server-groups', { server_group: { name: 'together', policy: 'affinity' } });
}

/** Creates something in Nova as its owner, and returns its id. */
export async function create(owner: Owner, path: string, body: object): Promise<string> {
  const made = await postAs(owner, path, body, z.record(z.string(), z.object({ id: z.string() })));
  return Object.values(made)[0]?.id ?? '';
}

export async function postAs<T>(owner: Owner, path: string, body: object, schema: z.ZodType<T>): Promise<T> {
  const env = { ...openrc(), OS_USERNAME: owner.user, OS_PROJECT_NAME: owner.project };
  const asOwner = openSession(readOpenStackSettings({ env, cwd: labDir, home: labDir }));
  return await asOwner({ service: 'compute', method: 'POST', path, body }, schema);
}
