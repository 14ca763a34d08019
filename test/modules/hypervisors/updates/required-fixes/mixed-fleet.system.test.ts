/** A fix for QEMU on a fleet with apt and dnf, libvirt on the host and in containers, and Ceph. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { openFixSite } from '../../../../support/campaigns/fix-site.ts';
import { mixFleet } from '../../../../support/campaigns/simulated-site.ts';

const [DEB, RPM] = ['1:7.2+dfsg-7+deb12u19', '17:10.1.0-17.el9_8.4'];
const FIX = { by: '2026-12-01', fixedIn: { 'debian 12': { qemu: DEB }, 'almalinux 9': { 'qemu-kvm': RPM } } };

it('installs QEMU on hosts, drains the others once their image is replaced, and not again for a restart', async () => {
  await using site = await openFixSite({ hypervisors: 4, servers: 8 }, { install: 'needed' }, FIX);
  mixFleet(site.world);
  for (const host of site.hosts) host.kernels = [host.boot.kernel];
  const [, , empty, occupied] = site.hosts;
  const deploy = async () => {
    await site.pass(HOUR_MS);
    for (const [host, qemu] of [
      [empty!, DEB],
      [occupied!, RPM],
    ] as const)
      site.change({ image: { qemu, at: site.world.now } }, [host]);
  };
  const night = async () => {
    await site.campaign();
    return (await site.states()).map((state, i) => `${state} ${site.hosts[i]?.boots}`);
  };

  expect(await night()).toEqual(['not-available 0', 'not-available 0', 'needs-update 0', 'needs-update 0']);

  await deploy();
  site.change({ mirror: { 'qemu-system-x86': DEB, 'qemu-kvm-core': RPM } });
  expect(await night()).toEqual(['fixed 1', 'fixed 1', 'fixed 0', 'fixed 1']);

  await deploy();
  expect(site.world.aboard(empty!.host)).not.toEqual([]);
  expect(await night()).toEqual(['fixed 1', 'fixed 1', 'fixed 0', 'fixed 1']);
});
