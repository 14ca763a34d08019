/** Other disks for the machine, so that a test can choose where `/boot` is, and change the host for good. */
import { execFile, spawn } from 'node:child_process';
import { existsSync, openSync, readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { labDir, until } from '../../lab/support/lab.ts';
import { asRoot, eventually, MACHINE } from './hosts.ts';

const run = promisify(execFile);
const MACHINES = new URL('../machines', import.meta.url).pathname;
const [SECTOR, BOOT_BYTES] = [512, 256 * 2 ** 20];
const SECOND_PARTITION_ENTRY = 462;

export const USUAL_DISK = join(labDir, 'hv01.img');

export const BOOT_LAYOUTS = {
  LVM: { create: 'vgcreate vg /dev/vda2; lvcreate -l 100%FREE -n boot vg', device: '/dev/mapper/vg-boot' },
  'a partition': { create: ':', device: '/dev/vda2' },
};
export type BootLayout = keyof typeof BOOT_LAYOUTS;

/** Starts the machine from a new disk with two kernels. It then runs the older one, and would boot the newer one. */
export async function bootNewDisk(disk: string, layout: BootLayout): Promise<void> {
  await run(`${MACHINES}/make-disk`, [join(labDir, 'root'), labDir, 'hv01', disk, `${MACHINES}/two-kernels`]);
  await addPartition(disk);
  await bootDisk(disk);
  const { create, device } = BOOT_LAYOUTS[layout];
  // Without an earlier menu, update-grub writes one that only root may read, as on a new installation.
  await asRoot(
    MACHINE,
    `${create}; mke2fs -q -t ext4 ${device}; mount ${device} /mnt
    rm -r /boot/grub; mv /boot/* /mnt; umount /mnt
    echo '${device} /boot ext4 defaults 0 0' >>/etc/fstab; mount /boot
    grub-install --locales= --fonts= /dev/vda; update-grub`,
  );
}

/** Cuts the machine's power, and waits until it has started from this disk. */
export async function bootDisk(disk: string): Promise<void> {
  const pid = machineProcess();
  if (existsSync(`/proc/${pid}`)) process.kill(pid, 'SIGTERM');
  await until(() => expect(existsSync(`/proc/${pid}`)).toBe(false));
  const log = openSync(join(labDir, 'log/vm.log'), 'a');
  spawn(`${MACHINES}/vm`, [labDir, 'hv01', disk], { detached: true, stdio: ['ignore', log, log] }).unref();
  await eventually(() => asRoot(MACHINE, 'systemctl is-system-running --wait || true'));
}

/** Copies the disk that `bootDisk` has started, as a crash at this moment would leave it. */
export async function copyDisk(disk: string, copy: string): Promise<void> {
  const group = -machineProcess();
  process.kill(group, 'SIGSTOP');
  try {
    await run('cp', ['--sparse=always', disk, copy]);
  } finally {
    process.kill(group, 'SIGCONT');
  }
}

function machineProcess(): number {
  return Number(readFileSync(join(labDir, 'run/vm.pid'), 'utf8'));
}

async function addPartition(disk: string): Promise<void> {
  await using file = await open(disk, 'r+');
  const { size } = await file.stat();
  const entry = Buffer.from('00000000830000000000000000000000', 'hex');
  entry.writeUInt32LE(size / SECTOR, 8);
  entry.writeUInt32LE(BOOT_BYTES / SECTOR, 12);
  await file.write(entry, 0, entry.length, SECOND_PARTITION_ENTRY);
  await file.truncate(size + BOOT_BYTES);
}
