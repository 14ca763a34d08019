/** A host with a date gets an older kernel from the real apt and the real dnf, also after its repository has dropped it. */

import { existsSync, readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Clients } from '../../../src/context.ts';
import type { CheckScope } from '../../../src/modules/hypervisors/names/check-scope.ts';
import { judgeKernelFiles } from '../../../src/modules/hypervisors/updates/firm-dates/kernels-to-keep.ts';
import { giveWay } from '../../../src/modules/hypervisors/updates/firm-dates/steps/give-way.ts';
import {
  assertInstalled,
  installCommand,
} from '../../../src/modules/hypervisors/updates/install/steps/install-updates.ts';
import {
  dropKernelsCommand,
  keepKernelCommand,
} from '../../../src/modules/hypervisors/updates/package-managers/dnf-kept-kernels.ts';
import { type JudgedHost } from '../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import { withoutKernelPullers } from '../../../src/modules/hypervisors/updates/patched/steps/check-packages.ts';
import { planUpdates } from '../../../src/modules/hypervisors/updates/reboot-need/plan-updates.ts';
import { askPackagesOf } from '../../support/package-contract.ts';
import { AptRoot, type Built, DnfRoot } from '../../support/package-roots.ts';

type Root = AptRoot | DnfRoot;

const RULES = { install: 'all' } as const;
/** Nothing is stored about these hosts. */
const NO_ROWS = { get: async () => undefined, all: async () => new Map() };
const SCOPE = { table: () => NO_ROWS, signal: new AbortController().signal } as unknown as CheckScope;

async function check(root: Root, names: readonly string[] = []) {
  const answer = await askPackagesOf(root, { names, checks: [], refresh: true });
  if (answer.kind === 'unknown') throw new Error(answer.why);
  const releases = answer.packages.kernels.map(({ release }) => release);
  const host = { ...answer.packages, nextKernel: releases.toSorted().at(-1)! };
  return { kind: 'known', host, plan: planUpdates(host, RULES) } as const;
}

/** The installation for a date on which the versions that match `untried` are still in their first ring. */
async function planForDate(root: Root, untried: RegExp) {
  const judge = (version: string) => ({ standing: untried.test(version) ? 'untried' : 'goes' }) as const;
  const clients: Partial<Clients> = { host: () => root };
  const given = await giveWay(clients as Clients, SCOPE, {
    name: 'hv01',
    settings: { ...RULES, nextKernel: '' },
    checked: await check(root),
    date: { at: Date.now(), firstOfKind: Date.now(), isLastNight: false, judge },
  });
  return given && { manager: given.checked.host.manager, updates: given.checked.plan.selected };
}

async function installForDate(root: Root, untried: RegExp): Promise<void> {
  const planned = (await planForDate(root, untried))!;
  expect(await root.run(installCommand(planned).argv)).toMatchObject({ exit: 0 });
  const names = planned.updates.map(({ name }) => name);
  assertInstalled('hv01', planned, (await check(root, names)).host);
}

/** Installs what a campaign would, while a kernel is rejected, or while the option `kernels` allows only another. */
async function installWithout(
  root: Root,
  { rejected, kernels }: { rejected?: string; kernels?: string[] },
): Promise<void> {
  const bad = rejected === undefined ? [] : [rejected];
  const host = { ...(await check(root)).host, history: { rejected: bad, bad } as JudgedHost['history'] };
  const rules = { ...RULES, kernels };
  const checked = { kind: 'known', host, plan: planUpdates(host, rules) } as const;
  const { plan } = await withoutKernelPullers({ host: root, signal: SCOPE.signal }, checked, rules);
  const planned = { manager: host.manager, updates: plan.selected };
  expect(await root.run(installCommand(planned).argv)).toMatchObject({ exit: 0 });
  assertInstalled(
    'hv01',
    planned,
    (
      await check(
        root,
        plan.selected.map(({ name }) => name),
      )
    ).host,
  );
}

