/** Required fixes on hosts as sites have them, with two generations of apt and dnf. */
import { describe, expect, it } from 'vitest';
import { whyNoUpdates } from '../../../src/modules/hypervisors/updates/patched/update-rules.ts';
import { lookAt } from '../../support/package-contract.ts';
import { type Built, DnfRoot } from '../../support/package-roots.ts';
import { openPackageHost, provideRoot, rockyKernel, ubuntuKernel } from './support/package-host.ts';

const NEEDED = { install: 'needed' } as const;
const QEMU = { old: '1:8.2.2+ds-0ubuntu1', fixed: '1:8.2.2+ds-0ubuntu1.10' };
const KERNEL = {
  earlier: '5.14.0-611.36.1.el9_7',
  old: '5.14.0-687.12.1.el9_8',
  fixed: '5.14.0-687.24.1.el9_8',
};
const SLOW = {
  name: 'slow',
  version: '1-1',
  postinst: 'touch /run/busy; while [ -e /run/busy ]; do sleep 0.2; done',
};
const installSlowly = (program: string) =>
  `setsid ${program} install -y slow >/dev/null 2>&1 & until [ -e /run/busy ]; do sleep 0.2; done`;
const qemu = (version: string, names = ['qemu-system-x86', 'qemu-system-common', 'qemu-utils']): Built[] =>
  names.map((name) => ({ name, version, source: 'qemu' }));

