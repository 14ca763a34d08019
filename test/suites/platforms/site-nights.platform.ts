/**
 * A dry run and then a night of the real jobs, with the options of `init`. The cloud is simulated, but its hypervisor hv01
 * has the real sshd, sudo, `ip`, and apt or dnf.
 */
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/core/engine/job.ts';
import type { Host } from '../../../src/core/hosts/host.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { type Built, DnfRoot } from '../../support/package-roots.ts';
import { REBOOT_JOBS } from '../../support/reboot-jobs.ts';
import { openRehearsal, type Rehearsal } from '../../support/rehearsal.ts';
import { STARTER_OPTIONS } from '../../support/starter-options.ts';
import { openPackageHost, rockyKernel, ubuntuKernel } from './support/package-host.ts';

type PackageHost = Awaited<ReturnType<typeof openPackageHost>>;

/** As Kayobe sets it up. Not every kernel has VLANs, so the tunnel network is a macvlan device. */
const NETWORK = `mount -t sysfs none /sys
  ip link add breno1 mtu 9000 type bridge
  ip link add p-breno1-phy mtu 9000 master breno1 type veth peer name p-breno1-ovs mtu 9000
  ip link add breno1.30 link breno1 type macvlan
  for link in lo breno1 p-breno1-phy p-breno1-ovs breno1.30; do ip link set $link up; done
  ip address add 192.0.2.9/24 dev breno1.30
  ip route add default via 192.0.2.1
  echo 'ro intel_iommu=on kvm_intel.nested=0' >/kernel/proc/cmdline
  printf '%064d-%x.service loaded failed failed\\n' 7 $$ >/kernel/failed-units`;

/** What a host gains while it is in service: keepalived's address, a container and a guest's device. */
const IN_SERVICE = `ip address add 192.0.2.254/32 dev breno1.30
  ip link add docker0 up type bridge; ip link add veth1a2b3c4 up master docker0 type veth peer name eth0
  ip address add 203.0.113.17/28 dev docker0; ip tuntap add tap3f2a mode tap; ip link set tap3f2a up`;

/**
 * systemd and libvirt are stand-ins. Each boot makes a new network namespace, in which one of Podman's health checks has
 * failed. sshd executes itself for each connection, and so brings the session into that namespace.
 */
const MACHINE = `PATH=$PATH:/usr/sbin; cd /usr/bin; rm -f systemctl virsh; touch /run/network
  cat >/kernel/start <<'END'
unshare --net=/run/network sh -e <<'BOOT'
${NETWORK}
[ ! -e /kernel/fault ] || . /kernel/fault
BOOT
END
  cat >systemctl <<'END'
#!/bin/sh
case $1 in
  reboot) sh /kernel/start && /usr/local/bin/boot;;
  list-units) cat /kernel/failed-units;;
  is-system-running) echo degraded;;
esac
END
  echo '#!/bin/sh' >virsh
  mv /usr/sbin/sshd /usr/sbin/sshd-itself
  printf '#!/bin/sh\\nexec nsenter --net=/run/network /usr/sbin/sshd-itself "$@"\\n' >/usr/sbin/sshd
  chmod 755 systemctl virsh /usr/sbin/sshd; sh /kernel/start`;

const ROCKY = { old: rockyKernel('5.14.0-611.5.1.el9_7'), next: rockyKernel('5.14.0-611.9.1.el9_7') };
const UBUNTU_HOST = { system: 'ubuntu 24.04', installed: ubuntuKernel(31), published: ubuntuKernel(35) };
const ROCKY_HOST = { system: 'rocky 9.7', installed: [ROCKY.old], published: [ROCKY.next] };
const NEW_RELEASE = {
  ...ROCKY_HOST,
  installed: [ROCKY.old, { name: 'rocky-release', version: '9.7-1.el9' }],
  published: [rockyKernel('5.14.0-687.24.1.el9_8'), { name: 'rocky-release', version: '9.8-1.el9' }],
};
const FULL_BOOT = {
  ...UBUNTU_HOST,
  async prepare({ mirror, asRoot }: PackageHost) {
    mirror.publish(...[32, 33].flatMap((abi) => ubuntuKernel(abi)));
    await asRoot(`mount -o remount,size=350m /boot; echo 98MiB >/kernel/size; fallocate -l 98MiB /boot/initrd.img-*
      apt-get update; apt-get install -y linux-image-6.8.0-32-generic; apt-get install -y linux-generic
      apt-mark auto 'linux-image-6*'; boot`);
  },
};

