/** A fix for QEMU where the real libvirt and QEMU run in a Podman container, as Kolla starts it. */
import { existsSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { askPackagesOf, lookAt } from '../../support/package-contract.ts';
import { openPackageHost, provideRoot, ubuntuKernel } from './support/package-host.ts';

const canRun = process.getuid?.() === 0 && ['/usr/bin/podman', '/usr/sbin/runc'].every(existsSync);
const FIXED = '1:7.2+dfsg-7+deb12u999';
const VIRSH = 'podman exec nova_libvirt virsh';

/** The processes of this host are real, so it has the real time of this machine's boot. */
const SET_UP = `umount /proc/stat; mkdir /run/libvirt /run/libvirt-state
  echo 'ExecStart=/usr/bin/podman start -a nova_libvirt' >/etc/systemd/system/kolla-nova_libvirt-container.service
  printf '[engine]\\nruntime="runc"\\ncgroup_manager="cgroupfs"\\nevents_logger="none"\\n' >/etc/containers/containers.conf
  printf '%s\\n' 'user="root"' 'group="root"' 'security_driver="none"' 'namespaces=[]' max_core=0 'stdio_handler="file"' >/run/qemu.conf
  echo '<domain type="qemu"><name>guest</name><memory>32768</memory><os><type>hvm</type></os></domain>' >/run/libvirt/guest.xml`;

/** Podman ends what is in its container's control groups. Without systemd, libvirt moves a guest out of only some. */
const adopt = (pid: string) => `for hierarchy in devices pids systemd cpuacct; do
    group=/sys/fs/cgroup/$hierarchy
    if [ -d $group ]; then mkdir -p $group/machine; echo ${pid} >$group/machine/cgroup.procs; fi
  done`;

const deploy = (image: string) => `podman rm --force --ignore nova_libvirt
  podman run --detach --name nova_libvirt --privileged --pid host --cgroupns host --network none --log-driver k8s-file \\
    --ulimit nofile=1024 --ulimit nproc=4096 -v /run/libvirt:/run/libvirt -v /sys/fs/cgroup:/sys/fs/cgroup \\
    -v /run/libvirt-state:/var/lib/libvirt -v /run/qemu.conf:/etc/libvirt/qemu.conf --rootfs ${image}:O /usr/sbin/libvirtd
  timeout 120 sh -c 'until ${VIRSH} list; do sleep 1; done'`;

it.skipIf(!canRun)('does not count a guest as protected that has outlived its container', async () => {
  const image = provideRoot('hypervisor', '../../real-hypervisors/machines/make-root');
  const host = await openPackageHost('/', 'ubuntu 24.04', ubuntuKernel(31));
  onTestFinished(async () => {
    await host.asRoot(`${VIRSH} destroy guest || true; podman rm --force --all`);
  });
  const fix = host.requiring({ qemu: FIXED }, 'debian 12');
  /** What the standing rule compares. */
  async function compareQemu() {
    const answer = await askPackagesOf(host.user, { names: [], checks: [], refresh: false });
    return answer.kind === 'known' ? answer.packages.libvirtContainer?.qemu : undefined;
  }
  const startGuest = `${VIRSH} create --paused /run/libvirt/guest.xml`;
  await host.asRoot(`${SET_UP}; ${deploy(image)}; ${startGuest}`);
  const guest = await host.asRoot('pgrep -f ^/usr/bin/qemu.*guest=guest');
  expect(await lookAt(host.user, fix)).toMatchObject({ finding: 'old-image', signs: [] });
  const version = await host.asRoot("podman exec nova_libvirt dpkg-query -W -f '${Version}' qemu-system-x86");
  expect(await compareQemu()).toEqual({ running: version, installed: version });

  // The new image differs only in the version that its package database names. The host changes its own copy.
  const raiseVersion = `sed -i '/^Package: qemu-system-x86$/,/^$/s/^Version: .*/Version: ${FIXED}/' ${image}/var/lib/dpkg/status`;
  await host.asRoot(`${adopt(guest)}; podman rm --force nova_libvirt; ${raiseVersion}; ${deploy(image)}`);

  expect(await host.asRoot('pgrep -f ^/usr/bin/qemu.*guest=guest')).toBe(guest);
  expect(await lookAt(host.user, { ...fix, mitigation: { check: 'true' } })).toMatchObject({
    state: 'needs-reboot',
    remedies: { 'CVE-1': 'reboot' },
  });

  expect(await compareQemu()).toEqual({ running: version, installed: FIXED });

  await host.asRoot(`${VIRSH} destroy guest; ${startGuest}`);
  expect(await compareQemu()).toEqual({ running: FIXED, installed: FIXED });
  expect(await lookAt(host.user, fix)).toMatchObject({ state: 'fixed', running: FIXED, place: 'container' });

  await host.asRoot('rm /etc/sudoers.d/nightshift');
  expect(await lookAt(host.user, fix)).toMatchObject({ state: 'unknown' });
});