describe.skipIf(!existsSync('/usr/bin/apt-get'))('the real apt', () => {
  const kernel = (abi: number): Built[] => [
    { name: 'kernel', version: `6.1.${abi}-1`, source: `6.1.0-${abi}-amd64` },
    { name: `linux-headers-6.1.0-${abi}-common`, version: `6.1.${abi}-1` },
    {
      name: `linux-headers-6.1.0-${abi}-amd64`,
      version: `6.1.${abi}-1`,
      depends: `linux-headers-6.1.0-${abi}-common`,
    },
    { name: 'linux-headers-amd64', version: `6.1.${abi}-1`, depends: `linux-headers-6.1.0-${abi}-amd64` },
  ];
  const plain = (name: string, version: string, depends?: string): Built => ({ name, version, depends });
  const listInstalled = (root: Root) => root.shell("dpkg-query -W -f '${Package}=${Version} '");

  /** The host runs kernel 50. As in Debian, the archive has every image, but only the newest metapackages. */
  function open(...newer: Built[]): AptRoot {
    const root = new AptRoot();
    root.publish(...kernel(50), plain('qemu-system-x86', '1'), plain('htop', '1'));
    root.refresh();
    root.install('kernel', 'linux-headers-amd64', 'qemu-system-x86', 'htop');
    root.boot('6.1.0-50-amd64');
    root.publish(...kernel(51));
    root.shell('rm srv/repository/linux-*s-amd64_* srv/repository/linux-image-amd64_*');
    root.publish(...kernel(52), ...newer);
    return root;
  }

  it('installs the older image with its headers, leaves out an untried QEMU, and still offers both later', async () => {
    using root = open(plain('qemu-system-x86', '2', 'libnew'), plain('libnew', '1'), plain('htop', '2'));

    await installForDate(root, /-52-|qemu/);

    const installed = listInstalled(root);
    expect(installed).toMatch(
      /htop=2 .*linux-headers-6.1.0-51-amd64=.*linux-image-6.1.0-51-amd64=.*qemu-system-x86=1 /,
    );
    expect(installed).not.toMatch(/52|libnew/);
    expect(root.shell('apt-mark showauto')).toContain('linux-image-6.1.0-51-amd64');
    root.boot('6.1.0-51-amd64');
    expect((await check(root)).plan).toMatchObject({
      kernel: '6.1.0-52-amd64',
      status: { kind: 'pending', roles: ['kernel', 'qemu'] },
    });
  });

  it.each([
    ['the archive has dropped its image', 'rm srv/repository/linux-image-6.1.0-51-*'],
    ['the archive has dropped its headers', 'rm srv/repository/linux-headers-6.1.0-51-amd64*'],
    [
      'a pin forbids it',
      "printf 'Package: linux-image-6.1.0-51-*\\nPin: version *\\nPin-Priority: -1\\n' >etc/apt/preferences.d/no",
    ],
  ])('does not plan the older kernel if %s', async (_, script) => {
    using root = open();
    root.shell(script);
    root.publish();

    expect(await planForDate(root, /-52-/)).toBeUndefined();
  });

  it('leaves out an update that would pull the newest kernel in, and keeps the date', async () => {
    using root = open(plain('htop', '2', 'linux-image-6.1.0-52-amd64'));

    await installForDate(root, /-52-/);

    expect(listInstalled(root)).toMatch(/htop=1 .*linux-image-6.1.0-51-amd64=/);
    expect(listInstalled(root)).not.toContain('52');
  });

  it('does not plan the older kernel if a needed update would pull the newest one in', async () => {
    using root = open(plain('qemu-system-x86', '2', 'linux-image-6.1.0-52-amd64'));

    expect(await planForDate(root, /-52-/)).toBeUndefined();
  });
});

