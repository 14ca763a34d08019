/** What Ubuntu and Rocky hosts meet in their first year with the settings of `init`, and whether a dry run foresees it. */
import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { asTyped } from '../../../src/common/text/shell-quote.ts';
import { pendingPackagesProbe } from '../../../src/modules/edpm/packages.ts';
import { askRightToInstall } from '../../../src/modules/hypervisors/updates/install/steps/ask-rights.ts';
import { askPackagesOf, lookAt } from '../../support/package-contract.ts';
import { type Built, DnfRoot } from '../../support/package-roots.ts';
import { STARTER_OPTIONS as INIT } from '../../support/starter-options.ts';
import { openPackageHost, provideRoot, rockyKernel, ubuntuKernel } from './support/package-host.ts';

type PackageHost = Awaited<ReturnType<typeof openPackageHost>>;

/** Does a dry run and then a night, and returns the result on which they agree. */
async function night(host: PackageHost, options = INIT, boot?: string): Promise<string> {
  const predicted = await host.predict(undefined, options);
  expect(await host.patch(undefined, options, boot)).toBe(predicted);
  return predicted;
}

const listAbis = async ({ asRoot }: PackageHost): Promise<number[]> =>
  (await asRoot('ls -v /boot/vmlinuz-*')).split('\n').map((file) => Number(file.split('-')[2]));

/** /boot as in OSISM's node image, with kernels as large as Ubuntu's. */
const limitBoot = (megabytes: number) => `mount -o remount,size=${megabytes}m /boot; echo 98MiB >/kernel/size
  fallocate -l 98MiB /boot/initrd.img-*`;

const ROCKY = { old: '5.14.0-611.5.1.el9_7', next: '5.14.0-611.9.1.el9_7' };

const canRun = process.getuid?.() === 0 && DnfRoot.isInstalled;

it.skipIf(!canRun)('takes 26 kernels in a row into a /boot of 1 GB', { timeout: 30 * 60_000 }, async () => {
  const host = await openPackageHost('/', 'ubuntu 24.04', ubuntuKernel(31));
  await host.asRoot(`${limitBoot(950)}; apt-mark auto 'linux-image-6*'`);

  for (let abi = 32; abi < 32 + 26; abi += 1) {
    host.mirror.publish(...ubuntuKernel(abi));
    expect([abi, await host.patch(undefined, INIT)]).toEqual([abi, 'rebooted']);
  }

  expect(await listAbis(host)).toEqual([55, 56, 57]);
});

it.skipIf(!canRun || !existsSync('/usr/sbin/dkms'))(
  'tells a driver that DKMS rebuilds from one that it does not',
  async () => {
    // The headers are empty, and the driver is compiled without them. Its installation and depmod are real.
    const withHeaders = (abi: number): Built[] => {
      const release = `6.8.0-${abi}-generic`;
      const [image, metapackage] = ubuntuKernel(abi);
      const postinst = `mkdir -p /lib/modules/${release}/build/include; dkms autoinstall -k ${release}`;
      const headers = {
        name: `linux-headers-${release}`,
        version: image!.version,
        depends: image!.name,
        postinst,
      };
      return [
        image!,
        metapackage!,
        headers,
        { name: 'linux-headers-generic', version: image!.version, depends: headers.name },
      ];
    };
    const host = await openPackageHost('/', 'ubuntu 24.04', withHeaders(31));
    const settings = '/usr/src/vendor-1.0/dkms.conf';
    await host.asRoot(`rm -rf /etc/kernel; mkdir /usr/src/vendor-1.0; cd /usr/src/vendor-1.0
    echo 'const char info[] __attribute__((section(".modinfo"))) = "version=1.0";' >vendor.c
    printf '%s\\n' PACKAGE_NAME=vendor PACKAGE_VERSION=1.0 BUILT_MODULE_NAME=vendor-nic DEST_MODULE_LOCATION=/updates \\
      'MAKE="gcc -c vendor.c -o vendor-nic.ko"' CLEAN=true STRIP=no AUTOINSTALL=yes >${settings}
    dkms install vendor/1.0 -k $(uname -r); echo 'vendor_nic 20480 1 - Live 0x0 (OE)' >/kernel/proc/modules`);

    host.mirror.publish(...withHeaders(32));
    expect(await night(host)).toBe('rebooted');
    expect(await host.asRoot('dkms status -k 6.8.0-32-generic')).toMatch(/installed$/);

    host.mirror.publish(...ubuntuKernel(33));
    expect(await night(host)).toMatch(/DKMS could not build the driver vendor_nic .* headers/);

    host.mirror.publish(...withHeaders(34));
    await host.asRoot(`sed -i /AUTOINSTALL/d ${settings}`);
    expect(await night(host)).toMatch(/nothing would build the driver vendor_nic/);

    await host.asRoot('rm -r /var/lib/dkms/vendor');
    expect(await night(host)).toMatch(/nothing would build the driver vendor_nic/);
  },
);

