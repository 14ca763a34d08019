/**
 * A host whose files are laid out in a folder. Scripts run in the real `sh` as an ordinary user, with their fixed paths
 * moved into that folder, and with no programs other than the basic ones and those that a test installs.
 */

import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Context } from '../../src/context.ts';
import type { CommandResult, Host } from '../../src/core/hosts/host.ts';
import { SERVICE_PROBE } from '../../src/modules/hypervisors/machine/probes/service-probe.ts';
import type { NeedSettings } from '../../src/modules/hypervisors/options/need-options.ts';
import type { RebootNeed } from '../../src/modules/hypervisors/tables/reboot-need.ts';
import { askNeed } from '../../src/modules/hypervisors/updates/reboot-need/steps/ask-need.ts';

const BASIC_PROGRAMS = 'cat df grep id ls sed sh sort stat tail tr'.split(' ');
const FIXED_PATH =
  /(?<=[ "])\/(?=(?:boot|efi|etc|lib|ostree|proc\/modules|proc\/self|run|sys\/firmware\/efi|sys\/kernel\/kexec_loaded|usr\/lib|var)\b)/g;
/** Root could read every file. */
const USER = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {};

export class LaidOutHost implements Host, Disposable {
  readonly name = 'hv01';
  /** Not in TMPDIR, which another user may be unable to enter. */
  readonly root = mkdtempSync('/tmp/nightshift-host-');

  constructor(running: string) {
    chmodSync(this.root, 0o755);
    this.program('uname', `if [ "$1" = -r ]; then echo ${running}; else echo ${this.name}; fi`);
    this.program('sudo', 'echo "sudo: a password is required" >&2; exit 1');
    for (const name of BASIC_PROGRAMS)
      symlinkSync(
        existsSync(`/usr/bin/${name}`) ? `/usr/bin/${name}` : `/bin/${name}`,
        this.path(`/bin/${name}`),
      );
  }

  path(file: string): string {
    return join(this.root, file);
  }

  put(file: string, content: string | Buffer = 'x', mode = 0o644): void {
    mkdirSync(dirname(this.path(file)), { recursive: true });
    rmSync(this.path(file), { force: true });
    writeFileSync(this.path(file), content, { mode });
  }

  /** Installs a kernel as Debian does. */
  install(...kernels: readonly string[]): void {
    for (const k of kernels)
      for (const file of [`/boot/vmlinuz-${k}`, `/boot/initrd.img-${k}`, `/lib/modules/${k}/modules.dep`])
        this.put(file);
  }

  program(name: string, script: string): void {
    this.put(`/bin/${name}`, `#!/bin/sh\n${script}\n`, 0o755);
  }

  /** A program that answers with recorded output if it gets exactly these arguments. */
  replay(command: string, { exit = 0, stdout = '', stderr = '' }: Partial<CommandResult>): void {
    const [name = '', ...args] = command.split(' ');
    this.put(`/recorded/${name}.out`, stdout);
    this.put(`/recorded/${name}.err`, stderr);
    const recorded = this.path(`/recorded/${name}`);
    const guard = `[ "$*" = "${args.join(' ')}" ] || { echo "${name}: not recorded: $*" >&2; exit 2; }`;
    this.program(name, `${guard}\ncat ${recorded}.out; cat ${recorded}.err >&2; exit ${exit}`);
  }

  async run([program = '', flag = '', script = '', ...args]: readonly string[]): Promise<CommandResult> {
    // The processes of this machine are not those of the host.
    const argv = [flag, script.replace(SERVICE_PROBE, '').replaceAll(FIXED_PATH, `${this.root}/`), ...args];
    const options = { ...USER, cwd: this.root, env: { PATH: this.path('/bin') }, encoding: 'utf8' } as const;
    const { status, stdout, stderr, error } = spawnSync(program, argv, options);
    if (error !== undefined) throw error;
    return { exit: status ?? 128, stdout: stdout.replaceAll(this.root, ''), stderr };
  }

  /** What a job with these options finds. */
  need(options: Partial<NeedSettings> = {}): Promise<RebootNeed> {
    const ctx = { options: { nextKernel: 'auto', ...options }, host: () => this };
    return askNeed(ctx as unknown as Context<unknown>, this.name, ctx.options, {
      signal: new AbortController().signal,
    });
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true });
  }
}
