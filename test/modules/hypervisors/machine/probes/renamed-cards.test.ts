/** The network of a host before and after its reinstallation. */
import { expect, it } from 'vitest';
import {
  type HostState,
  parseState,
} from '../../../../../src/modules/hypervisors/machine/probes/host-state.ts';
import { checkStateOfNewSystem } from '../../../../../src/modules/hypervisors/machine/probes/renamed-cards.ts';

const link = (name: string, ...files: string[]) =>
  ['carrier:1', ...files].map((file) => `/sys/class/net/${name}/${file}`);
const inside = (master?: string) => (master ? [`master/uevent:INTERFACE=${master}`] : []);
const device = (slot: number, driver?: string) =>
  ['PCI_ID=15B3:1007', ...(driver ? [`DRIVER=${driver}`] : [])].map(
    (line) => `/sys/bus/pci/devices/0000:3b:00.${slot}/uevent:${line}`,
  );
const card = (name: string, slot: number, master?: string, driver = 'mlx4_core') => [
  ...link(
    name,
    'device/vendor',
    `device/uevent:PCI_SLOT_NAME=0000:3b:00.${slot}`,
    'dev_port:0',
    ...inside(master),
  ),
  ...device(slot, driver),
];
const virtio = (name: string, mac: string, master?: string) =>
  link(name, 'device/vendor', `address:${mac}`, 'addr_assign_type:0', ...inside(master));
const vlan = (name: string) => link(name, 'uevent:DEVTYPE=vlan');
const address = (name: string) =>
  `address:2: ${name}    inet 10.0.0.5/24 brd 10.0.0.255 scope global ${name}`;
const state = (lines: readonly string[]) =>
  parseState({ exit: 0, stderr: '', stdout: [...lines, 'state=told', ''].join('\n') }) as HostState;

const BOND = [...card('ens1f0', 0, 'bond0'), ...card('ens1f1', 1, 'bond0')];

it.for<readonly [string, string[], string[], string[]]>([
  [
    'the cards of a bond are renamed',
    BOND,
    [...card('ens1f0np0', 0, 'bond0'), ...card('ens1f1np1', 1, 'bond0')],
    [],
  ],
  [
    'a card with an address is renamed',
    [...card('eno1', 0), address('eno1')],
    [...card('eno1np0', 0), address('eno1np0')],
    [],
  ],
  [
    'a VLAN follows its card',
    [...card('eno1', 0), ...vlan('eno1.20'), address('eno1.20')],
    [...card('eth0', 0), ...vlan('eth0.20'), address('eth0.20')],
    [],
  ],
  [
    'a card without a PCI address is renamed',
    virtio('eth0', '52:54:00:00:00:01', 'br0'),
    virtio('ens3', '52:54:00:00:00:01', 'br0'),
    [],
  ],
  ['a card has another driver', card('eno1', 0), card('eno1', 0, undefined, 'mlx5_core'), []],
  ['a bond has lost a card', BOND, [...card('ens1f0', 0, 'bond0'), ...card('ens1f1np1', 1)], ['link:ens1f1']],
  ['a bridge has lost its uplink', card('ens2f0', 0, 'ovs-system'), card('ens2f0np0', 0), ['link:ens2f0']],
  ['a VLAN is missing', [...card('eno1', 0), ...vlan('eno1.20')], card('eth0', 0), ['link:eno1.20']],
  ['a card has no driver', card('ens3', 0, 'ovs-system'), device(0), ['driver:0000:3b:00.0', 'link:ens3']],
  [
    'two cards have swapped their names',
    [...card('eth0', 0, 'br0'), ...card('eth1', 1)],
    [...card('eth0', 1, 'br0'), ...card('eth1', 0)],
    ['link:eth0'],
  ],
  [
    'another card has taken the name',
    virtio('eth0', '52:54:00:00:00:01'),
    virtio('eth0', '52:54:00:00:00:02'),
    ['link:eth0'],
  ],
  [
    'a device for guests has another driver',
    device(0, 'vfio-pci'),
    device(0, 'nouveau'),
    ['driver:0000:3b:00.0'],
  ],
])('if %s', ([, before, after, lost]) => {
  const check = (accepted: string[]) => checkStateOfNewSystem(state(before), state(after), accepted);
  expect(check([]).flatMap(({ acceptable = [] }) => acceptable)).toEqual(lost);
  expect(check(lost).filter(({ ok }) => !ok)).toEqual([]);
});

it('says what a card that has lost its place is called now', () => {
  const checks = checkStateOfNewSystem(state(card('eno1', 0, 'br0')), state(card('eno1np0', 0)), []);
  expect(checks.find(({ ok }) => !ok)?.saw).toMatch(
    /eno1 no longer belongs to br0.*eno1 is now called eno1np0/i,
  );
});
