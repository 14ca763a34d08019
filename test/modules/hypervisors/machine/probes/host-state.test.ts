/** The host state probe, in a real shell, and the comparison that finds what is missing after a reboot. */
import { execFile } from 'node:child_process';
import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { compareDevices } from '../../../../../src/modules/hypervisors/machine/probes/host-devices.ts';
import {
  checkState,
  type HostState,
  parseState,
  STATE_PROBE,
} from '../../../../../src/modules/hypervisors/machine/probes/host-state.ts';
import {
  bootTimeoutOf,
  longestBootTimeout,
} from '../../../../../src/modules/hypervisors/options/boot-timeout.ts';

/** A Debian 12 on a Dell with a Mellanox card of two virtual functions, an AHCI controller and a GPU. */
const DEBIAN = `model=PowerEdge R7525
units_exit=0
unit:smartmontools.service
system=degraded
ntp=yes
leap=Leap status     : Normal
libvirt_daemons=1
kvm=yes
cpus=128
memory=527988292
/sys/kernel/mm/hugepages/hugepages-1048576kB/nr_hugepages:400
/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages:0
/sys/bus/pci/devices/0000:00:1f.2/uevent:DRIVER=ahci
/sys/bus/pci/devices/0000:00:1f.2/uevent:PCI_CLASS=10601
/sys/bus/pci/devices/0000:00:1f.2/uevent:PCI_ID=8086:A182
/sys/bus/pci/devices/0000:00:1f.2/uevent:PCI_SUBSYS_ID=1028:0715
/sys/bus/pci/devices/0000:00:1f.2/uevent:PCI_SLOT_NAME=0000:00:1f.2
/sys/bus/pci/devices/0000:00:1f.2/uevent:MODALIAS=pci:v00008086d0000A182sv00001028sd00000715bc01sc06i01
/sys/bus/pci/devices/0000:3b:00.0/uevent:DRIVER=mlx5_core
/sys/bus/pci/devices/0000:3b:00.0/uevent:PCI_ID=15B3:1017
/sys/bus/pci/devices/0000:3b:00.2/uevent:DRIVER=mlx5_core
/sys/bus/pci/devices/0000:3b:00.2/uevent:PCI_ID=15B3:1018
/sys/bus/pci/devices/0000:3b:00.3/uevent:PCI_ID=15B3:1018
/sys/bus/pci/devices/0000:81:00.0/uevent:PCI_ID=10DE:20B5
/sys/bus/pci/devices/0000:3b:00.0/sriov_numvfs:2
/sys/bus/pci/devices/0000:81:00.0/sriov_numvfs:0
/sys/bus/pci/devices/0000:3b:00.2/physfn
/sys/bus/pci/devices/0000:3b:00.3/physfn
/sys/class/mdev_bus/0000:81:00.0/mdev_supported_types/nvidia-474
/sys/class/mdev_bus/0000:81:00.0/mdev_supported_types/nvidia-475
/sys/bus/mdev/devices/4b20d080-1b54-4048-85b3-a6a62d165c01
/sys/bus/mdev/devices/c62b4b3e-2c5a-4d4a-a2a4-5a7b7d5a3b11
/etc/mdevctl.d/0000:81:00.0/4b20d080-1b54-4048-85b3-a6a62d165c01
devices_exit=0
device:GPU 0: NVIDIA A100 80GB PCIe (UUID: GPU-5b4c)
device:  MIG 1g.10gb     Device  0: (UUID: MIG-77aa)
state=told
`;
/** An AlmaLinux 8 without the chrony client and without failed units. */
const ALMA = `model=ThinkSystem SR650
units_exit=0
system=running
ntp=no
/sys/bus/pci/devices/0000:00:02.0/uevent:DRIVER=virtio-pci
/sys/bus/pci/devices/0000:00:02.0/uevent:PCI_ID=1AF4:1041
state=told
`;
/** A container: no systemd, no clock of its own, no firmware. */
const CONTAINER = `model=
units_exit=1
system=offline
state=told
`;

function parse(stdout: string, exit = 0): HostState {
  const state = parseState({ exit, stdout, stderr: '' });
  if ('unknown' in state) throw new Error(state.unknown);
  return state;
}

