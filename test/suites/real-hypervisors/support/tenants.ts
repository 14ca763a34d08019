/** The flavor and the image of the Linux guests. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { z } from 'zod';
import { openstack, session } from '../../lab/support/cloud.ts';
import { labDir } from '../../lab/support/lab.ts';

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
