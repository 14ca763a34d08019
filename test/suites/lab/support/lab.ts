/** Machines of the lab: hosts, their boots, and resetting the lab. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect } from 'vitest';
import {
  followFiles,
  type Patience,
  type Witness,
  waitForProgress,
} from '../../../support/wait-for-progress.ts';

/** The lab of this test worker. Each worker has its own. */
export const labDir = process.env.LAB_DIR?.split(':')[Number(process.env.VITEST_POOL_ID) - 1] ?? '';

interface LabFile {
  readonly release: 'zed' | '2025.1' | '2026.1';
  readonly hosts: Record<string, { node: string; ip: string; ssh_port: number }>;
  /** Ids of images: without properties, with dedicated CPUs, and with a vTPM. */
  readonly images: Record<'plain' | 'dedicated' | 'vtpm', string>;
  /** Binaries of the agents on each hypervisor; none where Neutron is a stub. */
  readonly network_agents: readonly string[];
  /** Whether the hosts have disks of their own. */
  readonly namespaces: boolean;
}

const lab: LabFile = JSON.parse(readFileSync(join(labDir, 'lab.json'), 'utf8'));
const { hosts } = lab;
export const {
  release: RELEASE,
  images: IMAGES,
  network_agents: NETWORK_AGENTS,
  namespaces: HAS_NAMESPACES,
} = lab;

/** Finds `openstack`, `mariadb` and `python3` of the lab's release. */
export const PATH = `${join(labDir, 'bin')}:/usr/bin:/bin:/usr/sbin`;

const up = new URL('../openstack/up', import.meta.url).pathname;

/** The hypervisors by name, in order. The first two have dedicated CPUs, the last two GPUs. */
export const HYPERVISORS = Object.values(hosts).map(({ node }) => node) as [
  string,
  string,
  string,
  string,
  string,
];

/** SSH address of each hypervisor. */
export const ADDRESSES = Object.fromEntries(
  Object.values(hosts).map(({ node, ip, ssh_port: port }) => [node, `${ip}:${port}`]),
);

export const OLD_KERNEL = '6.1.0-18-amd64';
export const NEW_KERNEL = '6.1.0-28-amd64';

/** The OS_* settings of the lab's administrator. */
export function openrc(): Record<string, string> {
  const lines = readFileSync(join(labDir, 'openrc'), 'utf8').matchAll(/^export (\w+)=(.*)$/gm);
  return Object.fromEntries([...lines].map(([, name = '', value = '']) => [name, value]));
}

/**
 * Resets the lab: no servers, all services enabled, and a new kernel waiting on every hypervisor. Reboots take a
 * second, live migrations no time.
 */
export function resetLab(): void {
  execFileSync(up, ['reset', '--dir', labDir]);
  setMigrations({});
  for (const name of HYPERVISORS) {
    writeFileSync(fileOf(name, 'reboot_seconds'), '1\n');
    writeFileSync(fileOf(name, 'kernel'), `${OLD_KERNEL}\n`);
    writeFileSync(fileOf(name, 'kernel.next'), `${NEW_KERNEL}\n`);
    for (const file of ['reboots', NO_RETURN, FALLS_BACK]) rmSync(fileOf(name, file), { force: true });
  }
}

/** Restarts Nova's scheduler with these filters besides the usual ones. */
export function setExtraFilters(...filters: string[]): void {
  execFileSync(up, ['filters', '--dir', labDir, ...filters]);
}

/** Files that make a hypervisor not come back from its reboot, or come back with its old kernel. */
export const NO_RETURN = 'no_return';
export const FALLS_BACK = 'falls_back';

/**
 * Switches a machine on, or reboots it, like a person in the data centre. Resolves when it boots. The lab does this, not
 * the test process, so that the machine outlives the test.
 */
export async function atMachine(hypervisor: string, act: 'on' | 'reboot'): Promise<void> {
  const before = bootIdOf(hypervisor);
  await pressButton(hypervisor, act);
  await until(() => {
    expect(bootIdOf(hypervisor)).toMatch(/./);
    expect(bootIdOf(hypervisor)).not.toBe(before);
  });
}

/**
 * After `cut`, the host answers neither Nova nor SSH, but its guests run on. After `hang`, they stand still too. After
 * `off`, it has no power until `atMachine` switches it on.
 */