interface Site {
  readonly system: string;
  readonly installed: readonly Built[];
  /** The mirror gets these after the host has last refreshed its lists. */
  readonly published: readonly Built[];
  readonly prepare?: (host: PackageHost) => Promise<unknown>;
  readonly options?: Readonly<Record<string, Json>>;
}

const afterRunning = (script: string) => (host: PackageHost) => host.asRoot(script);
const inNextBoot = (fault: string) => afterRunning(`echo '${fault}' >/kernel/fault`);

/** Plays both runs. Each is returned as its report, and `hv01` is what has become of that hypervisor. */
async function playDryRunAndNight({ system, installed, published, prepare, options: given }: Site) {
  const host = await openPackageHost('/', system, installed);
  await host.asRoot(MACHINE);
  await host.asRoot(`PATH=$PATH:/usr/sbin; ${IN_SERVICE}`);
  await prepare?.(host);
  if (published.length > 0) host.mirror.publish(...published);

  const realHost: Host = {
    run(argv, options) {
      const command = host.user.run(argv, options);
      rehearsal.engine.clock.standStill?.(command);
      return command;
    },
  };
  // Both hypervisors answer the command in `nextKernel`.
  const nextKernel = 'cat /kernel/default 2>/dev/null || uname -r';
  const options = { ...STARTER_OPTIONS, nextKernel, backWithinMinutes: 2, pollMs: 30_000, ...given };
  const fleet = fleetFile({ hypervisors: { hv01: {}, hv02: {} }, servers: { web: { hypervisor: 'hv01' } } });
  const rehearsal: Rehearsal = await openRehearsal(
    REBOOT_JOBS,
    { fleet, at: Date.now() },
    {
      patchWithin: '14d',
      optionsOf: (job) => (job === 'reboot-hypervisors' ? options : {}),
      host: (name) => (name === 'hv01' ? realHost : rehearsal.simulator.inProcess.host(name)),
    },
  );
  onTestFinished(() => rehearsal.close());
  const { world } = rehearsal.simulator;
  const patched = world.named('hv02');
  patched.kernels = [patched.boot.kernel];
  const readState = () => host.asRoot('cat /kernel/proc/sys/kernel/random/boot_id; ls /boot');
  const before = await readState();

  const dryRun = await rehearsal.play('reboot-hypervisors', options, false);
  expect(await readState()).toBe(before);
  const night = await rehearsal.play('reboot-hypervisors', options);

  const hv01 = {
    wasDrained: world.log.some(({ what }) => what === 'cordoned'),
    wasChanged: (await readState()) !== before,
    isDisabled: world.named('hv01').disabled,
  };
  return { dryRun: JSON.stringify(dryRun.report), night: JSON.stringify(night.report), hv01 };
}