describe('parseState', () => {
  it("records a host's devices, including the number of virtual functions and only those mediated devices that are persistent", () => {
    expect(parse(DEBIAN)).toEqual({
      connections: { links: {}, mtus: {}, addresses: [], defaultRoutes: [], cards: {}, mounts: {} },
      kernelArguments: [],
      restartingUnits: [],
      model: 'PowerEdge R7525',
      capacity: {
        libvirtRuns: true,
        kvm: true,
        cpus: 128,
        memoryKib: 527_988_292,
        hugePages: { '1048576kB': 400 },
      },
      failedUnits: ['smartmontools.service'],
      starting: false,
      synchronised: true,
      devices: {
        pci: {
          '0000:00:1f.2': '8086:a182 ahci',
          '0000:3b:00.0': '15b3:1017 mlx5_core',
          '0000:81:00.0': '10de:20b5',
        },
        virtualFunctions: { '0000:3b:00.0': 2, '0000:81:00.0': 0 },
        mdevTypes: ['0000:81:00.0 nvidia-474', '0000:81:00.0 nvidia-475'],
        mdevs: ['4b20d080-1b54-4048-85b3-a6a62d165c01'],
        listed: [
          'GPU 0: NVIDIA A100 80GB PCIe (UUID: GPU-5b4c)',
          'MIG 1g.10gb     Device  0: (UUID: MIG-77aa)',
        ],
      },
    });
  });

  it('distinguishes an unsynchronised clock from an unknown one', () => {
    expect(parse(ALMA)).toMatchObject({ synchronised: false, failedUnits: [] });
    expect(parse(CONTAINER)).toMatchObject({ synchronised: null, failedUnits: null, model: null });
  });

  it.each([
    { leap: 'Leap status     : Not synchronised', synchronised: false },
    { leap: 'Leap status     : Normal', synchronised: true },
    { leap: 'Leap status     : Insert second', synchronised: true },
    { leap: '', synchronised: null },
  ])('uses the chrony status "$leap" if systemd does not report on the clock', ({ leap, synchronised }) => {
    expect(parse(`leap=${leap}\nstate=told\n`)).toMatchObject({ synchronised });
  });

  it.each([
    {
      what: 'was cut off',
      stdout: 'model=x\n',
      why: 'the state of the host cannot be read (exit 0): no route',
    },
    {
      what: 'shows that the custom command failed',
      stdout: 'devices_exit=9\nstate=told\n',
      why: 'the command in the option "devices" failed (exit 9): no route',
    },
  ])('treats the host state as unknown if the output $what', ({ stdout, why }) => {
    expect(parseState({ exit: 0, stdout, stderr: 'no route\n' })).toEqual({ unknown: why });
  });
});

