/**
 * The story of the demo. The fix for one advisory was rolled out last week, and tonight's campaign finishes rolling out
 * the fix for a second one. Two hypervisors are left to the visitor: one boots the wrong kernel, and one waits for the
 * owner of a GPU server.
 *
 * The demo runs on the real clock, so that the console and commands in other processes agree. It is night because the
 * cloud is placed in the time zone where it is past 22:00, and the night is short because the machines are fast.
 */
import { DAY_MS } from '../../common/time/duration.ts';
import { reboot } from '../cloud/power.ts';
import type { SimulatorState } from '../cloud/state.ts';
import type { SimulatedTimings } from '../cloud/timings.ts';
import type { World } from '../cloud/world.ts';

export const HISTORY_DAYS = 14;
const OPENING_HOUR = 22;
const OLDEST_KERNEL = '6.1.0-17-amd64';
/** The vulnerabilities of the story. They do not exist. */
export const EARLIER_VULNERABILITY = 'CVE-2026-0977';
export const VULNERABILITY = 'CVE-2026-1234';
export const PATCH_WITHIN_DAYS = 21;
export const WINDOW = { open: '22:00', startBy: '04:00', backBy: '05:00' };
/** The schedule of every job of tonight. */
export const AT_OPENING = `0 ${OPENING_HOUR} * * *`;

/** The zone in which the window has opened less than an hour before `at`. */
export function zoneOfNight(at: number): string {
  const ahead = (OPENING_HOUR - new Date(at).getUTCHours() + 24) % 24;
  const offset = ahead > 12 ? ahead - 24 : ahead;
  // The names of these zones have the opposite sign.
  return offset === 0 ? 'UTC' : `Etc/GMT${offset > 0 ? '-' : '+'}${Math.abs(offset)}`;
}

/** When the window of that night opened. */
export function openingOf(at: number): number {
  return new Date(at).setUTCMinutes(0, 0, 0);
}

/** Noon before the first night of the history. */
export function historyStart(at: number): number {
  return openingOf(at) - HISTORY_DAYS * DAY_MS - (OPENING_HOUR - 12) * (DAY_MS / 24);
}

/** The number of hypervisors that each earlier campaign reboots, and how many days ago those of the last week ran. */
export function planEarlierNights(hypervisors: number): { limit: number; daysAgo: number[] } {
  if (hypervisors < 20) return { limit: 1, daysAgo: [1] };
  return { limit: 4, daysAgo: [1, 4] };
}

/** Gives an even older kernel to as many hypervisors as the first week can reboot. They lack the earlier fix. */
export function stageHistory(state: SimulatorState): SimulatorState {
  const hosts = Object.values(state.hypervisors);
  const { limit, daysAgo } = planEarlierNights(hosts.length);
  const ordinary = hosts.filter(({ disabled, stock }) => !disabled && stock.gpus === 0);
  for (const host of ordinary.slice(-limit * daysAgo.length)) {
    host.boot = { ...host.boot, kernel: OLDEST_KERNEL };
    host.kernels = [OLDEST_KERNEL, ...host.kernels];
  }
  // Whoever has disabled a hypervisor for a repair has also updated it.
  for (const host of hosts.filter(({ disabled }) => disabled))
    host.boot = { ...host.boot, kernel: host.kernels.at(-1)! };
  return state;
}

/** Prepares tonight on the cloud that the history has left. Counters start again, so that they count only tonight. */
export function stageNight(state: SimulatorState, timesFaster: number): SimulatorState {
  const hosts = Object.values(state.hypervisors);
  for (const host of hosts) host.boots = 0;
  const memoryOn = (name: string) =>
    Object.values(state.allocations).reduce((sum, { host, ramMb }) => sum + (host === name ? ramMb : 0), 0);
  // The campaign reboots the emptiest hypervisors first. The second one is made to boot its old kernel.
  const [first, second] = hosts
    .filter(
      ({ boot, kernels, disabled, stock }) => boot.kernel !== kernels.at(-1) && !disabled && stock.gpus === 0,
    )
    .toSorted((a, b) => memoryOn(a.host) - memoryOn(b.host));
  if (second !== undefined) state.faults.reboots[second.name] = 'old kernel';
  const done = hosts.filter(({ boot, kernels }) => boot.kernel === kernels.at(-1));
  // Three hypervisors also run Ceph, so that the first reboot shows how Nightshift handles it.
  for (const host of [first, ...done.slice(0, 2)]) if (host) host.setup = { services: ['ceph-osd'] };
  // Tonight's campaign installs the kernel itself.
  for (const host of hosts.filter((one) => !done.includes(one))) {
    host.packages = { mirror: { kernel: host.kernels.at(-1) ?? '' } };
    host.kernels = [host.boot.kernel];
  }
  return { ...state, migrations: [], pace: faster(state.pace, timesFaster) };
}

function faster(pace: SimulatedTimings, times: number): SimulatedTimings {
  const shortened = (
    ['heartbeatMs', 'reportMs', 'stepMs', 'stopMs', 'awayMs', 'agentMs', 'lookMs'] as const
  ).map((key) => [key, Math.ceil(pace[key] / times)]);
  return { ...pace, ...Object.fromEntries(shortened), mbPerSecond: pace.mbPerSecond * times };
}

/** The number of hypervisors that lacked the new kernel when the night began. */
export function countVulnerable({ hypervisors }: SimulatorState): number {
  return Object.values(hypervisors).filter(({ packages }) => packages?.mirror?.['kernel'] !== undefined)
    .length;
}

/** Does what an operator would do at its console: boots the host again, this time into the new kernel. */
export function repairHypervisor(world: World, name: string): void {
  const host = Object.values(world.state.hypervisors).find((one) => one.name === name);
  delete world.state.faults.reboots[name];
  if (host?.boot.fault === 'old kernel') reboot(world, host);
}

/** A mailbox with the announcement of a release that has no bundle, so that nothing has to be downloaded. */
export function announcementMbox(at: number): string {
  const sent = new Date(at - DAY_MS / 4);
  const version = `${sent.getUTCFullYear()}.${sent.getUTCMonth() + 1}.1`;
  return `From release@ai-factory.example Thu Jan  1 00:00:00 1970
Authentication-Results: mx.bastion.example; dkim=pass header.d=ai-factory.example; dmarc=pass header.from=ai-factory.example
List-Id: <ai-factory-announce.lists.ai-factory.example>
From: release@ai-factory.example
Subject: [ai-factory-announce] Node OS ${version} images released (security)
Date: ${sent.toUTCString()}
Message-ID: <node-os-${version}@ai-factory.example>

Node OS ${version} fixes a privilege escalation in the kernel. Nodes have to be provisioned again.

`;
}
