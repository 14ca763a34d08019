/** An emulated machine without a network, which boots Debian's kernels through the real GRUB. Commands go over its console. */

import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { byName } from '../../../../src/common/names.ts';
import { asTyped } from '../../../../src/common/text/shell-quote.ts';
import type { CommandResult, Host } from '../../../../src/core/hosts/host.ts';

const CACHE = join(homedir(), '.cache/nightshift-grub');

const LAYOUTS = {
  'a partition': { create: ':', activate: ':', device: '/dev/vda1' },
  LVM: {
    create: 'lvm vgcreate -qq vg /dev/vda1; lvm lvcreate -qq -Zn -Wn -l 100%FREE -n boot vg',
    activate: 'lvm vgchange -qq -ay',
    device: '/dev/mapper/vg-boot',
  },
};

/** Returns the releases of the three kernels that can be installed, the oldest first. */
export function prepareKernels(): string[] {
  if (!existsSync(join(CACHE, 'root.img'))) {
    rmSync(CACHE, { recursive: true, force: true });
    execFileSync(join(import.meta.dirname, 'make-grub-disk'), [CACHE], { stdio: 'pipe' });
  }
  return readdirSync(join(CACHE, 'kernels/lib/modules')).toSorted(byName);
}

export class GrubMachine implements Host, AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'grub-machine-'));
  #qemu: ChildProcessWithoutNullStreams | undefined;
  #console = '';

  /** Installs GRUB and these kernels, and leaves the last one running. */
  async setUp(layout: keyof typeof LAYOUTS, kernels: readonly string[]): Promise<void> {
    const { create, activate, device } = LAYOUTS[layout];
    // One bootable partition of 127 MiB.
    const sector = Buffer.alloc(512);
    sector.write('80000000830000000008000000f80300', 446, 'hex');
    sector.write('55aa', 510, 'hex');
    writeFileSync(join(this.#folder, 'boot.img'), sector);
    truncateSync(join(this.#folder, 'boot.img'), 128 * 2 ** 20);
    copyFileSync(join(CACHE, 'root.img'), join(this.#folder, 'root.img'));
    const files = join(CACHE, 'root/kernels');
    await this.#start(
      '-kernel',
      `${files}/vmlinuz-${kernels.at(-1)}`,
      '-initrd',
      `${files}/initrd`,
      '-append',
      'console=ttyS0 quiet mitigations=off cryptomgr.notests nokaslr norandmaps',
    );
    await this.#mustRun(`${create}; mke2fs -q -t ext4 ${device}; echo '${activate}; mount ${device} /boot' >/mount-boot; . /mount-boot
      grub-install --target=i386-pc --locales= --fonts= /dev/vda; touch /boot/grub/grub.cfg`);
    await this.install(...kernels);
  }

  /** Copies the files of the packages, and runs the hook that GRUB's package provides for them. */
  install(...kernels: readonly string[]): Promise<void> {
    return this.#mustRun(`for k in ${kernels.join(' ')}; do cp /kernels/vmlinuz-$k /boot/; cp /kernels/initrd /boot/initrd.img-$k; done
      /etc/kernel/postinst.d/zz-update-grub; umount /boot; . /mount-boot; sync`);
  }

  /** Cuts the power, as a crash would, and returns the kernel that comes up. */
  async reset(): Promise<string> {
    await this.#stop();
    await this.#start();
    return (await this.run(['uname', '-r'])).stdout.trim();
  }

  async run(argv: readonly string[]): Promise<CommandResult> {
    this.#qemu!.stdin.write(`${asTyped(argv)} </dev/null 2>/tmp/err; echo "<exit $?>$(cat /tmp/err)<end>"\n`);
    const [, stdout = '', exit, stderr = ''] = await this.#read(/^(.*?)<exit (\d+)>(.*?)<end>\n/s);
    return { exit: Number(exit), stdout, stderr };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
    rmSync(this.#folder, { recursive: true });
  }

  async #mustRun(script: string): Promise<void> {
    const { exit, stderr } = await this.run(['sh', '-ec', script]);
    if (exit !== 0) throw new Error(`${script}: ${stderr}`);
  }

  async #start(...more: readonly string[]): Promise<void> {
    const disks = ['boot', 'root'].flatMap((disk) => [
      '-drive',
      `file=${this.#folder}/${disk}.img,format=raw,if=virtio,cache=unsafe`,
    ]);
    this.#qemu = spawn('qemu-system-x86_64', [
      ...'-m 256 -nographic -nic none -monitor none -serial stdio'.split(' '),
      ...disks,
      ...more,
    ]);
    this.#qemu.stdout.on('data', (text) => {
      this.#console += String(text).replaceAll('\r', '');
    });
    await this.#read(/READY\n/);
    // Reads past the shell's greeting.
    await this.run(['true']);
  }

  async #stop(): Promise<void> {
    if (this.#qemu?.kill('SIGKILL')) await once(this.#qemu, 'close');
  }

  async #read(pattern: RegExp): Promise<RegExpExecArray> {
    const signal = AbortSignal.timeout(90_000);
    while (!pattern.test(this.#console))
      await once(this.#qemu!.stdout, 'data', { signal }).catch(() => {
        throw new Error(`The machine has stopped at: ${this.#console.slice(-2000)}`);
      });
    const match = pattern.exec(this.#console)!;
    this.#console = '';
    return match;
  }
}
