/** Which updates may be installed while servers are still running. */
import { expect, it } from 'vitest';
import {
  leavesServicesAlone,
  mayInstallFirst,
  needsEmptyHost,
} from '../../../../../src/modules/hypervisors/updates/install/install-order.ts';
import type { HostPackages } from '../../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import type { Transaction } from '../../../../../src/modules/hypervisors/updates/package-managers/package-manager.ts';

it.each([
  [{ install: 'needed' }, true],
  [{ install: 'all' }, true],
  [{ install: 'needed', update: 'true' }, false],
  [{ install: 'needed', before: [{}] }, false],
  [{}, false],
] as const)('with the options %j, an update may come first: %s', (options, expected) => {
  expect(mayInstallFirst(options)).toBe(expected);
});

it.each<[Transaction, boolean]>([
  [{ kind: 'resolved', packages: ['qemu-block-extra', 'librbd1', 'ceph-common'] }, true],
  [{ kind: 'resolved', packages: ['qemu-block-extra', 'librbd1', 'ceph-osd'] }, false],
  [{ kind: 'resolved', packages: ['openvswitch3.3'] }, false],
  [{ kind: 'resolved', packages: ['containerd.io'] }, false],
  [{ kind: 'resolved', packages: ['docker-ce-cli'] }, false],
  [{ kind: 'unresolvable', why: 'E: Broken packages' }, false],
  [{ kind: 'unknown' }, false],
])('the transaction %j leaves the services alone: %s', (transaction, expected) => {
  expect(leavesServicesAlone(transaction)).toBe(expected);
});

it.each([
  ['apt', ['linux-image-amd64', 'qemu-system-x86', 'libvirt0', 'intel-microcode'], undefined, false],
  ['dnf', ['kernel-core', 'qemu-kvm-core', 'libvirt-libs', 'microcode_ctl'], 'lspci', false],
  ['apt', ['linux-image-amd64', 'openvswitch-switch'], undefined, true],
  ['apt', ['nvidia-kernel-dkms'], undefined, false],
  ['apt', ['nvidia-kernel-dkms'], 'nvidia-smi -L', true],
] as const)(
  'with %s, the packages %j and the command %s, an empty host is needed: %s',
  (manager, names, devices, expected) => {
    const host = { manager, installed: [] } as unknown as HostPackages;
    const selected = names.map((name) => ({ name }));

    expect(needsEmptyHost(host, { selected, remedies: {} }, { devices })).toBe(expected);
  },
);
