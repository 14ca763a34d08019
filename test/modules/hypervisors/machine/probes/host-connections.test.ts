/** Network links, mounts and restarting units across a reboot. */
import { expect, it } from 'vitest';
import {
  checkState,
  type HostState,
  parseState,
} from '../../../../../src/modules/hypervisors/machine/probes/host-state.ts';

const link = (name: string, ...files: string[]) =>
  ['carrier:1', ...files].map((file) => `/sys/class/net/${name}/${file}`);
const inside = (master: string) => `master/uevent:INTERFACE=${master}`;

const HOST = [
  ...link('eno1', 'device/vendor', inside('bond0')),
  ...link('eno2', 'device/vendor', inside('ovs-system')),
  ...link('eno3', 'device/vendor', inside('ovs-system')),
  ...link('bond0', 'uevent:DEVTYPE=bond'),
  ...link('bond0.20', 'uevent:DEVTYPE=vlan', inside('br-storage')),
  ...link('br-storage', 'uevent:DEVTYPE=bridge'),
  'ovs:br-ex eno3',
  'ovs:br-fast dpdk0',
  '/proc/mounts:nas:/nova /var/lib/nova/instances nfs4 rw,relatime 0 0',
  '/proc/mounts:/dev/sdb1 /srv/disks xfs rw 0 0',
  'fstab:/srv/disks/',
];

const OF_GUESTS = [
  ...link('tap3f2a', inside('qbr3f2a')),
  ...link('qbr3f2a', 'uevent:DEVTYPE=bridge'),
  ...link('bond0.311', 'uevent:DEVTYPE=vlan', inside('brq77')),
  ...link('eno1v3', 'device/vendor', 'device/physfn'),
  ...link('eth7', 'device/vendor', 'phys_port_name:pf0vf3', inside('ovs-system')),
  'ovs:br-int ovn-hv02-0',
  'ovs:br-ex patch-provnet-1-to-br-int',
  'ovs:tbr-12 tpt-12',
  '/proc/mounts:nas:/volumes /var/lib/nova/mnt/0a1b nfs4 rw 0 0',
];

function stateOf(lines: readonly string[]): HostState {
  return parseState({
    exit: 0,
    stderr: '',
    stdout: [...lines, 'units_exit=0', 'state=told'].join('\n'),
  }) as HostState;
}

function differences(before: readonly string[], after: readonly string[]): string[] {
  return checkState(stateOf(before), stateOf(after)).flatMap(({ acceptable = [] }) => acceptable);
}

it.each([
  ['eno1/carrier', 'link:eno1'],
  ['eno1/master', 'link:eno1'],
  ['eno2/master', 'link:eno2'],
  ['eno3/carrier', 'link:eno3'],
  ['br-ex eno3', 'link:eno3'],
  ['dpdk0', 'link:dpdk0'],
  ['bond0.20/master', 'link:bond0.20'],
  ['br-storage/carrier', 'link:br-storage'],
  ['nas:/nova', 'mount:/var/lib/nova/instances'],
  ['/dev/sdb1', 'mount:/srv/disks'],
])('fails a host that has come back without %s', (lost, id) => {
  expect(
    differences(
      HOST,
      HOST.filter((line) => !line.includes(lost)),
    ),
  ).toContain(id);
});

it('fails a host whose storage has become read-only', () => {
  expect(
    differences(
      HOST,
      HOST.map((line) => line.replace('xfs rw', 'xfs ro')),
    ),
  ).toEqual(['mount:/srv/disks']);
});

it('ignores the devices and mounts that come and go with guests', () => {
  expect(differences([...HOST, ...OF_GUESTS], HOST)).toEqual([]);
});

it('checks only links and mounts if an earlier release recorded the state', () => {
  const now = stateOf([...HOST, '/sys/class/net/eno1/mtu:1500', 'cmdline=ro']);
  const { kernelArguments: _, connections: { links = {}, mounts = {} } = {}, ...rest } = now;

  const checks = checkState({ ...rest, connections: { links, mounts } }, now);

  expect(checks.map(({ name, ok }) => [name, ok])).toEqual([
    ['network links', true],
    ['mounts', true],
    ['failed units', true],
  ]);
});

it.each([
  ['is waiting to restart', 'auto-restart', 0, 100, true],
  ['has only just been restarted', 'running', 3, 195, true],
  ['has kept running since its restart', 'running', 3, 100, false],
  ['has only just started for the first time', 'running', 0, 195, false],
])('judges a unit that %s', (_, state, restarts, startedAt, fails) => {
  const unit = [
    `NRestarts=${restarts}`,
    `ExecMainStartTimestampMonotonic=${startedAt}000000`,
    'Id=iscsid.service',
    `SubState=${state}`,
  ];
  const lines = ['uptime=200.10 380.52', ...unit, '', 'NRestarts=0', 'Id=ssh.service', 'SubState=running'];

  expect(differences([], lines)).toEqual(fails ? ['unit:iscsid.service'] : []);
  expect(differences(lines, lines)).toEqual([]);
});
