/** Going back on hosts that differ from a fresh installation of Debian. */
// @module-tag slow

import { expect, it } from 'vitest';
import { listBreakers } from '../../../../../src/core/actions/breakers.ts';
import { LAST_SEEN } from '../../../../../src/modules/hypervisors/tables/last-seen.ts';
import { kernelBreaker } from '../../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { BAD, CORRECTED, GOOD, openBadKernelSite } from '../../support/bad-kernel-site.ts';

const ROCKY = ['13.1.el9_3', '18.1.el9_3', '18.1.el9_3.0.1'].map((ending) => `5.14.0-362.${ending}.x86_64`);
const [, BEFORE_REBUILD, REBUILT = ''] = ROCKY;
const UEFI = { grubby: 'followed', hasEfiMenu: true } as const;
const ONLY_THE_REJECTION = [{ name: kernelBreaker(REBUILT), state: 'open' }];

it("goes back from Rocky's rebuild by exactly one kernel, and stays there", async () => {
  await using site = await openBadKernelSite({ kernels: ROCKY, setup: { grubby: 'followed' } });

  await site.goBack({ go: true, outsideWindow: true });
  await site.night();

  expect([site.running(), site.next()]).toEqual([[BEFORE_REBUILD], [BEFORE_REBUILD]]);
  expect(await listBreakers(site.engine.control)).toMatchObject(ONLY_THE_REJECTION);
});

it('reboots no host whose menu on the EFI partition would ignore the pin, and gives the cure', async () => {
  await using site = await openBadKernelSite({ kernels: ROCKY, setup: UEFI });

  await site.goBack({ go: true, outsideWindow: true });

  expect([site.hosts[0]?.boots, await site.statusOf()]).toMatchObject([
    0,
    {
      label: 'blocked',
      why: expect.stringMatching('/boot/efi/EFI/almalinux/grub.cfg.*one empty host first.*--root-dev-only'),
      obstacles: [
        { actions: [{ command: expect.stringMatching(`grub2-common.*vmlinuz-${BEFORE_REBUILD}$`) }] },
      ],
    },
  ]);
});

it('accuses the boot loader and stops no good kernel if that menu cannot be read', async () => {
  const sudoRules = ['/usr/bin/virsh list --name', '/usr/bin/systemctl reboot', '/usr/sbin/grubby'];
  await using site = await openBadKernelSite({
    kernels: ROCKY,
    setup: { ...UEFI, sudoRules },
    options: { maxFailed: 2 },
  });

  await site.goBack({ go: true, outsideWindow: true });

  expect([site.running(), (await site.statusOf()).label]).toEqual([[REBUILT], 'failed']);
  expect(await listBreakers(site.engine.control)).toMatchObject(ONLY_THE_REJECTION);
  const mails = (await site.mails()).map(({ text }) => text.replaceAll(/\s+/g, ' ')).join();
  expect(mails).toContain('Its boot loader has started the wrong kernel');
  expect(mails).not.toContain(`go-back ${BEFORE_REBUILD}`);
});

it('makes room for the correction in a /boot that holds three kernels', async () => {
  const kernels = ['6.1.0-49-amd64', GOOD, BAD];
  await using site = await openBadKernelSite({ kernels, options: { removeOldKernels: true } });
  const host = site.world.named('hv1');
  await site.goBack({ go: true, outsideWindow: true });
  site.offer(CORRECTED);
  let { packages } = host;
  Object.defineProperty(host, 'packages', {
    get: () => ({ ...packages, fault: host.kernels.length < 3 ? undefined : 'boot full' }),
    set(value: typeof packages) {
      packages = value;
    },
  });

  await site.night();

  expect([site.running(), host.kernels]).toEqual([[CORRECTED], [GOOD, BAD, CORRECTED]]);
});

it('pins a host that no check has seen yet, and takes it back in the same campaign', {
  tags: 'quick',
}, async () => {
  await using site = await openBadKernelSite({ hypervisors: 2, onBad: 1 });
  await site.goBack({ go: true, outsideWindow: true });
  const host = site.world.named('hv2');
  Object.assign(host, { kernels: [GOOD, BAD], boot: { ...host.boot, kernel: BAD } });
  site.world.changed();
  await site.engine.control.setRow(
    { table: LAST_SEEN, key: 'hv2', value: undefined },
    { by: 'kim', why: 'new' },
  );

  await site.night();

  expect(site.running()).toEqual([GOOD, GOOD]);
});