export function setHostFault(hypervisor: string, fault: 'cut' | 'hang' | 'wake' | 'off'): void {
  execFileSync(up, ['host', '--dir', labDir, serviceHost(hypervisor), fault]);
}

interface HostFiles {
  readonly 'spec.json': { memory_mb: number };
  readonly 'guests.json': GuestsFile;
}

export async function restartCompute(hypervisor: string, meanwhile: () => void = () => {}): Promise<void> {
  execFileSync(up, ['host', '--dir', labDir, serviceHost(hypervisor), 'crash']);
  meanwhile();
  await pressButton(hypervisor, 'agent');
}

/** Stops the nova-compute of a hypervisor, lets `change` edit one of its JSON files, and starts it again. */
export async function editHost<File extends keyof HostFiles>(
  hypervisor: string,
  file: File,
  change: (content: HostFiles[File]) => void,
): Promise<void> {
  await restartCompute(hypervisor, () => {
    const content: HostFiles[File] = JSON.parse(readFileSync(fileOf(hypervisor, file), 'utf8'));
    change(content);
    writeFileSync(fileOf(hypervisor, file), JSON.stringify(content));
  });
}

async function pressButton(hypervisor: string, act: 'on' | 'reboot' | 'agent'): Promise<void> {
  const button = connect(join(labDir, 'run/zygote.sock'));
  button.write(`power ${serviceHost(hypervisor)} ${act}\n`);
  await once(button, 'data');
  button.destroy();
}

/** Sets the outcome of future live migrations by server id: a duration in seconds, or a fault. */
export function setMigrations(
  ways: Readonly<Record<string, number | 'fail' | 'refuse' | 'stuck' | 'stuck once'>>,
): void {
  writeFileSync(join(labDir, 'behaviour.json'), JSON.stringify({ default_seconds: 0, ...ways }));
}

/** Path of a hypervisor's file; on the host itself it is `$LAB_DIR/hosts/$LAB_HOST/…`. */
export function fileOf(hypervisor: string, file: string): string {
  return join(labDir, 'hosts', serviceHost(hypervisor), file);
}

/** Host name of its compute service in Nova. */
export function serviceHost(hypervisor: string): string {
  return hypervisor.split('.')[0] ?? '';
}

export function bootIdOf(hypervisor: string): string {
  return readFileSync(fileOf(hypervisor, 'boot_id'), 'utf8').trim();
}

export function kernelOf(hypervisor: string): string {
  return readFileSync(fileOf(hypervisor, 'kernel'), 'utf8').trim();
}

/** Domains that run on the host according to itself, and its current boot. */
export function domainsOn(hypervisor: string): { boot: string; running: string[] } {
  const file = fileOf(hypervisor, 'guests.json');
  if (!existsSync(file)) return { boot: '', running: [] };
  const { boot_id: boot, guests }: GuestsFile = JSON.parse(readFileSync(file, 'utf8'));
  const running = Object.entries(guests).flatMap(([id, { state }]) => (state === RUNNING ? [id] : []));
  return { boot, running };
}

interface GuestsFile {
  readonly boot_id: string;
  readonly guests: Record<string, { readonly state: number }>;
}

/** Nova's power states. */
const RUNNING = 1;
export const SHUT_DOWN = 4;

/** Whether the error is from an `ssh` that could not log in, or has lost its connection. */
export function isSshDown(error: unknown): boolean {
  const { code, status } = error as { code?: unknown; status?: unknown };
  return (code ?? status) === 255;
}

/** What every wait listens to: the consoles of emulated machines, and the runs of each open site. */
export const witnesses = new Set<Witness>([
  followFiles(join(labDir, 'log'), '-console.log', (text) => ({ text })),
]);

/** The daemon looks at machines and servers every five minutes. Emulated machines need longer. */
const QUIET_MINUTES = Number(process.env.LAB_QUIET_MINUTES ?? 6);

/** Repeats `look` while it fails an expectation, unless a run fails or nothing happens any more. */
export async function until<T>(look: () => T | Promise<T>, patience?: Patience): Promise<T> {
  return await waitForProgress(look, { witnesses, quietMs: QUIET_MINUTES * 60_000 }, patience);
}
