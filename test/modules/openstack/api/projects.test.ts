/** The cached list of Keystone's projects. */
import { expect, it } from 'vitest';
import type { z } from 'zod';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { OpenStackError } from '../../../../src/modules/openstack/api/error.ts';
import { openProjectReader } from '../../../../src/modules/openstack/api/projects.ts';
import type { Session } from '../../../../src/modules/openstack/api/session.ts';
import { server } from '../../../support/builders.ts';

/** Only the project p1 has a server. */
function openKeystone(listing: 'whole' | 'truncated' | 403 | 503) {
  const keystone = { names: { p1: 'genomics', p2: 'empty' } as Record<string, string>, requests: 0, now: 0 };
  const refuse = (status: number) => new OpenStackError('refused', { status, retryable: false });
  async function answer({ path }: { path: string }) {
    keystone.requests += 1;
    const name = keystone.names[path.replace('/projects/', '')];
    if (name !== undefined) return { project: { name } };
    if (path !== '/projects') throw refuse(404);
    if (typeof listing === 'number') throw refuse(listing);
    const projects = Object.entries(keystone.names).map(([id, listed]) => ({ id, name: listed }));
    return listing === 'whole' ? { projects } : { projects: [], truncated: true };
  }
  const parsed = async (call: { path: string }, schema: z.ZodType) => schema.parse(await answer(call));
  const session = Object.assign(parsed, { novaTime: () => keystone.now }) as unknown as Session;
  const read = openProjectReader(session, async () => [server('web', 'hv1', { projectId: 'p1' })]);
  return { keystone, read };
}

it('lists the projects once an hour, and looks up a new one at once', async () => {
  const { keystone, read } = openKeystone('whole');
  await read();
  keystone.names = { p1: 'renamed', p3: 'new' };

  expect((await read(['p1', 'p3', 'p4'])).names).toEqual({ p1: 'genomics', p2: 'empty', p3: 'new' });
  await read(['p1', 'p3', 'p4']);
  expect(keystone.requests).toBe(3);

  keystone.now += HOUR_MS;
  expect(await read()).toEqual({ names: keystone.names, isComplete: true });
});

it.each([403, 'truncated'] as const)(
  'looks up the projects that have servers if the list is %s',
  async (listing) => {
    expect(await openKeystone(listing).read()).toEqual({ names: { p1: 'genomics' }, isComplete: false });
  },
);

it('fails if Keystone does, so that no protection is overlooked', async () => {
  await expect(openKeystone(503).read()).rejects.toThrow('refused');
});