describe.skipIf(process.getuid?.() !== 0 || !DnfRoot.isInstalled)('a dry run and its night', () => {
  const PLANNED = '1 would be rebooted in this run';

  it.each<[string, Site, RegExp?]>([
    ['Ubuntu with old package lists', UBUNTU_HOST],
    ['Rocky without a cache', { ...ROCKY_HOST, prepare: afterRunning('rm -r /var/cache/*dnf*/*') }],
    ['a full /boot', FULL_BOOT],
    ['a new minor release', NEW_RELEASE],
    [
      'kernel arguments that were set by hand',
      { ...UBUNTU_HOST, prepare: inNextBoot('echo ro >/kernel/proc/cmdline') },
      /without the earlier kernel arguments intel_iommu=on kvm_intel.nested=0/,
    ],
  ])('agree on patching a host with %s', async (_, site, remark = /1 was rebooted/) => {
    const { dryRun, night, hv01 } = await playDryRunAndNight(site);

    expect(dryRun).toContain(PLANNED);
    expect(night).toMatch(remark);
    expect(hv01).toEqual({ wasDrained: true, wasChanged: true, isDisabled: false });
  });

  it.each<[string, Site, RegExp]>([
    [
      "NVIDIA's driver from its installer",
      {
        ...ROCKY_HOST,
        prepare: afterRunning(`rm -rf /etc/kernel; cd /lib/modules/$(uname -r)
          printf '%s 20480 1 - Live 0x0 %s\\n' nvidia '(POE)' nvidia_vgpu_vfio '(OE)' >/kernel/proc/modules
          printf 'kernel/drivers/video/%s.ko:\\n' nvidia nvidia-vgpu-vfio >>modules.dep`),
      },
      /othing would build the drivers nvidia and nvidia_vgpu_vfio/,
    ],
    [
      'a full /boot from which nothing may be removed',
      { ...FULL_BOOT, options: { removeOldKernels: false } },
      /\/boot has \d+ MiB free.*removeOldKernels/,
    ],
    ['a new minor release and `needed`', { ...NEW_RELEASE, options: { install: 'needed' } }, /9\.8.*install/],
    [
      'newer packages only in repositories that it has ruled out',
      {
        system: 'rocky 9.7',
        installed: [ROCKY.old, microcode('4:20250812-1.el9'), ofed(1)],
        published: [],
        async prepare({ mirror, asRoot }) {
          (mirror as DnfRoot).publishIn('repository/security', microcode('4:20251111-1.el9_7.security'));
          (mirror as DnfRoot).publishIn('repository/vendor', ofed(2));
          await asRoot(`cd /etc/yum.repos.d; echo priority=-2 >>base.repo
            printf '[%s]\\nbaseurl=file:///srv/repository/%s\\ngpgcheck=0\\n%b\\n' \\
              security security 'priority=-2\\nincludepkgs=openssh*' vendor vendor priority=-1 >more.repo`);
        },
      },
      /No hypervisor need(s|ed) a reboot/,
    ],
  ])('agree on leaving alone a host with %s', async (_, site, why) => {
    const { dryRun, night, hv01 } = await playDryRunAndNight(site);

    expect(dryRun).not.toContain(PLANNED);
    expect([dryRun, night]).toEqual([expect.stringMatching(why), expect.stringMatching(why)]);
    expect(hv01).toEqual({ wasDrained: false, wasChanged: false, isDisabled: false });
  });

  it.each([
    ['ip link set breno1.30 mtu 8999', /MTU of breno1.30 is 8999 instead of 9000/],
    ['ip address flush dev breno1.30', /address 192.0.2.9\/24 of breno1.30 is missing/],
    ['ip link del p-breno1-phy', /link p-breno1-phy of breno1 is down or missing/],
  ])('differ if only the reboot shows `%s`, and the host stays disabled', async (fault, why) => {
    const { dryRun, night, hv01 } = await playDryRunAndNight({ ...UBUNTU_HOST, prepare: inNextBoot(fault) });

    expect(dryRun).toContain(PLANNED);
    expect(night).toMatch(why);
    expect(hv01).toEqual({ wasDrained: true, wasChanged: true, isDisabled: true });
  });
});

function microcode(version: string): Built {
  return { name: 'microcode_ctl', version };
}

function ofed(release: number): Built {
  return { name: 'kmod-mlnx-ofa_kernel', version: `25.10-${release}.rhel9u7` };
}