describe.skipIf(!existsSync('/usr/bin/apt-get'))("the real apt, with Ubuntu's kernels", () => {
  /** Since 7.0, there is no package of extra modules. */
  function kernel(abi: string, flavour: string, hasMetapackages: boolean): Built[] {
    const [version, release] = [`${abi}.1`, `${abi}-${flavour}`];
    const one = (name: string, ...depends: string[]): Built => ({
      name,
      version,
      depends: depends.join(', '),
    });
    const extra = abi.startsWith('7.') ? [] : [`linux-modules-extra-${release}`];
    const metapackages = [
      one(`linux-image-${flavour}`, `linux-image-${release}`, ...extra),
      one(`linux-${flavour}`, `linux-image-${flavour} (= ${version})`),
    ];
    return [
      one(`linux-image-${release}`, `linux-modules-${release}`),
      one(`linux-modules-${release}`),
      ...extra.map((name) => one(name)),
      ...(hasMetapackages ? metapackages : []),
    ];
  }

  /** The host runs the first kernel. A new QEMU is on offer too. */
  function open(flavour: string, running: string, ...newer: string[]): AptRoot {
    const root = new AptRoot();
    root.put('/etc/os-release', 'ID=ubuntu\nVERSION_ID="24.04"\n');
    root.publish(
      ...kernel(running, flavour, true),
      { name: 'qemu-system-x86', version: '1' },
      { name: 'vgpu', version: '1' },
    );
    root.refresh();
    root.install(`linux-${flavour}`, 'qemu-system-x86', 'vgpu');
    root.boot(`${running}-${flavour}`);
    root.put('/proc/version_signature', `Ubuntu ${running}.1-${flavour} 6.8.12\n`);
    root.publish(...newer.flatMap((abi) => kernel(abi, flavour, abi === newer.at(-1))), {
      name: 'qemu-system-x86',
      version: '2',
    });
    return root;
  }

  it.each(['lowlatency', 'nvidia', 'ibm'])(
    'keeps a rejected kernel of the flavour %s out, and what depends on it',
    async (flavour) => {
      using root = open(flavour, '6.8.0-90', '6.8.0-94');
      root.publish(
        { name: 'vgpu', version: '2', depends: `libvgpu, linux-image-6.8.0-94-${flavour}` },
        { name: 'libvgpu', version: '1' },
      );

      await installWithout(root, { rejected: `6.8.0-94-${flavour}` });

      const installed = root.shell("dpkg-query -W -f '${Package}=${Version} '");
      expect(installed).toMatch(/qemu-system-x86=2 vgpu=1 /);
      expect(installed).not.toMatch(/-94|libvgpu/);
    },
  );

  it('does not give way to another series, which would lack its extra modules', async () => {
    using root = open('generic', '6.17.0-30', '6.17.0-35', '7.0.0-28');

    expect((await planForDate(root, /7\.0\.0/))?.updates.filter(({ kernel }) => kernel) ?? []).toEqual([]);
  });
});

