/** Owners of servers, from what Keystone says about their creators and projects. */
import { expect, it } from 'vitest';
import type { z } from 'zod';
import { readOwners } from '../../../../src/modules/openstack/api/owners.ts';
import type { Session } from '../../../../src/modules/openstack/api/session.ts';

const project = { name: 'alpha', email: 'lead@alpha.example' };

it.each([
  [true, { email: 'alice@alpha.example', name: 'alice', by: 'user' }],
  [false, { ...project, by: 'project', insteadOf: 'alice' }],
])('names the creator whom the project contact replaces (creator enabled: %s)', async (enabled, owner) => {
  const user = { name: 'alice', email: 'alice@alpha.example', enabled };
  const keystone = (async ({ path }: { path: string }, schema: z.ZodType) =>
    schema.parse(path.startsWith('/users/') ? { user } : { project })) as unknown as Session;

  const owners = await readOwners(keystone, [{ id: 'web', userId: 'u', projectId: 'p', metadata: {} }]);

  expect(owners).toEqual({ web: owner });
});
