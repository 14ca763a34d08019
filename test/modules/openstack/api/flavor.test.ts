/** Flavors: the size of a server on its hypervisor, and whether it can be migrated. */

import { describe, expect, it } from 'vitest';
import {
  extraRequestOf,
  Flavor,
  hostNeedsOf,
  sizeOfFlavor,
} from '../../../../src/modules/openstack/api/flavor.ts';
import { obstaclesOf } from '../../../../src/modules/openstack/api/migration-obstacles.ts';

const small = { vcpus: 1, ram: 2048, disk: 10, ephemeral: 0, swap: 0 };

describe('the size of a server', () => {
  it.each([
    ['a root disk', small, false, 10],
    ['no root disk when it boots from a volume', small, true, 0],
    ['an ephemeral disk', { ...small, ephemeral: 20 }, true, 20],
    ['swap, rounded up to whole GiB', { ...small, swap: 1500 }, false, 12],
    ['no swap if Nova returns an empty value', { ...small, swap: '' }, false, 10],
    ['resource overrides in its flavor', { ...small, extra_specs: { 'resources:DISK_GB': '0' } }, false, 0],
  ])('calculates the disk size of a server with %s', (_, flavor, bootsFromVolume, diskGb) => {
    expect(sizeOfFlavor(Flavor.parse(flavor), bootsFromVolume)).toEqual({ vcpus: 1, ramMb: 2048, diskGb });
  });
});

describe('obstacles to live migration', () => {
  it.each([
    [{}, undefined],
    [{ 'hw:cpu_policy': 'dedicated', 'resources:VCPU': '2' }, undefined],
    [{ 'pci_passthrough:alias': 'gpu:1' }, 'PCI device of class gpu'],
    [{ 'pci_passthrough:alias': 'gpu:2, nic:1' }, 'PCI device of class gpu, nic'],
    [{ 'resources:VGPU': '1' }, 'virtual GPU'],
    [{ 'resources1:VGPU': '1' }, 'virtual GPU'],
    [{ 'resources_GPU:PGPU': '1' }, 'physical GPU'],
    [{ 'resources:VGPU': '0' }, undefined],
    [{ 'accel:device_profile': 'fpga-dp' }, 'accelerator of profile fpga-dp'],
    [{ 'hw:tpm_version': '2.0' }, 'vTPM'],
    [{ 'hw:tpm_version': '2.0', 'hw:tpm_secret_security': 'user' }, 'vTPM'],
    [{ 'hw:tpm_version': '2.0', 'hw:tpm_secret_security': 'host' }, undefined],
    [{ 'hw:mem_encryption': 'True' }, 'SEV memory encryption'],
    [{ 'hw:mem_encryption': 'false' }, undefined],
    [{ 'resources:VGPU': '1', 'hw:tpm_version': '1.2' }, 'virtual GPU and vTPM'],
  ])(
    'given the flavor extra specs %j, reports this obstacle to live migration: %s',
    (extra_specs, reason) => {
      expect(obstaclesOf(Flavor.parse({ ...small, extra_specs }))?.pinned).toBe(reason);
    },
  );

  it.each([
    [{ hw_tpm_version: '2.0' }, {}, { pinned: 'vTPM', coldMigration: 'possible' }],
    [{ hw_mem_encryption: 'yes' }, {}, { pinned: 'SEV memory encryption', coldMigration: 'possible' }],
    [{}, { hasShares: true }, { pinned: 'Manila share', coldMigration: 'refused' }],
    [{}, { deviceClasses: ['CUSTOM_A10'] }, { pinned: 'device of class CUSTOM_A10' }],
  ])(
    'classifies a server with the image properties %j and the extra specs %j as %j',
    (image, attachments, obstacles) => {
      expect(obstaclesOf(Flavor.parse(small), image, attachments)).toEqual(obstacles);
    },
  );
});

describe('a server with eight CPUs', () => {
  const dedicated = { 'hw:cpu_policy': 'dedicated' };
  const mixed = { 'hw:cpu_policy': 'mixed' };
  const isolate = { 'hw:emulator_threads_policy': 'isolate' };
  const realTime = { ...mixed, 'hw:cpu_realtime': 'yes', 'hw:cpu_realtime_mask': '^0' };

  it.each([
    [{ 'hw:cpu_policy': 'shared' }, {}, 8, undefined],
    [{ 'resources:VCPU': 'many' }, {}, 8, undefined],
    [dedicated, {}, 0, 8],
    [{}, { hw_cpu_policy: 'dedicated' }, 0, 8],
    [dedicated, { hw_cpu_policy: 'shared' }, 0, 8],
    [{ ...dedicated, ...isolate }, {}, 0, 9],
    [{ 'resources:PCPU': '9', ...isolate }, {}, 0, 9],
    [{ ...mixed, 'hw:cpu_dedicated_mask': '2-5, ^3, 7' }, {}, 4, 4],
    [{ ...mixed, 'hw:cpu_dedicated_mask': '^0-1' }, {}, 2, 6],
    [realTime, {}, 1, 7],
    [realTime, { hw_cpu_realtime_mask: '^0-2' }, 3, 5],
  ])(
    'counts a server with the extra specs %j and the image properties %j as %s VCPU and %s PCPU',
    (extra_specs, image, vcpus, pcpus) => {
      const size = sizeOfFlavor(Flavor.parse({ ...small, vcpus: 8, extra_specs }), false, image);

      expect(size).toEqual({ vcpus, pcpus, ramMb: 2048, diskGb: 10 });
    },
  );
});

it.each([
  [{ 'resources:VCPU': '2', 'resources:CUSTOM_NONE': '0', 'hw:cpu_policy': 'shared' }, undefined],
  [{ 'resources1:VGPU': '1', 'trait1:CUSTOM_A100': 'required' }, undefined],
  [
    { 'resources:CUSTOM_LICENCE': '2', 'trait:CUSTOM_SSD': 'required', 'trait:CUSTOM_OLD': 'forbidden' },
    { resources: { CUSTOM_LICENCE: 2 }, traits: ['!CUSTOM_OLD', 'CUSTOM_SSD'] },
  ],
])(
  'reads the traits and extra resources that a flavor with %j requests from Placement',
  (extra_specs, request) => {
    expect(extraRequestOf(Flavor.parse({ ...small, extra_specs }))).toEqual(request);
  },
);

it.each<[Record<string, string>, string[][]]>([
  [{ 'aggregate_instance_extra_specs:hosttype': 'gpu' }, [['hosttype=gpu']]],
  [{ ssd: 'true', 'hw:cpu_policy': 'dedicated' }, [['ssd=true']]],
  [{ 'aggregate_instance_extra_specs:hosttype': '<or> a <or> b' }, [['hosttype=a', 'hosttype=b']]],
  [{ 'aggregate_instance_extra_specs:hw:gen': 's== 3' }, [['hw:gen=3']]],
])('reads the host type in the extra specs %j', (specs, needs) => {
  expect(hostNeedsOf(Flavor.parse({ vcpus: 1, ram: 512, disk: 1, extra_specs: specs }))).toEqual(needs);
});
