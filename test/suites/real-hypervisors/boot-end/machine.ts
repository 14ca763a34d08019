/** The emulated machine of `bin/with-machine`, which is driven through a serial port. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

/** Those after `panic` only make the emulation faster. */
export const KERNEL_ARGUMENTS =
  'root=/dev/vda console=ttyS0 panic=1 quiet mitigations=off cryptomgr.notests nokaslr norandmaps audit=0 apparmor=0';

const QEMU_ARGUMENTS = [
  ['-accel', 'tcg', '-m', '768', '-nodefaults', '-display', 'none', '-device', 'virtio-rng-pci'],
  ['-kernel', 'vmlinuz', '-initrd', 'initrd.img', '-append', `${KERNEL_ARGUMENTS} crashkernel=256M`],
  ['-drive', 'file=disk.img,format=raw,if=virtio,cache=unsafe'],
  ['-chardev', 'file,id=console,path=log/console.log,append=on', '-serial', 'chardev:console'],
  ['-serial', 'stdio'],
].flat();

export class LoneMachine {
  #qemu!: ChildProcessByStdio<Writable, Readable, null>;
  #lines!: AsyncIterator<string, undefined>;

  async powerOn(): Promise<void> {
    this.#qemu = spawn('qemu-system-x86_64', QEMU_ARGUMENTS, {
      cwd: process.env.LAB_DIR,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#lines = createInterface(this.#qemu.stdout)[Symbol.asyncIterator]();
    await this.#read(/ready$/);
  }

  async cutPower(): Promise<void> {
    if (this.#qemu.kill('SIGKILL')) await once(this.#qemu, 'exit');
  }

  /** Runs a script as root, and returns both of its outputs. Throws if it fails. */
  async run(script: string): Promise<string> {
    this.#send(script);
    const [, exit, encoded = ''] = await this.#read(/^exit (\d+) (\S*)$/);
    const output = Buffer.from(encoded, 'base64').toString();
    if (exit !== '0') throw new Error(`"${script}" ended with exit code ${exit}: ${output}`);
    return output;
  }

  /** Runs a script that ends the boot, and waits for the next one. */
  async endBoot(script: string): Promise<void> {
    this.#send(script);
    await this.#read(/ready$/);
  }

  #send(script: string): void {
    this.#qemu.stdin.write(`${Buffer.from(script).toString('base64')}\n`);
  }

  async #read(pattern: RegExp): Promise<RegExpExecArray> {
    for (;;) {
      const { done, value } = await this.#lines.next();
      if (done) throw new Error('QEMU has ended. See console.log.');
      const match = pattern.exec(value);
      if (match !== null) return match;
    }
  }
}
