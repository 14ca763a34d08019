/**
 * Three machines of a cluster, represented by the output of their probes: down for a while after a reboot,
 * and slow after every start.
 *
 * Packages restart the service that they update, as Debian's do, unless it is guarded. The cluster fails when no member is running:
 * then no member can start without help from a person.
 */

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CallError } from '../../src/common/errors.ts';
import type { CommandResult, Host } from '../../src/core/hosts/host.ts';
import { BOOT_FILES_PROBE } from '../../src/modules/hypervisors/machine/next-boot/boot-files.ts';
import { BOOT_PROBE } from '../../src/modules/hypervisors/machine/probes/host-boot.ts';
import { GUESTS_PROBE } from '../../src/modules/hypervisors/machine/probes/host-guests.ts';
import { STATE_PROBE } from '../../src/modules/hypervisors/machine/probes/host-state.ts';
import { NEED_PROBE } from '../../src/modules/hypervisors/machine/probes/reboot-need.ts';
import { SERVICE_PROBE } from '../../src/modules/hypervisors/machine/probes/service-probe.ts';
import { SUDO_PROBE } from '../../src/modules/hypervisors/machine/probes/sudo-rules.ts';
import { rebootRequest } from '../../src/modules/hypervisors/reboot/steps/reboot.ts';
import { PACKAGE_PROBE } from '../../src/modules/hypervisors/updates/package-managers/package-probe.ts';
import { NO_UPDATES } from './fake-host.ts';
import { answerInTurn } from './several-probes.ts';
import { thisMachine } from './this-machine.ts';

const [, , REBOOT_SCRIPT] = rebootRequest('', '');
/** What the site's own probe for waiting packages is called. */
export const UPDATE_PROBE = 'site-probe';
/** Commands until it answers again, and looks at its member until that is well. */
const AWAY = 2;
const LATE = 1;

export class ServiceMachines {
  /** What was done to them, in order, and what should not have been. */
  readonly actions: string[] = [];
  readonly machines = ['ctl1', 'ctl2', 'ctl3'].map((name) => new ServiceMachine(name, this));
  leader = this.machines[0]!;
  /** Called when something is done to one. */
  onAction = (_machine: ServiceMachine): void => {};
  /** Where machines are told which packages to take. */
  readonly aquilon = aquilon((machine) => {
    for (const one of this.machines) if (machine === '' || one.name === machine) one.offer();
  });

  /** As the configuration has it. */
  readonly clusters = {
    etcd: { kind: 'etcd', units: ['etcd'], members: this.machines.map(({ name }) => name) },
  };

  /** Every host, and not only the machines. */
  hostOf(name: string): Host {
    return name === 'aquilon' ? this.aquilon : this.host(name);
  }

  host(name: string): ServiceMachine {
    const found = this.machines.find((one) => one.name === name);
    if (found === undefined) throw new Error(`there is no ${name}`);
    return found;
  }

  did(act: string, machine: ServiceMachine): void {
    const others = this.machines.filter((one) => one !== machine);
    const ill = others.filter((one) => !one.isWell).map(({ name }) => name);
    this.actions.push(
      `${act} ${machine.name}${ill.length === 0 ? '' : ` while ${ill.join(' and ')} is not well`}`,
    );
    if (this.leader === machine) this.leader = others[0]!;
    this.onAction(machine);
  }
}

const home = mkdtempSync(join(tmpdir(), 'ns-aquilon-'));
process.once('exit', () => rmSync(home, { recursive: true, force: true, maxRetries: 10 }));
let hosts = 0;

/** This machine with the program `aq compile [machine]`. `offer` is called with what each call names. */
function aquilon(offer: (machine: string) => void): Host {
  const place = join(home, String(hosts++));
  const calls = join(place, 'calls');
  mkdirSync(place);
  writeFileSync(join(place, 'aq'), '#!/bin/sh\necho "$2" >>"$HOME/calls"\n', { mode: 0o755 });
  const machine = thisMachine({ HOME: place, PATH: `${place}:${process.env.PATH}` });
  let known = 0;
  return {
    async run(argv, options) {
      const result = await machine.run(argv, options);
      const called = existsSync(calls) ? readFileSync(calls, 'utf8').split('\n').slice(0, -1) : [];
      for (const one of called.slice(known)) offer(one);
      known = called.length;
      return result;
    },
  };
}

class ServiceMachine implements Host {
  readonly name: string;
  readonly #all: ServiceMachines;
  /** What it calls itself. */
  uname: string;
  /** A new kernel waits for its next boot. */
  awaitsKernel = false;
  /** Its boot loader falls back to the old kernel. */
  bootsOldKernel = false;
  /** The initramfs of that kernel cannot be unpacked. */
  hasDamagedInitramfs = false;
  /** Its service runs old code; `for good`: whatever is restarted. */
  runsOld: boolean | 'for good' = false;
  /** How many commands it leaves unanswered. */
  away = 0;
  /** Its service does not run, and does not start by itself. */
  hasFailed = false;
  /** Packages that it was offered restart its service; `by force`: even if it is guarded. */
  packagesRestart: boolean | 'by force' = false;
  /** Why it cannot be guarded. */
  unguardable = '';
  /** Its service refuses restarts. */
  isGuarded = false;
  /** It cannot fetch the packages that it is offered. */
  hasBrokenMirror = false;
  #awaitsPackages = false;
  #late = 0;
  #boot = 1;
  #kernel = 18;
  #start = 1;

