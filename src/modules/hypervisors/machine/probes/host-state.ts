/** State of a host: capacity, devices, connections, units and the like, and the checks that a reboot has not made it worse. */

import type { CommandResult } from '../../../../core/hosts/host.ts';
import type { HostCheck } from './check.ts';
import { type Comparison, isAccepted, judgeDifferences } from './differences.ts';
import { parseLines } from './host-boot.ts';
import {
  CAPACITY_PROBE,
  checkKvm,
  compareCapacity,
  type HostCapacity,
  parseCapacity,
} from './host-capacity.ts';
import {
  CONNECTIONS_PROBE,
  compareConnections,
  type HostConnections,
  parseConnections,
} from './host-connections.ts';
import { compareDevices, DEVICES_PROBE, type HostDevices, parseDevices } from './host-devices.ts';

/** An optional part that was not recorded before a reboot is not compared after it. */
export type HostState = {
  readonly capacity?: HostCapacity;
  readonly connections?: HostConnections;
  /** Services that systemd keeps restarting, so that they never count as failed. */
  readonly restartingUnits?: readonly string[];
  readonly kernelArguments?: readonly string[];
  readonly devices: HostDevices;
  /** Names; null if systemd does not answer. */
  readonly failedUnits: readonly string[] | null;
  /** systemd is still starting units. */
  readonly starting: boolean;
  /** Whether the clock is synchronised; null if unknown. */
  readonly synchronised: boolean | null;
  /** Hardware model according to the firmware; null if it has none. */
  readonly model: string | null;
};

/** Shell script that reads the state. Takes the same arguments as `DEVICES_PROBE`. Changes nothing. */
export const STATE_PROBE = `
echo "model=$(cat /sys/class/dmi/id/product_name 2>/dev/null)"
echo "cmdline=$(cat /proc/cmdline 2>/dev/null)"
if command -v systemctl >/dev/null 2>&1; then
  units=$(systemctl list-units --state=failed --plain --no-legend --no-pager 2>/dev/null); echo "units_exit=$?"
  printf '%s\\n' "$units" | sed -n 's/^\\([^ ][^ ]*\\) .*$/unit:\\1/p'
  systemctl show '*.service' --property=Id,SubState,NRestarts,ExecMainStartTimestampMonotonic 2>/dev/null
  echo "uptime=$(cat /proc/uptime 2>/dev/null)"
  echo "system=$(systemctl is-system-running 2>/dev/null)"
fi
if command -v timedatectl >/dev/null 2>&1; then
  echo "ntp=$(timedatectl show -p NTPSynchronized --value 2>/dev/null)"
fi
if command -v chronyc >/dev/null 2>&1; then
  echo "leap=$(chronyc -n tracking 2>/dev/null | grep '^Leap status')"
fi
${CAPACITY_PROBE}
${CONNECTIONS_PROBE}
${DEVICES_PROBE}
echo "state=told"`;

/** The command line of the probe. `devices` is the site's command for listing further devices. */
export function stateProbe(devices = ''): readonly string[] {
  return ['sh', '-c', STATE_PROBE, 'state', devices];
}

/** Parses the probe's output, or says why it is unusable. */
export function parseState({
  stdout,
  stderr,
  exit,
}: CommandResult): HostState | { readonly unknown: string } {
  const fields = parseLines(stdout);
  const detail = stderr.trim().split('\n')[0] || 'no output';
  const hasRunToEnd = fields.get('state') === 'told';
  if (!hasRunToEnd) return { unknown: `the state of the host cannot be read (exit ${exit}): ${detail}` };
  const devicesExit = fields.get('devices_exit');
  if (devicesExit !== undefined && devicesExit !== '0')
    return { unknown: `the command in the option "devices" failed (exit ${devicesExit}): ${detail}` };
  const units = [...stdout.matchAll(/^unit:(.+)$/gm)].map(([, unit = '']) => unit);
  return {
    capacity: parseCapacity(stdout),
    connections: parseConnections(stdout),
    restartingUnits: parseRestarting(stdout, Number.parseFloat(fields.get('uptime') ?? '')),
    kernelArguments: parseKernelArguments(fields.get('cmdline') ?? ''),
    devices: parseDevices(stdout, devicesExit),
    failedUnits: fields.get('units_exit') === '0' ? units.toSorted() : null,
    starting: ['initializing', 'starting'].includes(fields.get('system') ?? ''),
    synchronised: isSynchronised(fields),
    model: fields.get('model') || null,
  };
}

/** Arguments that the boot loader or an update changes by itself. `update-grub` renames an image's root device to its UUID. */
const CHANGES_BY_ITSELF =
  /^(BOOT_IMAGE|BOOTIF|root|initrd|ostree|composefs|crashkernel|vt\.handoff|\$\w+)(=|$)/;
/** A host that boots from the network may have credentials among its arguments, and the state goes into the journal. */
const MAY_BE_SECRET = /^[^=]*(pass(word|wd|phrase)|secret|token|credential|key)[^=]*=|@|:\/\//i;