describe('checkState', () => {
  const before = parse(DEBIAN);
  const failing = (stdout: string) =>
    checkState(before, parse(stdout)).flatMap(({ ok, name, saw }) => (ok ? [] : [`${name}: ${saw}`]));

  it('a host that has not changed passes every post-reboot check', () => {
    expect(checkState(before, before).map(({ name, saw }) => `${name}: ${saw}`)).toEqual([
      'KVM: available',
      'CPUs: 128 online',
      'memory: 503.5 GiB',
      'huge pages: 400 of 1048576kB',
      'PCI devices: 3 as before',
      'virtual functions: 2 as before',
      'mdev types: 2 as before',
      'mediated devices: 1 as before',
      'listed devices: 2 as before',
      'failed units: 1, all harmless or already failed before',
      'clock: synchronised',
    ]);
    expect(checkState(before, before).every(({ ok }) => ok)).toBe(true);
  });

  it('skips the checks for hardware that a container does not have', () => {
    expect(checkState(parse(CONTAINER), parse(CONTAINER))).toEqual([]);
  });

  it.each([
    {
      what: 'lost CPUs',
      by: ['cpus=128', 'cpus=64'],
      fails: ['CPUs: the host has 64 CPUs online instead of 128'],
    },
    {
      what: 'lost one of 32 memory modules',
      by: ['memory=527988292', 'memory=511473220'],
      fails: ['memory: the host has 487.8 GiB of memory instead of 503.5 GiB'],
    },
    {
      what: 'could not reserve all huge pages',
      by: ['nr_hugepages:400', 'nr_hugepages:398'],
      fails: ['huge pages: the host has 398 huge pages of 1048576kB instead of 400'],
    },
    {
      what: 'has a device that lost its driver',
      by: [/^.*DRIVER=ahci\n/m, ''],
      fails: ['PCI devices: PCI device 0000:00:1f.2 (8086:a182 ahci) has changed to 8086:a182'],
    },
    {
      what: 'lost a device',
      by: [/^.*0000:81:00\.0\/uevent.*\n/m, ''],
      fails: ['PCI devices: PCI device 0000:81:00.0 (10de:20b5) is missing'],
    },
    {
      what: 'has another driver bound',
      by: ['DRIVER=ahci', 'DRIVER=vfio-pci'],
      fails: ['PCI devices: PCI device 0000:00:1f.2 (8086:a182 ahci) has changed to 8086:a182 vfio-pci'],
    },
    {
      what: 'has lost its virtual functions',
      by: ['sriov_numvfs:2', 'sriov_numvfs:0'],
      fails: ['virtual functions: 0000:3b:00.0 has no virtual functions instead of 2'],
    },
    {
      what: 'offers one mediated device type fewer',
      by: [/^.*nvidia-475\n/m, ''],
      fails: ['mdev types: 0000:81:00.0 nvidia-475 is missing'],
    },
    {
      what: 'did not start a persistent mediated device',
      by: ['/sys/bus/mdev/devices/4b20', '/sys/bus/mdev/devices/ffff'],
      fails: ['mediated devices: 4b20d080-1b54-4048-85b3-a6a62d165c01 is missing'],
    },
    {
      what: 'lost its MIG layout',
      by: [/^device:  MIG.*\n/m, ''],
      fails: ['listed devices: MIG 1g.10gb     Device  0: (UUID: MIG-77aa) is missing'],
    },
    {
      what: 'has a failed systemd unit',
      by: ['unit:smart', 'unit:openvswitch-switch.service\nunit:smart'],
      fails: ['failed units: the unit openvswitch-switch.service has failed'],
    },
    {
      what: 'is still starting systemd units',
      by: ['system=degraded', 'system=starting'],
      fails: ['failed units: systemd is still starting units'],
    },
    {
      what: 'has a systemd that no longer responds',
      by: ['units_exit=0', 'units_exit=1'],
      fails: ['failed units: the failed systemd units cannot be listed'],
    },
    {
      what: 'has lost clock synchronisation',
      by: [/ntp=yes\nleap=.*\n/, 'ntp=no\n'],
      fails: ['clock: the clock is no longer synchronised'],
    },
  ] as const)('fails the post-reboot checks of a host that $what', ({ by: [pattern, text], fails }) => {
    expect(failing(DEBIAN.replace(pattern, text))).toEqual(fails);
  });

  it.each([
    {
      what: 'a driver for a device that had none',
      by: [/^(.*81:00\.0\/uevent:)PCI_ID.*\n/m, '$&$1DRIVER=i6300ESB timer\n'],
    },
    { what: 'a crash kernel of 4 GiB', by: ['memory=527988292', 'memory=523793988'] },
    { what: 'more CPUs', by: ['cpus=128', 'cpus=256'] },
    { what: 'more huge pages', by: ['nr_hugepages:0', 'nr_hugepages:64'] },
    { what: 'more virtual functions', by: ['sriov_numvfs:2', 'sriov_numvfs:4'] },
    { what: 'a failed motd-news.service', by: ['unit:smart', 'unit:motd-news.service\nunit:smart'] },
  ] as const)(
    'passes the post-reboot checks of a host that comes back with $what',
    ({ by: [pattern, text] }) => {
      const after = DEBIAN.replace(pattern, text);

      expect(after).not.toBe(DEBIAN);
      expect(failing(after)).toEqual([]);
    },
  );

  it.each([
    { what: 'had already failed under another name', container: 'a', fails: false },
    { what: 'fails for another container', container: 'b', fails: true },
  ])("judges Podman's health check that $what", ({ container, fails }) => {
    const withUnit = (unit: string) => parse(`units_exit=0\nunit:${unit}.service\nstate=told\n`);

    const checks = checkState(
      withUnit(`${'a'.repeat(64)}-5f1c0e3b9d27a841`),
      withUnit(`${container.repeat(64)}-7be04d19c3a6f52`),
    );

    expect(checks).toMatchObject([{ name: 'failed units', ok: !fails }]);
  });

  describe('kernel arguments', () => {
    const booted = (cmdline: string) => parse(`cmdline=${cmdline}\nstate=told\n`);
    const old = booted(
      'BOOT_IMAGE=/vmlinuz-1 root=/dev/vda1 ro crashkernel=1G-4G:192M intel_iommu=on kvm_intel.nested=0',
    );

    it.each([
      {
        now: 'BOOT_IMAGE=/vmlinuz-2 root=UUID=5f1c ro crashkernel=1G-2G:192M kvm_intel.nested=0 intel_iommu=on quiet',
      },
      { now: 'ro', lost: ['intel_iommu=on', 'kvm_intel.nested=0'] },
      { now: 'ro intel_iommu=off kvm_intel.nested=0', lost: ['intel_iommu=on'] },
      { now: 'ro', accepted: ['argument:kvm_intel.*'], lost: ['intel_iommu=on'] },
    ])('passes a host that boots with "$now", and reports the loss of $lost', ({ now, accepted, lost }) => {
      const checks = checkState(old, booted(now), accepted);

      expect(checks.map(({ ok, lostArguments }) => [ok, lostArguments])).toEqual([[true, lost]]);
    });

    it('records no argument that may hold a credential', () => {
      const cmdline =
        'iommu.passthrough=1 rd.iscsi.password=s3 netroot=iscsi:me:s3@192.0.2.1::::iqn dyndbg="a b"';

      expect(booted(cmdline).kernelArguments).toEqual(['iommu.passthrough=1', 'dyndbg="a b"']);
    });
  });

  it('lets only the accepted differences pass the post-reboot checks, and still reports them', () => {
    const after = parse(DEBIAN.replace('DRIVER=ahci', 'DRIVER=ahci2').replace('cpus=128', 'cpus=64'));

    const checks = checkState(before, after, ['driver:*']);

    expect(checks.filter(({ ok }) => !ok)).toMatchObject([{ name: 'CPUs', acceptable: ['cpus'] }]);
    expect(checks.find(({ name }) => name === 'PCI devices')?.saw).toMatch(/ahci2 \(accepted\)$/);
  });

  it('does not treat an accepted driver change as accepting the loss of the device', () => {
    const after = parse(DEBIAN.replaceAll(/^.*00:1f\.2.*\n/gm, ''));

    expect(checkState(before, after, ['driver:*']).filter(({ ok }) => !ok)).toMatchObject([
      { acceptable: ['pci:0000:00:1f.2'] },
    ]);
  });

  it('the post-reboot checks never accept the loss of KVM', () => {
    const checks = checkState(before, parse(DEBIAN.replace('kvm=yes\n', '')), ['*']);

    expect(checks.filter(({ ok }) => !ok)).toMatchObject([{ name: 'KVM' }]);
  });

  it('skips the capacity comparison if an earlier release recorded the host state', () => {
    const { capacity: _, ...earlier } = before;

    expect(checkState(earlier, before).map(({ name }) => name)).not.toContain('memory');
  });

  it('fails the post-reboot checks if the state of the host cannot be read', () => {
    expect(checkState(before, { unknown: 'timed out' })).toEqual([
      { name: 'state', ok: false, saw: 'timed out', acceptable: ['state'] },
    ]);
  });

  it('the post-reboot checks report any missing device, but ignore new devices', async () => {
    const address = fc
      .integer({ min: 0, max: 40 })
      .map((slot) => `0000:${slot.toString(16).padStart(2, '0')}:00.0`);
    const pci = fc.dictionary(address, fc.constantFrom('10de:20b5 nvidia', '15b3:1017'), { maxKeys: 12 });
    await fc.assert(
      fc.property(pci, pci, (had, has) => {
        const none = { virtualFunctions: {}, mdevTypes: [], mdevs: [] };
        const isWhole = compareDevices({ ...none, pci: had }, { ...none, pci: has }).every(
          ({ differences }) => differences.length === 0,
        );
        expect(isWhole).toBe(Object.keys(had).every((key) => had[key] === has[key]));
      }),
    );
  });
});