  constructor(name: string, all: ServiceMachines) {
    this.name = name;
    this.uname = name;
    this.#all = all;
  }

  get isWell(): boolean {
    return this.away === 0 && this.#late === 0 && !this.hasFailed;
  }

  /** It takes what it is offered at its next look around. */
  offer(): void {
    this.#awaitsPackages = true;
  }

  #take(): void {
    if (!this.#awaitsPackages || this.hasBrokenMirror) return;
    this.#awaitsPackages = false;
    if (!this.packagesRestart) return;
    if (this.isGuarded && this.packagesRestart !== 'by force') {
      this.runsOld = true;
      return;
    }
    this.#all.did('packages restart', this);
    this.#begin();
    // Whoever finds no other member that runs has nobody to join.
    if (this.#all.machines.every((one) => !one.isWell))
      for (const one of this.#all.machines) one.hasFailed = true;
  }

  async run(argv: readonly string[]): Promise<CommandResult> {
    const several = answerInTurn(argv, (probe) => this.run(probe));
    if (several !== undefined) return several;
    if (this.away > 0) {
      this.away -= 1;
      throw new CallError('connection refused', { retryable: true, sent: false });
    }
    const awaited = this.#awaitsPackages;
    this.#take();
    if (argv[2] === UPDATE_PROBE) return { ...said(''), exit: awaited ? 1 : 0 };
    const boot = `names=${this.uname}\nrunning=6.1.0-${this.#kernel}\nboot=${this.#boot}\n`;
    if (argv[2] === BOOT_PROBE) return said(boot);
    if (argv[2] === NEED_PROBE)
      return said(
        `${boot}service:etcd\nnext=6.1.0-${this.awaitsKernel ? this.#kernel + 10 : this.#kernel}\n`,
      );
    if (argv[2] === BOOT_FILES_PROBE) {
      const damage =
        this.hasDamagedInitramfs && argv[5] === 'unpack' ? 'damaged=premature end of archive\n' : '';
      return said(
        `images=yes\nimage=a\ninitramfs=b\nmodules=c\nboot_df=/dev/sda2 499656 0 499656\n${damage}`,
      );
    }
    if (argv[2] === GUESTS_PROBE) return said('libvirt=none\ndomains_exit=127\nprocesses=0\n');
    if (argv[2] === PACKAGE_PROBE) return said(`${boot}${NO_UPDATES}`);
    if (argv[2] === SERVICE_PROBE) return said('service:etcd\n');
    if (argv[2] === SUDO_PROBE) return said('user=0\n');
    if (argv[2] === STATE_PROBE) return said('units_exit=0\nsystem=running\nstate=told\n');
    if (argv[2] === REBOOT_SCRIPT) return this.#reboot(argv[4]);
    if (argv[3] === 'names') return said(this.#tell());
    if (argv[7] === 'package-lock') return said('');
    if (argv[7] === 'guard' || argv[7] === 'end-guard') return this.#guard(argv[7] === 'guard');
    if (argv[3] === 'root') return this.#restart(argv.at(-1));
    throw new Error(`${this.name} does not know the command ${argv.join(' ')}`);
  }

  #tell(): string {
    if (this.hasFailed) return `names=${this.uname}\nkind=1\nunit=etcd failed ${this.#start}\ntold=\n`;
    const isLate = this.#late > 0;
    if (isLate) this.#late -= 1;
    const id = (one: ServiceMachine) => this.#all.machines.indexOf(one) + 1;
    const status = [
      `kind=${isLate ? 1 : 0}`,
      ...(isLate ? ['kind:Error: unhealthy cluster'] : []),
      `kind:"MemberID" : ${id(this)}`,
      `kind:"Leader" : ${id(this.#all.leader)}`,
    ];
    const old = this.runsOld === false ? [] : ['updated='];
    return [`names=${this.uname}`, ...status, `unit=etcd active ${this.#start}`, ...old, 'told=', ''].join(
      '\n',
    );
  }

  #guard(isGuarded: boolean): CommandResult {
    if (isGuarded && this.unguardable !== '') return { exit: 1, stdout: '', stderr: `${this.unguardable}\n` };
    this.isGuarded = isGuarded;
    return said('');
  }

  #reboot(boot: string | undefined): CommandResult {
    if (boot !== String(this.#boot)) return { ...said(''), exit: 75 };
    this.#all.did('reboot', this);
    this.#boot += 1;
    if (this.awaitsKernel && !this.bootsOldKernel) {
      this.#kernel += 10;
      this.awaitsKernel = false;
    }
    this.away += AWAY;
    this.#begin();
    throw new CallError('connection closed', { retryable: true, sent: true });
  }

  #restart(unit: string | undefined): CommandResult {
    if (unit !== `etcd ${this.#start}`) return said('');
    this.#all.did('restart', this);
    this.#begin();
    return said('');
  }

  #begin(): void {
    this.#start += 1;
    this.isGuarded = false;
    this.#late = LATE;
    if (this.runsOld === true) this.runsOld = false;
  }
}

function said(stdout: string): CommandResult {
  return { exit: 0, stdout, stderr: '' };
}
