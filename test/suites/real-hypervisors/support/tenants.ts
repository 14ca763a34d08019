/** The owners of the Linux guests, and what they need to create them. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { z } from 'zod';
import { openSession } from '../../../../src/modules/openstack/api/session.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import { openstack, session } from '../../lab/support/cloud.ts';
import { labDir, openrc } from '../../lab/support/lab.ts';

/** Users of the lab's Keystone. */
export const ALICE = { user: 'alice', project: 'alpha', email: 'alice@alpha.example' };
export const BOB = { user: 'bob', project: 'beta', email: 'bob@beta.example' };
export type Owner = typeof ALICE;

/** Servers in this group must share a hypervisor, so Nova refuses to migrate them. */
export async function createAffinityGroup(owner: Owner): Promise<string> {
  return await create(owner, '/os-server-groups', { server_group: { name: 'together', policy: 'affinity' } });
}

/** Creates something in Nova as its owner, and returns its id. */
export async function create({ user, project }: Owner, path: string, body: object): Promise<string> {
  const env = { ...openrc(), OS_USERNAME: user, OS_PROJECT_NAME: project };
  const asOwner = openSession(readOpenStackSettings({ env, cwd: labDir, home: labDir }));
  const made = await asOwner(
    { service: 'compute', method: 'POST', path, body },
    z.record(z.string(), z.object({ id: z.string() })),
  );
  return Object.values(made)[0]?.id ?? '';
}

export async function createFlavor(memoryMb: number): Promise<string> {
  const id = randomUUID();
  const flavor = { id, name: id, vcpus: 1, ram: memoryMb, disk: 1 };
  await session({ service: 'compute', method: 'POST', path: '/flavors', body: { flavor } }, z.unknown());
  return id;
}

/** Nova hands the kernel and the initramfs to QEMU, so the disk stays empty. */
export function createImage(properties: Readonly<Record<string, string>>): string {
  const flags = Object.entries(properties).map(([key, value]) => `--property ${key}='${value}'`);
  const [image, kernel, ramdisk] = [randomUUID(), randomUUID(), randomUUID()];
  const disk = join(labDir, 'empty.raw');
  execFileSync('truncate', ['--size=1M', disk]);
  openstack(`cd ${join(labDir, 'guest')}
    openstack image create --public --id ${kernel} --file kernel kernel
    openstack image create --public --id ${ramdisk} --file initramfs initramfs
    openstack image create --public --id ${image} --file ${disk} --property kernel_id=${kernel} \\
      --property ramdisk_id=${ramdisk} ${flags.join(' ')} --property hw_video_model=none linux`);
  return image;
}
