/** The two machines as their administrator sees them: over SSH as root, without Nightshift. */
import { execFile, spawn } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cloud } from '../../lab/support/cloud.ts';
import { RING_OF_ONE, type Site, setUpSite } from '../../lab/support/daemon-site.ts';
import { note, waitUntil } from '../../lab/support/diary.ts';
import { isSshDown, labDir, serviceHost } from '../../lab/support/lab.ts';
import { runAsRoot } from '../support/hosts.ts';

export const HV1 = 'hv1.lab.example';
export const HV2 = 'hv2.lab.example';
export const MACHINES = [HV1, HV2] as const;
export type Machine = (typeof MACHINES)[number];

export interface MachineFacts {
  readonly kernel: string;
  /** The version of QEMU's source package. */
  readonly qemu: string;
  readonly bootedAt: number;
  readonly boots: number;
  readonly installations: number;
  /** The ids of the servers that libvirt runs. */
  readonly guests: readonly string[];
  /** How many guests run a QEMU that has been replaced since. */
  readonly guestsOnOldQemu: number;
}

const FACTS = `
uname -r
dpkg-query -W -f '\${source:Version}\\n' qemu-system-x86
sed -n 's/^btime //p' /proc/stat
last reboot | grep -c ^reboot
grep -c '^Commandline.*only-upgrade' /var/log/apt/history.log || true
echo $(virsh list --uuid)
ls -l /proc/[0-9]*/exe 2>/dev/null | grep -c 'qemu-system.*(deleted)' || true`;

export async function readFacts(machine: Machine): Promise<MachineFacts> {
  const [kernel = '', qemu = '', bootTime, boots, installations, guests = '', onOldQemu] = (
    await runAsRoot(machine, FACTS)
  ).split('\n');
  const facts = {
    kernel,
    qemu,
    bootedAt: Number(bootTime) * 1000,
    boots: Number(boots),
    installations: Number(installations),
    guests: guests.split(' ').filter(Boolean).toSorted(),
    guestsOnOldQemu: Number(onOldQemu),
  };
  note(`${machine}: ${JSON.stringify(facts)}`);
  return facts;
}

/** Finishes the installation of a machine that is booting for the first time. The archive must be open. */
export async function commission(machine: Machine): Promise<void> {
  await waitUntil(`Nova lists ${machine}`, async () =>
    (await cloud.fleet()).hypervisors.some(({ name, up }) => name === machine && up),
  );
  // Nova hears of the machine through another network card than the one that SSH uses.
  await waitUntil(`${machine} answers over SSH`, () => runAsRoot(machine, 'true'), { isExpected: isSshDown });
  await runAsRoot(machine, 'grep -q submenu /boot/grub/grub.cfg || update-grub; apt-get update');
}

/** Returns once the machine's emulator has ended. */
export async function powerOff(machine: Machine): Promise<void> {
  await runAsRoot(machine, 'systemctl poweroff').catch((error: unknown) => {
    if (!isSshDown(error)) throw error;
  });
  await waitUntil(`${machine} is off`, () => !existsSync(join(labDir, `${serviceHost(machine)}.pid`)));
}

/** Gives a machine that is off a new root disk, which has its old hostname and host key. */
export async function replaceDisk(machine: Machine): Promise<void> {
  const host = serviceHost(machine);
  const root = join(realpathSync(join(labDir, 'archive')), '../root');
  const args = [
    root,
    labDir,
    host,
    join(labDir, `${host}.img`),
    join(import.meta.dirname, 'bin/equip-new-system'),
  ];
  await promisify(execFile)(join(import.meta.dirname, '../machines/make-disk'), args);
  note(`${machine} has a new disk`);
}

/** The emulator ends with the cloud's process namespace. */
export function powerOn(machine: Machine): void {
  const script = join(import.meta.dirname, 'bin/run-machine');
  spawn(script, [serviceHost(machine)], { stdio: 'ignore' }).unref();
  note(`${machine} is switched on`);
}

/** The daemon is not running yet. */
export async function setUpCloudSite(edits: Readonly<Record<string, unknown>> = {}): Promise<Site> {
  return await setUpSite({
    machines: MACHINES,
    monitor: { on: 'net1' },
    hasNeutron: false,
    edits: { ...RING_OF_ONE, ...edits },
  });
}