describe('the probe, in a real shell', () => {
  let root: string;
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'state-'));
  });
  beforeEach(() => command('ip', 'exit 1'));
  afterEach(() => rm(root, { recursive: true }));

  it('reads devices from /sys, and runs the diagnostic commands that are installed', async () => {
    const gpu = 'sys/bus/pci/devices/0000:81:00.0';
    await put('sys/class/dmi/id/product_name', 'PowerEdge R640\n');
    await put(`${gpu}/uevent`, 'DRIVER=nvidia\nPCI_ID=10DE:20B5\n');
    await put(`${gpu}/sriov_numvfs`, '4\n');
    await put('sys/bus/pci/devices/0000:81:00.1/uevent', 'PCI_ID=10DE:20B5\n');
    await put('sys/bus/pci/devices/0000:81:00.1/physfn/uevent', '');
    await put('sys/class/mdev_bus/0000:81:00.0/mdev_supported_types/nvidia-474/name', 'A100');
    await put('proc/412/comm', 'virtqemud\n');
    await put('proc/stat', 'cpu  9 0 4\ncpu0 5 0 2\ncpu1 4 0 2\nbtime 1\n');
    await put('proc/meminfo', 'MemTotal:       24681188 kB\nMemFree:        1 kB\n');
    await put('dev/kvm', '');
    await put('proc/cmdline', 'BOOT_IMAGE=/vmlinuz-6.8.0-51-generic ro intel_iommu=on\n');
    await put('sys/class/misc/kvm/dev', '10:232\n');
    await put('sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages', '64\n');
    await command(
      'systemctl',
      `test "$1" = list-units && echo 'a.service loaded failed failed A\n b' || echo degraded`,
    );
    await command('timedatectl', 'echo yes');
    await command('chronyc', `printf 'Stratum : 3\nLeap status     : Normal\n'`);

    expect(await probe('printf "GPU 0\n\n  MIG 1\n"')).toEqual({
      connections: { links: {}, mtus: {}, addresses: [], defaultRoutes: [], cards: {}, mounts: {} },
      kernelArguments: ['ro', 'intel_iommu=on'],
      restartingUnits: [],
      model: 'PowerEdge R640',
      capacity: { libvirtRuns: true, kvm: true, cpus: 2, memoryKib: 24_681_188, hugePages: { '2048kB': 64 } },
      failedUnits: ['a.service'],
      starting: false,
      synchronised: true,
      devices: {
        pci: { '0000:81:00.0': '10de:20b5 nvidia' },
        virtualFunctions: { '0000:81:00.0': 4 },
        mdevTypes: ['0000:81:00.0 nvidia-474'],
        mdevs: [],
        listed: ['GPU 0', 'MIG 1'],
      },
    });
  });

  it('reads the state of a host that has no devices and no diagnostic commands', async () => {
    await command('systemctl', 'exit 1');
    await command('timedatectl', 'exit 1');
    await command('chronyc', 'exit 1');

    expect(await probe('')).toEqual({
      connections: { links: {}, mtus: {}, addresses: [], defaultRoutes: [], cards: {}, mounts: {} },
      kernelArguments: [],
      restartingUnits: [],
      model: null,
      capacity: { libvirtRuns: false, kvm: false, cpus: 0, memoryKib: 0, hugePages: {} },
      failedUnits: null,
      starting: false,
      synchronised: null,
      devices: { pci: {}, virtualFunctions: {}, mdevTypes: [], mdevs: [] },
    });
  });

  it('reports that the custom devices command failed', async () => {
    expect(await probe('echo no GPU >&2; exit 9')).toEqual({
      unknown: 'the command in the option "devices" failed (exit 9): no GPU',
    });
  });

  async function put(file: string, content: string): Promise<void> {
    await mkdir(dirname(join(root, file)), { recursive: true });
    await writeFile(join(root, file), content);
  }

  async function command(name: string, body: string): Promise<void> {
    await put(`bin/${name}`, `#!/bin/sh\n${body}\n`);
    await chmod(join(root, 'bin', name), 0o755);
  }

  /** The real script with its fixed paths moved below `root`, and back again in its output. */
  async function probe(devices: string) {
    const script = STATE_PROBE.replaceAll(/(?<= )\/(?=(sys|etc|proc|dev(?=\/kvm))\/)/g, `${root}/`);
    const { stdout, stderr } = await promisify(execFile)('sh', ['-c', script, 'state', devices], {
      env: { PATH: `${join(root, 'bin')}:/usr/bin:/bin` },
    });
    return parseState({ exit: 0, stdout: stdout.replaceAll(root, ''), stderr });
  }
});

describe('the boot timeout of a machine', () => {
  const deadlines = { backWithinMinutes: 30, backWithin: { 'PowerEdge*': 20, 'DGX*': 60 } };

  it.each([
    { model: 'PowerEdge R640', minutes: 20 },
    { model: 'DGXA100 920-23687', minutes: 60 },
    { model: 'ThinkSystem SR650', minutes: 30 },
    { model: null, minutes: 30 },
  ])('uses a boot timeout of $minutes minutes for the model $model', ({ model, minutes }) => {
    expect(bootTimeoutOf(deadlines, model)).toBe(minutes);
  });

  it('uses the default boot timeout if no pattern matches the model', () => {
    const backWithin = { default: 45, 'PowerEdge*': 20 };

    expect(bootTimeoutOf({ backWithinMinutes: 30, backWithin }, 'default')).toBe(45);
    expect(longestBootTimeout({ backWithinMinutes: 90, backWithin })).toBe(45);
    expect(longestBootTimeout(deadlines)).toBe(60);
    expect(longestBootTimeout({ backWithinMinutes: 90 })).toBe(90);
  });
});