describe.skipIf(!DnfRoot.isInstalled)('the real dnf', () => {
  const version = (build: number): string => `5.14.0-687.${build}.1.el9_8`;
  const kernel = (build: number): Built[] => [
    { name: 'kernel', version: version(build) },
    { name: 'kernel-modules', version: version(build), depends: `kernel-core = ${version(build)}` },
  ];
  const listKernels = (root: Root) =>
    root.shell("rpm -qa --qf '%{NAME}-%{RELEASE}\\n' 'kernel*' | sort").match(/\S+(?=\.1\.el)/g);
  const keptIn = (root: Root): string => root.path(`/var/tmp/nightshift-kernels-${process.getuid!()}`);

  /** The host runs build 1, and build 2 is on offer. */
  function open({ isSigned = true } = {}): DnfRoot {
    const root = new DnfRoot();
    root.shell('mkdir -p var/tmp');
    if (isSigned) root.signPackages();
    root.publish(...kernel(1));
    root.refresh();
    root.install('kernel', 'kernel-modules');
    root.boot(`${version(1)}.x86_64`);
    root.publish(...kernel(2));
    return root;
  }

  async function keep(root: Root) {
    const { host, plan } = await check(root);
    const { version: wanted, packages } = judgeKernelFiles(host, plan).missing!;
    return root.run(keepKernelCommand(wanted, packages));
  }

  /** As Rocky Linux does. */
  function replaceWithBuild3(root: DnfRoot): void {
    root.shell('rm srv/repository/x86_64/*');
    root.publish(...kernel(3));
  }

  const WITH_BUILD_2 = ['kernel-core-687.1', 'kernel-core-687.2', 'kernel-modules-687.2'];

  it('installs the older kernel by name while it is on offer', async () => {
    using root = open();
    root.publish(...kernel(3));

    await installForDate(root, /687\.3/);

    expect(listKernels(root)).toEqual(WITH_BUILD_2);
  });

  /** As on Red Hat 9, DKMS needs the headers of the newest kernel, and those need the kernel. */
  function openWithDkms(...builds: number[]): DnfRoot {
    const root = open({ isSigned: false });
    const matched = (build: number): Built => ({
      name: 'kernel-devel-matched',
      version: version(build),
      depends: `kernel-core = ${version(build)}`,
    });
    root.publish(
      matched(1),
      { name: 'dkms', version: '3-1', depends: 'kernel-devel-matched' },
      { name: 'vgpu', version: '1-1' },
      { name: 'htop', version: '1-1' },
    );
    root.refresh();
    root.install('dkms', 'vgpu', 'htop');
    root.publish(matched(2), ...builds.flatMap((build) => [...kernel(build), matched(build)]), {
      name: 'htop',
      version: '2-1',
    });
    root.publish({ name: 'vgpu', version: '2-1', depends: `kernel-core = ${version(builds.at(-1) ?? 2)}` });
    return root;
  }

  it.each([{ rejected: `${version(2)}.x86_64` }, { kernels: [`${version(1)}.x86_64`] }])(
    'keeps a kernel out that DKMS or another package would pull in (%j)',
    async (bar) => {
      using root = openWithDkms();

      await installWithout(root, bar);

      expect(listKernels(root)).toEqual([
        'kernel-core-687.1',
        'kernel-devel-matched-687.1',
        'kernel-modules-687.1',
      ]);
      expect(root.shell("rpm -q --qf '%{NAME}-%{VERSION} ' htop vgpu")).toBe('htop-2 vgpu-1 ');
    },
  );

  it('installs the older kernel on a host with DKMS', async () => {
    using root = openWithDkms(3);

    await installForDate(root, /687\.3/);

    expect(listKernels(root)).toEqual([
      'kernel-core-687.1',
      'kernel-core-687.2',
      'kernel-devel-matched-687.2',
      'kernel-modules-687.2',
    ]);
  });

  it.each([
    [1_984_408, 0],
    [200_000, 1],
  ])('with %i KiB free in /var/tmp, keeping a kernel ends with the exit code %i', async (freeKb, exit) => {
    using root = open();
    root.put(
      '/bin/df',
      `#!/bin/sh\necho 'Filesystem 1024-blocks Used Available'; echo '/dev/vg/tmp 2031616 47208 ${freeKb} 3% /var/tmp'\n`,
      0o755,
    );

    expect(await keep(root)).toMatchObject({ exit });
  });

  it('installs it from the kept files once the repository has dropped it, and removes those afterwards', async () => {
    using root = open();
    expect(await keep(root)).toMatchObject({ exit: 0 });
    replaceWithBuild3(root);

    await installForDate(root, /687\.3/);

    expect(listKernels(root)).toEqual(WITH_BUILD_2);
    const { host, plan } = await check(root);
    expect(plan.kernel).toBe(`${version(3)}.x86_64`);
    await root.run(dropKernelsCommand(judgeKernelFiles(host, plan).obsolete));
    expect(readdirSync(keptIn(root))).toEqual([]);
  });

  it('does not plan a dropped kernel that the host has not kept', async () => {
    using root = open();
    replaceWithBuild3(root);

    expect(await planForDate(root, /687\.3/)).toBeUndefined();
  });

  it('keeps no files without a signature, although their repository needs none', async () => {
    using root = open({ isSigned: false });

    expect(await keep(root)).toMatchObject({ exit: 1, stderr: expect.stringContaining('GPG check FAILED') });
    expect(readdirSync(keptIn(root))).toEqual([]);
  });

  it('refuses kept files that have lost their signature since', async () => {
    using root = open();
    await keep(root);
    replaceWithBuild3(root);
    root.shell(`rpmsign --delsign ${keptIn(root)}/*/*.rpm`);

    const { exit } = await root.run(installCommand((await planForDate(root, /687\.3/))!).argv);

    expect([exit, listKernels(root)]).toEqual([1, ['kernel-core-687.1', 'kernel-modules-687.1']]);
  });

  it('ignores a folder of that name that belongs to somebody else', async () => {
    using root = open();
    await keep(root);
    root.shell(`chown nobody ${keptIn(root)}`);
    replaceWithBuild3(root);

    expect(await planForDate(root, /687\.3/)).toBeUndefined();
    expect(await keep(root)).toMatchObject({ exit: 1, stdout: expect.stringContaining('somebody else') });
  });
});