const USE_SUDO_RS = 'ln -sf sudo-rs /usr/bin/sudo; visudo-rs -cf /etc/sudoers.d/nightshift';
const newerRoot = () => provideRoot('package-host', 'make-package-root');

it.skipIf(!canRun)('patches an Ubuntu host that has sudo-rs', async () => {
  const host = await openPackageHost(newerRoot(), 'ubuntu 26.04', ubuntuKernel(31));
  await host.asRoot(USE_SUDO_RS);
  host.mirror.publish(...ubuntuKernel(35));

  expect(await askRightToInstall(host.user, new AbortController().signal)).toMatchObject({ isAllowed: true });
  expect(await night(host)).toBe('rebooted');
});

it.skipIf(!canRun).each([
  ['the sudo rule of the manual', ':'],
  ['the rules of 0.7.0', "sed -i 's|/proc/version |/proc/|; s|}/|} |g' /etc/sudoers.d/nightshift"],
  ['sudo-rs', USE_SUDO_RS],
])("reads a guest's QEMU from its deleted program, with %s", async (_, setUp) => {
  const [running, installed] = ['1:7.2+dfsg-7+deb12u18+b3', '1:7.2+dfsg-7+deb12u19'];
  const host = await openPackageHost(newerRoot(), 'ubuntu 24.04', ubuntuKernel(31));
  await host.asRoot(setUp);
  // Podman is a stand-in, and both programs only sleep. The guest's has the text of Debian's.
  await host.asRoot(`umount /proc/stat; cd /usr/local/bin
    echo 'ExecStart=/usr/bin/podman start -a nova_libvirt' >/etc/systemd/system/kolla-nova_libvirt-container.service
    printf '%s\\n' '#!/bin/sh' 'case $3 in cat) echo ID=debian;; dpkg-query) printf "qemu-system-x86 ${installed} 1;";; esac' >/usr/bin/podman
    chmod 755 /usr/bin/podman; cp /bin/sleep libvirtd; cp /bin/sleep qemu-system-x86_64
    printf '\\0QEMU emulator version 7.2.22 (Debian ${running})\\nCopyright\\0' >>qemu-system-x86_64
    for name in qemu-system-x86_64 libvirtd; do
      setsid ./$name 600 >/dev/null 2>&1 &
      until pgrep -f ^./$name; do :; done; rm $name; /bin/sleep 0.02
    done`);

  const answer = await askPackagesOf(host.user, { names: [], checks: [], refresh: false });

  expect(answer).toMatchObject({ packages: { libvirtContainer: { qemu: { running, installed } } } });
});