export function parseKernelArguments(cmdline: string): string[] {
  const words = cmdline.match(/(?:[^\s"]|"[^"]*")+/g) ?? [];
  return [...new Set(words)].filter((word) => !CHANGES_BY_ITSELF.test(word) && !MAY_BE_SECRET.test(word));
}

/** A unit that crashes again and again is running for part of the time, so a restarted one must last this long. */
const STABLE_SECONDS = 60;

/** `systemctl show` puts an empty line between two units. */
function parseRestarting(text: string, uptimeSeconds: number): string[] {
  return text.split('\n\n').flatMap((block) => {
    const unit = new Map([...block.matchAll(/^(\w+)=(.*)$/gm)].map(([, key, value]) => [key, value]));
    const ageSeconds = uptimeSeconds - Number(unit.get('ExecMainStartTimestampMonotonic')) / 1e6;
    const wasJustRestarted = Number(unit.get('NRestarts')) > 0 && ageSeconds < STABLE_SECONDS;
    const isAboutToRestart = unit.get('SubState')?.startsWith('auto-restart');
    return wasJustRestarted || isAboutToRestart ? (unit.get('Id') ?? []) : [];
  });
}

function isSynchronised(fields: ReadonlyMap<string, string>): boolean | null {
  const leap = fields.get('leap')?.replace(/^Leap status\s*:\s*/, '');
  if (fields.get('ntp') === 'yes') return true;
  if (leap) return leap !== 'Not synchronised';
  return fields.get('ntp') === 'no' ? false : null;
}

/** Housekeeping jobs that timers start soon after a boot. They fail without a way to the Internet, and no guest needs them. */
const HARMLESS_UNITS = new Set(
  [
    'apt-daily',
    'apt-news',
    'dnf-makecache',
    'esm-cache',
    'fwupd-refresh',
    'motd-news',
    'ua-timer',
    'update-notifier-download',
    'update-notifier-motd',
  ].map((name) => `${name}.service`),
);

/** One check for everything that was known before the reboot. `accepted` holds patterns of differences to let pass. */
export function checkState(
  before: HostState,
  after: HostState | { readonly unknown: string },
  accepted: readonly string[] = [],
): readonly HostCheck[] {
  if ('unknown' in after) {
    const differences = [{ id: 'state', text: after.unknown }];
    return [judgeDifferences({ name: 'state', unchanged: '', differences }, accepted)];
  }
  const checks: HostCheck[] = [];
  const comparisons: Comparison[] = [];
  if (before.capacity && after.capacity) {
    checks.push(...checkKvm(before.capacity, after.capacity));
    comparisons.push(...compareCapacity(before.capacity, after.capacity));
  }
  comparisons.push(...compareDevices(before.devices, after.devices));
  if (before.connections && after.connections)
    comparisons.push(...compareConnections(before.connections, after.connections));
  comparisons.push(...compareUnits(before, after), ...compareClock(before, after));
  return [
    ...checks,
    ...comparisons.map((comparison) => judgeDifferences(comparison, accepted)),
    ...checkKernelArguments(before, after, accepted),
  ];
}

/** Never fails, because sites also reboot their hosts in order to change an argument. */
function checkKernelArguments(
  { kernelArguments: before = [] }: HostState,
  { kernelArguments: after = [] }: HostState,
  accepted: readonly string[],
): HostCheck[] {
  if (before.length === 0) return [];
  const check = { name: 'kernel arguments', ok: true };
  const lost = before.filter((argument) => !after.includes(argument));
  if (lost.length === 0) return [{ ...check, saw: `${before.length} as before` }];
  const lostArguments = listUnaccepted(lost, accepted);
  return [{ ...check, saw: `the host has booted without ${lost.join(' ')}`, lostArguments }];
}

/** The name by which an operator accepts the loss of a kernel argument. */
export function nameLostArgument(argument: string): string {
  return `argument:${argument}`;
}

export function listUnaccepted(lostArguments: readonly string[], accepted: readonly string[]): string[] {
  return lostArguments.filter((argument) => !isAccepted(nameLostArgument(argument), accepted));
}

/** Podman runs the health check of a container as a unit, whose name gets a new random suffix at every start. */
function withoutRandomSuffix(unit: string): string {
  return unit.replace(/^([0-9a-f]{64})(?:-startup)?-[0-9a-f]+(?=\.(?:service|timer)$)/, '$1');
}

/** The units that have failed or keep restarting, and did neither before the reboot. */
function listNewlyFaultyUnits(before: HostState, after: HostState): string[] {
  // Unless it is known which units were already restarting, none is held against the host.
  const restarting = before.restartingUnits === undefined ? [] : (after.restartingUnits ?? []);
  const faultyBefore = [...(before.failedUnits ?? []), ...(before.restartingUnits ?? [])].map(
    withoutRandomSuffix,
  );
  return [...new Set([...(after.failedUnits ?? []), ...restarting])].filter(
    (unit) => !faultyBefore.includes(withoutRandomSuffix(unit)) && !HARMLESS_UNITS.has(unit),
  );
}

function compareUnits(before: HostState, after: HostState): Comparison[] {
  if (before.failedUnits === null) return [];
  const failed = after.failedUnits ?? [];
  const differences = listNewlyFaultyUnits(before, after).map((unit) => ({
    id: `unit:${unit}`,
    text: `the unit ${unit} ${failed.includes(unit) ? 'has failed' : 'keeps restarting'}`,
  }));
  if (after.failedUnits === null)
    differences.push({ id: 'systemd', text: 'the failed systemd units cannot be listed' });
  else if (after.starting && !before.starting)
    differences.push({ id: 'systemd', text: 'systemd is still starting units' });
  const unchanged = failed.length === 0 ? 'none' : `${failed.length}, all harmless or already failed before`;
  return [{ name: 'failed units', unchanged, differences }];
}

function compareClock(before: HostState, after: HostState): Comparison[] {
  if (before.synchronised !== true) return [];
  const lost = { id: 'clock', text: 'the clock is no longer synchronised' };
  return [
    { name: 'clock', unchanged: 'synchronised', differences: after.synchronised === true ? [] : [lost] },
  ];
}