describe.skipIf(process.getuid?.() !== 0 || !DnfRoot.isInstalled).each([
  { programs: "this machine's programs", root: () => '/' },
  { programs: 'apt 3 and dnf 5', root: () => provideRoot('package-host', 'make-package-root') },
])('with $programs', ({ root }) => {
  describe('an Ubuntu host', () => {
    const open = (installed: readonly Built[] = [], system = 'ubuntu 24.04') =>
      openPackageHost(root(), system, [...ubuntuKernel(31), ...installed]);

    it('is judged by the source of a metapackage that it lacks, although apt is busy after the boot', async () => {
      const host = await open(qemu(QEMU.old));
      host.mirror.publish(...qemu(QEMU.fixed), ...qemu(QEMU.fixed, ['qemu-system']), SLOW);
      const fix = host.requiring({ 'qemu-system': QEMU.fixed });
      expect(await lookAt(host.user, fix, true)).toMatchObject({ state: 'needs-update', running: QEMU.old });

      const busyBoot = `boot; ${installSlowly('apt-get')}; setsid sh -c 'sleep 5; rm /run/busy' >/dev/null 2>&1 &`;
      expect(await host.patch(fix, NEEDED, busyBoot)).toBe('rebooted');

      expect(await lookAt(host.user, fix)).toMatchObject({ state: 'fixed' });
    });

    it('is not protected by the absence of the microcode for its processor', async () => {
      const host = await open();
      const version = '3.20260210.0ubuntu0.24.04.1';
      host.mirror.publish({ name: 'intel-microcode', version });
      const stateWith = async (vendor: string) => {
        await host.asRoot(`printf 'vendor_id\\t: ${vendor}\\n' >/kernel/proc/cpuinfo`);
        return (await lookAt(host.user, host.requiring({ 'intel-microcode': version }), true)).state;
      };

      expect([await stateWith('GenuineIntel'), await stateWith('AuthenticAMD')]).toEqual([
        'needs-update',
        'not-affected',
      ]);
    });

    it('needs a fixed version of its own for the Cloud Archive', async () => {
      const nova = (version: string) => ({ name: 'nova-compute', source: 'nova', version });
      const [jammy, cloud] = ['3:25.2.1-0ubuntu2.6', '3:29.0.1-0ubuntu1.4~cloud0'];
      const host = await open([nova('3:29.0.1-0ubuntu1.3~cloud0')], 'ubuntu 22.04');
      host.mirror.publish(nova(cloud));
      expect(await lookAt(host.user, host.requiring({ nova: jammy }), true)).toMatchObject({
        state: 'unknown',
      });

      const fix = host.requiring({ nova: [jammy, cloud] });
      expect(await host.patch(fix, NEEDED)).toBe('rebooted');
      expect(await lookAt(host.user, fix)).toMatchObject({ state: 'fixed', running: cloud });
    });

    it("gets a fix for sudo under Kolla, and is not drained for the host's QEMU tools", async () => {
      const version = '1.9.15p5-3ubuntu5.24.04.1';
      const host = await open([
        { name: 'sudo', version: '1.9.15p5-3ubuntu5' },
        ...qemu(QEMU.old, ['qemu-utils']),
      ]);
      await host.asRoot('mkdir -p /etc/kolla/nova-libvirt');
      const fix = host.requiring({ sudo: version });
      host.mirror.publish(...qemu(QEMU.fixed, ['qemu-utils']));
      expect(await host.patch(fix, NEEDED)).toBe('no need');

      host.mirror.publish({ name: 'sudo', version });
      expect(await host.patch(fix, NEEDED)).toBe('rebooted');
      expect(await lookAt(host.user, fix)).toMatchObject({ state: 'fixed', place: 'host' });
    });

    it('is fixed by a kernel that was signed again, and is not rebooted out of it or during an installation', async () => {
      const host = await open();
      host.mirror.publish(...ubuntuKernel(35, '+1'), SLOW);
      const fix = host.requiring({ kernel: '6.8.0-35.35+1' });
      expect(await host.patch(fix, NEEDED)).toBe('rebooted');
      expect(await lookAt(host.user, fix)).toMatchObject({
        state: 'fixed',
        status: { kind: 'none' },
      });

      await host.asRoot('echo 6.8.0-31-generic >/kernel/default');
      expect(await host.patch(fix, {})).toMatch(/^before the drain: .*would undo the fix/);

      await host.asRoot(
        `cp /kernel/release /kernel/default; touch /run/reboot-required; ${installSlowly('apt-get')}`,
      );
      expect(await host.patch(fix, {})).toMatch(/^before the drain: the package manager is running/);
    });
  });

  describe('a Rocky host', () => {
    async function open(setUp = ':') {
      const host = await openPackageHost(root(), 'rocky 9.8', [rockyKernel(KERNEL.old)]);
      host.mirror.publish(rockyKernel(KERNEL.fixed));
      (host.mirror as DnfRoot).advise({ name: 'kernel-core', version: KERNEL.fixed });
      await host.asRoot(setUp);
      return { ...host, fix: host.requiring({ kernel: `0:${KERNEL.fixed}` }) };
    }
    const signMetadata = `export GNUPGHOME=$PWD/keys; mkdir -m 700 keys; cd srv/repository
      gpg --batch --passphrase '' --quick-generate-key mirror rsa2048; gpg --armor --export >key
      gpg --armor --detach-sign repodata/repomd.xml; gpgconf --kill all`;

    it.each([
      [
        'a strict umask',
        'echo "Defaults umask=0027" >/etc/sudoers.d/umask; rm -r /var/cache/*dnf*/*',
        undefined,
      ],
      [
        'signed metadata',
        "printf 'repo_gpgcheck=1\\ngpgkey=file:///srv/repository/key\\n' >>/etc/yum.repos.d/base.repo; dnf -y makecache --refresh",
        undefined,
      ],
      [
        'a dead optional repository',
        "printf '[a-vendor]\\nname=Vendor\\nbaseurl=file:///gone\\nskip_if_unavailable=1\\n' >/etc/yum.repos.d/a.repo",
        'updates-unknown',
      ],
    ])('is patched with %s', async (_, setUp, obstacle) => {
      const host = await open();
      host.mirror.shell(signMetadata);
      await host.asRoot(setUp);

      expect(await host.predict(host.fix, NEEDED)).toBe('rebooted');
      expect(await host.patch(host.fix, NEEDED)).toBe('rebooted');

      const { state, status } = await lookAt(host.user, host.fix);
      expect([state, whyNoUpdates(status, NEEDED)?.code]).toEqual(['fixed', obstacle]);
    });

    it.each([
      ['exclude', 'echo "exclude=kernel*" >>/etc/dnf/dnf.conf'],
      ['a version lock', 'dnf versionlock add kernel-core'],
    ])('has an obstacle if %s hides its new kernel', async (_, setUp) => {
      const host = await open(setUp);

      const look = await lookAt(host.user, host.fix, true);

      expect(look).toMatchObject({
        finding: 'held-back',
        signs: [],
        status: { security: 1, held: ['kernel'] },
      });
      expect(whyNoUpdates(look.status, NEEDED)?.code).toBe('kernel-held');
    });

    it('is patched although repositories that it has ruled out are ahead, and names a driver that is held back', async () => {
      const microcode = (version: string) => ({ name: 'microcode_ctl', version });
      const driver = (release: number) => ({
        name: 'kmod-mlnx-ofa_kernel',
        version: `25.10-${release}.rhel9u8`,
      });
      const installed = [rockyKernel(KERNEL.old), microcode('4:20250812-1.el9'), driver(1)];
      const host = await openPackageHost(root(), 'rocky 9.8', installed);
      const mirror = host.mirror as DnfRoot;
      mirror.publishIn('repository/security', microcode('4:20251111-1.el9_7.security'));
      mirror.publishIn('repository/vendor', driver(3));
      const section = (name: string, setting: string) =>
        `[${name}]\nbaseurl=file:///srv/repository/${name}\ngpgcheck=0\n${setting}\n`;
      await host.asRoot(`echo priority=-2 >>/etc/yum.repos.d/base.repo
        echo '${section('security', 'priority=-2\nincludepkgs=openssh*')}${section('vendor', 'priority=-1')}' >/etc/yum.repos.d/more.repo`);
      const fix = host.requiring({ kernel: KERNEL.old });
      expect(await lookAt(host.user, fix, true)).toMatchObject({ status: { kind: 'none' } });

      mirror.shell('rm -r srv/repository/security srv/repository/vendor');
      mirror.publish(driver(2));
      await host.asRoot('rm /etc/yum.repos.d/more.repo; echo "exclude=kmod-*" >>/etc/yum.repos.d/base.repo');

      const { status } = await lookAt(host.user, fix, true);
      expect(whyNoUpdates(status, NEEDED)).toEqual({
        code: 'kernel-held',
        facts: { drivers: [driver(2).name] },
      });
    });

    it.each([
      ['the boot loader keeps its default', 'touch /kernel/keeps-default', /boot loader still starts/],
      ['a script of the kernel fails', 'touch /kernel/failing-hook', /missing its initramfs|dnf.*exit/],
      [
        'a driver exists only for the old kernel',
        `echo 'mlx_compat 20480 1 - Live 0x0 (OE)' >/kernel/proc/modules; echo extra/mlx_compat.ko: >>/lib/modules/$(uname -r)/modules.dep; touch /usr/sbin/weak-modules`,
        /lacks drivers.*mlx_compat/,
      ],
    ])('is not rebooted if %s', async (_, setUp, why) => {
      const host = await open(setUp);

      expect(await host.patch(host.fix, NEEDED)).toMatch(why);
    });

    it('shows a running transaction to an ordinary user', async () => {
      const host = await open();
      host.mirror.publish(SLOW);
      await host.asRoot(installSlowly('dnf --refresh'));

      expect((await lookAt(host.user, host.fix)).packages.isInstalling).toBe(true);
    });

    it('moves to the next minor release as a whole or not at all, and gets its drivers with a kernel', async () => {
      const release = (minor: number, kernel: string, emulator: string): Built[] => [
        rockyKernel(kernel),
        { name: 'qemu-kvm-core', source: 'qemu-kvm', version: emulator },
        { name: 'kmod-mlnx-ofa_kernel', version: `25.10-1.rhel9u${minor}` },
        { name: 'rocky-release', version: `9.${minor}-1.el9` },
      ];
      const host = await openPackageHost(
        root(),
        'rocky 9.7',
        release(7, KERNEL.earlier, '17:9.1.0-29.el9_7'),
      );
      host.mirror.publish(...release(8, KERNEL.old, '17:10.1.0-17.el9_8'), {
        name: 'qemu-img',
        source: 'qemu-kvm',
        version: '17:10.1.0-17.el9_8',
      });
      const fix = host.requiring(
        { kernel: KERNEL.old, 'qemu-img': 'qemu-img-10.1.0-17.el9_8.x86_64.rpm' },
        'rocky 9',
      );
      const look = await lookAt(host.user, fix, true);
      expect(look).toMatchObject({ signs: [], selected: [] });
      expect(look.verdicts['CVE-1']?.findings.map(({ kind }) => kind)).toEqual([
        'new-release',
        'new-release',
      ]);
      expect(whyNoUpdates(look.status, NEEDED)).toEqual({ code: 'new-release', facts: { release: '9.8' } });

      expect(await host.patch(fix, { install: 'all' }, 'sed -i s/9.7/9.8/ /etc/os-release; boot')).toBe(
        'rebooted',
      );

      host.mirror.publish(rockyKernel(KERNEL.fixed), {
        name: 'kmod-mlnx-ofa_kernel',
        version: '25.10-2.rhel9u8',
      });
      expect(
        await lookAt(host.user, host.requiring({ kernel: KERNEL.earlier }, 'rocky 9'), true),
      ).toMatchObject({
        finding: 'unlisted-series',
        selected: [{ name: 'kernel-core' }, { name: 'kmod-mlnx-ofa_kernel' }],
      });
    });
  });
});