describe.skipIf(!canRun).each([
  { programs: "this machine's programs", root: () => '/' },
  { programs: 'apt 3 and dnf 5', root: newerRoot },
])('with $programs', ({ root }) => {
  const FAMILIES = [
    {
      system: 'ubuntu 24.04',
      kernels: [ubuntuKernel(31), ubuntuKernel(35)],
      fixedIn: '6.8.0-35.35',
      lists: '/var/lib/apt/lists /var/lib/apt/periodic',
      setUp: `mkdir /var/lib/apt/periodic
        echo 'APT::Update::Post-Invoke-Success { "touch /var/lib/apt/periodic/update-success-stamp"; };' >/etc/apt/apt.conf.d/stamp`,
    },
    {
      system: 'rocky 9.7',
      kernels: [[rockyKernel(ROCKY.old)], [rockyKernel(ROCKY.next)]],
      fixedIn: ROCKY.next,
      lists: '/var/cache/*dnf*/*/repodata $(find /var/cache/*dnf* -name attrs)',
      setUp: ':',
    },
  ] as const;

  it.each(FAMILIES)('sees a kernel that the lists of $system lack, and leaves them alone', async (family) => {
    const { system, kernels, fixedIn, lists, setUp } = family;
    const host = await openPackageHost(root(), system, kernels[0]);
    host.mirror.publish(...kernels[1]);
    const describeLists = () => host.asRoot(`find ${lists} -printf '%p %C@\\n'`);
    await host.asRoot(`${setUp}; mv /etc/sudoers.d/nightshift /run/rules`);
    const before = await describeLists();

    // Without the sudo rule, the mirror is not blamed.
    expect(await lookAt(host.user, host.requiring({ kernel: fixedIn }), 'private')).toMatchObject({
      finding: 'old-lists',
      packages: { repositories: { notRefreshed: expect.stringMatching(/^the SSH user may not run/) } },
    });

    await host.asRoot('mv /run/rules /etc/sudoers.d/nightshift');
    expect(await host.predict(undefined, INIT)).toBe('rebooted');
    expect(await describeLists()).toBe(before);
    expect(await host.patch(undefined, INIT)).toBe('rebooted');
  });

  async function openHostWithOwnCache() {
    const host = await openPackageHost(root(), 'rocky 9.7', [rockyKernel(ROCKY.old)]);
    await host.asRoot(`printf '%s=/var/cache/site-dnf\\n' cachedir system_cachedir >>/etc/dnf/dnf.conf
      touch -d -1hour /etc/dnf/dnf.conf /etc/yum.repos.d/*; dnf makecache; touch -d -1min /var/cache/site-dnf/*/repodata/*`);
    host.mirror.publish(rockyKernel(ROCKY.next));
    return host;
  }

  it('refreshes the lists of a Rocky host that keeps them in a folder of its own', async () => {
    const host = await openHostWithOwnCache();

    expect(await lookAt(host.user, host.requiring({ kernel: ROCKY.next }), true)).toMatchObject({
      state: 'needs-update',
    });
  });

  it('finds the pending update of an EDPM node that keeps its lists in a folder of its own', async () => {
    const host = await openHostWithOwnCache();

    expect(await host.asRoot(`${asTyped(pendingPackagesProbe([]))} || true`)).toContain(ROCKY.next);
  });

  it('checks a Rocky host without a cache, and foresees that its update lacks a dependency', async () => {
    const host = await openPackageHost(root(), 'rocky 9.7', [rockyKernel(ROCKY.old)]);
    host.mirror.publish({ ...rockyKernel(ROCKY.next), depends: 'linux-firmware' });
    await host.asRoot('rm -r /var/cache/*dnf*/*');

    expect(await night(host)).toMatch(
      /^before the drain: its updates cannot be installed.*nothing provides linux-firmware/,
    );
  });

  it("foresees that nothing builds NVIDIA's driver from its installer for a new kernel of Rocky", async () => {
    const host = await openPackageHost(root(), 'rocky 9.7', [rockyKernel(ROCKY.old)]);
    host.mirror.publish(rockyKernel(ROCKY.next));
    await host.asRoot(`rm -rf /etc/kernel
      printf '%s 20480 1 - Live 0x0 %s\\n' nvidia '(POE)' nvidia_vgpu_vfio '(OE)' ice '(OE)' livepatch_1 '(OEK)' >/kernel/proc/modules
      cd /lib/modules/$(uname -r); echo kernel/drivers/net/ice.ko >modules.order
      printf '%s.ko:\\n' kernel/drivers/video/nvidia kernel/drivers/video/nvidia-vgpu-vfio updates/ice >>modules.dep`);

    expect(await night(host)).toMatch(
      /^before the drain: nothing would build the drivers nvidia and nvidia_vgpu_vfio for/,
    );
    expect(await host.asRoot('cat /kernel/default')).toContain(ROCKY.old);

    await host.asRoot(
      'mkdir -p /etc/kernel/install.d; echo build-nvidia >/etc/kernel/install.d/99-site.install',
    );
    expect(await host.predict(undefined, INIT)).toBe('rebooted');
  });

  it('takes a Rocky host across two minor releases, each at once', async () => {
    const release = (minor: number, build: number): Built[] => [
      rockyKernel(`5.14.0-${build}.1.1.el9_${minor}`),
      {
        name: 'rocky-release',
        version: `9.${minor}-1.el9`,
        postinst: `sed -i s/=9../=9.${minor}/ /etc/os-release`,
      },
    ];
    const host = await openPackageHost(root(), 'rocky 9.6', release(6, 570));

    for (const [minor, build] of [
      [7, 611],
      [8, 687],
    ] as const) {
      host.mirror.publish(...release(minor, build));
      expect(await host.planBesideGuests(INIT)).toBe('nothing');
      expect(await night(host)).toBe('rebooted');
    }

    expect(await host.asRoot('uname -r; grep VERSION_ID /etc/os-release')).toBe(
      '5.14.0-687.1.1.el9_8.x86_64\nVERSION_ID=9.8',
    );
    expect(await host.predict(undefined, INIT)).toBe('no need');
  });

  it('installs QEMU beside the last servers only as long as it does not pull in Ceph', async () => {
    const packages = (version: string, depends = ''): Built[] => [
      { name: 'qemu-system-x86', source: 'qemu', version, depends },
      { name: 'ceph-osd', version },
    ];
    const host = await openPackageHost(root(), 'ubuntu 24.04', [...ubuntuKernel(31), ...packages('1')]);

    host.mirror.publish(...packages('2'));
    expect(await host.planBesideGuests(INIT)).toBe('qemu-system-x86');

    host.mirror.publish(...packages('3', 'ceph-osd (>= 3)'));
    expect(await host.planBesideGuests(INIT)).toBe('nothing');
  });

  it('foresees a full /boot, and then removes only old kernels that nothing needs', async () => {
    const host = await openPackageHost(root(), 'ubuntu 24.04', ubuntuKernel(31));
    const images = [32, 33, 34, 35].flatMap((abi) => ubuntuKernel(abi)[0]!);
    const unneeded = [
      { name: 'libold1', version: '1' },
      { name: 'vendor-tool', version: '1', depends: images[0]!.name },
    ];
    host.mirror.publish(...images, ...unneeded, ...ubuntuKernel(36));
    const names = [...images, ...unneeded].map(({ name }) => name).join(' ');
    // 31 was installed by hand, a package that is no kernel depends on 32, and 33 is held.
    await host.asRoot(`${limitBoot(650)}; apt-get update; apt-get install -y ${names}; apt-get install -y linux-generic
      apt-mark auto ${names}; apt-mark hold ${images[1]!.name}; echo 6.8.0-36-generic >/kernel/default; boot
      echo 'APT::Get::AutomaticRemove "true";' >/etc/apt/apt.conf.d/tidy`);
    host.mirror.publish(...ubuntuKernel(37));

    expect(await night(host, { ...INIT, removeOldKernels: false })).toMatch(
      /^before the drain: \/boot has \d+ MiB free, .* or set the option removeOldKernels$/,
    );
    expect(await night(host)).toBe('rebooted');

    expect(await listAbis(host)).toEqual([31, 32, 33, 35, 36, 37]);
    expect(await host.asRoot("dpkg-query -W -f '${db:Status-Abbrev}' libold1 vendor-tool")).toBe('ii ii');
  });
});
