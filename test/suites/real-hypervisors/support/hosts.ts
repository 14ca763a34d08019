/** The real hosts as their administrator sees them: over SSH as root, without Nightshift. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { stripBanner } from '../../../support/banner.ts';
import { isSshDown, labDir, until } from '../../lab/support/lab.ts';

/** The machine with GRUB and systemd that really reboots. */
export const MACHINE = 'hv01.lab.example';
/** The hosts with a real nova-compute, libvirt and QEMU. */
export const COMPUTES = ['kv1', 'kv2', 'kv3'] as const;

export const ADDRESSES = {
  [MACHINE]: '127.0.0.1:21022',
  kv1: '127.0.0.31:21022',
  kv2: '127.0.0.32:21022',
  kv3: '127.0.0.33:21022',
};
export type Host = keyof typeof ADDRESSES;

/** Runs a shell script as root and returns its output. Throws if the script fails. */
export async function asRoot(host: Host, script: string): Promise<string> {
  return await runAsRoot(ADDRESSES[host], script);
}

/** The same for any address in the lab's `known_hosts`. */
export async function runAsRoot(address: string, script: string): Promise<string> {
  const login = ['-F', 'none', '-i', join(labDir, 'ssh/id_ed25519'), `ssh://root@${address}`];
  const options = ['BatchMode=yes', `UserKnownHostsFile=${join(labDir, 'ssh/known_hosts')}`];
  const args = [...options.flatMap((option) => ['-o', option]), ...login, `set -e\n${script}`];
  return stripBanner((await promisify(execFile)('ssh', args)).stdout);
}

/** Like `until`, while a host may be down. */
export async function eventually<T>(look: () => T | Promise<T>): Promise<T> {
  return await until(look, { isExpected: isSshDown });
}

export async function bootIdOf(host: Host): Promise<string> {
  return await asRoot(host, 'cat /proc/sys/kernel/random/boot_id');
}

/** Marks a host as needing a reboot, as Debian's packages do. */
export async function requireReboot(host: Host): Promise<void> {
  await asRoot(host, 'touch /run/reboot-required');
}
