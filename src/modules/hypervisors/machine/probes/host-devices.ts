/** Devices that a host can assign to guests, and the check that all are still present after a reboot. */
import { formatCount } from '../../../../common/format.ts';
import type { Comparison, Difference } from './differences.ts';

export type HostDevices = {
  /** By address, without virtual functions: `8086:1572 i40e`, or only the id if no driver is bound. */
  readonly pci: Readonly<Record<string, string>>;
  /** Number of virtual functions, by address of the device; only devices that support them. */
  readonly virtualFunctions: Readonly<Record<string, number>>;
  /** Types of mediated devices that a device supports: `0000:3b:00.0 nvidia-474`. */
  readonly mdevTypes: readonly string[];
  /** Uuids of the mediated devices that are configured to exist after each boot. */
  readonly mdevs: readonly string[];
  /** Output lines of the site's own command; absent if it has none. */
  readonly listed?: readonly string[];
};

/** Shell script that lists the devices. Its first argument is the site's command, or empty. Changes nothing. */
export const DEVICES_PROBE = `
grep -sH . /sys/bus/pci/devices/*/uevent
grep -sH . /sys/bus/pci/devices/*/sriov_numvfs
for f in /sys/bus/pci/devices/*/physfn; do if [ -e "$f" ]; then echo "$f"; fi; done
for f in /sys/class/mdev_bus/*/mdev_supported_types/*; do if [ -e "$f" ]; then echo "$f"; fi; done
for f in /sys/bus/mdev/devices/*; do if [ -e "$f" ]; then echo "$f"; fi; done
for f in /etc/mdevctl.d/*/*; do if [ -e "$f" ]; then echo "$f"; fi; done
if [ -n "$1" ]; then
  listed=$(sh -c "$1"); echo "devices_exit=$?"
  printf '%s\\n' "$listed" | sed -n 's/^\\(.*[^ ].*\\)$/device:\\1/p'
fi`;

const PCI = '/sys/bus/pci/devices/([^/\\n]+)';

/** Parses the probe's output, which may contain other lines. `siteExit` is undefined if the site has no command. */
export function parseDevices(text: string, siteExit: string | undefined): HostDevices {
  const matchLines = (pattern: string): RegExpMatchArray[] => [
    ...text.matchAll(new RegExp(`^${pattern}$`, 'gm')),
  ];
  const virtual = new Set(matchLines(`${PCI}/physfn`).map(([, address]) => address));
  const drivers = new Map(
    matchLines(`${PCI}/uevent:DRIVER=(.*)`).map(([, address, driver]) => [address, driver]),
  );
  const ids = matchLines(`${PCI}/uevent:PCI_ID=(.*)`).filter(([, address]) => !virtual.has(address));
  const persistent = new Set(matchLines('/etc/mdevctl\\.d/[^/\\n]+/([^/\\n]+)').map(([, uuid]) => uuid));
  const mdevs = matchLines('/sys/bus/mdev/devices/([^/\\n]+)').map(([, uuid = '']) => uuid);
  const types = matchLines('/sys/class/mdev_bus/([^/\\n]+)/mdev_supported_types/([^/\\n]+)');
  const functions = matchLines(`${PCI}/sriov_numvfs:(\\d+)`);
  return {
    pci: Object.fromEntries(
      ids.map(([, address = '', id = '']) => [
        address,
        [id.toLowerCase(), drivers.get(address)].filter(Boolean).join(' '),
      ]),
    ),
    virtualFunctions: Object.fromEntries(
      functions.map(([, address = '', count]) => [address, Number(count)]),
    ),
    mdevTypes: types.map(([, parent, type]) => `${parent} ${type}`).toSorted(),
    mdevs: mdevs.filter((uuid) => persistent.has(uuid)).toSorted(),
    listed:
      siteExit === undefined ? undefined : matchLines('device:(.*)').map(([, line = '']) => line.trim()),
  };
}

/** One comparison for each kind of device that existed before. Only a loss or a change of driver is a difference. */
export function compareDevices(before: HostDevices, after: HostDevices): readonly Comparison[] {
  const { listed = [] } = before;
  return [
    compare('PCI devices', Object.keys(before.pci).length, changedPci(before.pci, after.pci)),
    compare(
      'virtual functions',
      Object.values(before.virtualFunctions).reduce((sum, count) => sum + count, 0),
      lostFunctions(before.virtualFunctions, after.virtualFunctions),
    ),
    compare(
      'mdev types',
      before.mdevTypes.length,
      findMissing('mdev-type', before.mdevTypes, after.mdevTypes),
    ),
    compare('mediated devices', before.mdevs.length, findMissing('mdev', before.mdevs, after.mdevs)),
    compare('listed devices', listed.length, findMissing('device', listed, after.listed ?? [])),
  ].flat();
}

function compare(name: string, count: number, differences: readonly Difference[]): Comparison[] {
  return count === 0 ? [] : [{ name, unchanged: `${count} as before`, differences }];
}

function changedPci(before: HostDevices['pci'], after: HostDevices['pci']): Difference[] {
  return Object.entries(before).flatMap(([address, previous]) => {
    const current = after[address];
    if (previous === current) return [];
    const [previousId, previousDriver] = previous.split(' ');
    const [currentId] = current?.split(' ') ?? [];
    const isSameDevice = previousId === currentId;
    // A new kernel may bring a driver for a device that had none.
    if (isSameDevice && previousDriver === undefined) return [];
    const text = `PCI device ${address} (${previous}) ${current === undefined ? 'is missing' : `has changed to ${current}`}`;
    return [{ id: `${isSameDevice ? 'driver' : 'pci'}:${address}`, text }];
  });
}

function lostFunctions(
  before: HostDevices['virtualFunctions'],
  after: HostDevices['virtualFunctions'],
): Difference[] {
  return Object.entries(before).flatMap(([address, countBefore]) => {
    const countAfter = after[address] ?? 0;
    const text = `${address} has ${formatCount(countAfter, 'virtual function')} instead of ${countBefore}`;
    return countAfter < countBefore ? [{ id: `vfs:${address}`, text }] : [];
  });
}

/** Lines that are missing now. Duplicates count. */
function findMissing(kind: string, before: readonly string[], after: readonly string[]): Difference[] {
  const unmatched = [...after];
  return before.flatMap((line) => {
    const index = unmatched.indexOf(line);
    if (index >= 0) unmatched.splice(index, 1);
    return index >= 0 ? [] : [{ id: `${kind}:${line}`, text: `${line} is missing` }];
  });
}
