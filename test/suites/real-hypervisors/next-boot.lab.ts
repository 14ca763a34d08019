/** What a boot would achieve, on the machine with the real GRUB and dpkg. */
import { expect, it, onTestFinished } from 'vitest';
import { itemsAbout } from '../lab/support/campaign.ts';
import { disabled } from '../lab/support/cloud.ts';
import { bootInto, installedKernels, pinKernel, runningKernel, versionOf } from './support/grub.ts';
import { asRoot, bootIdOf, eventually, MACHINE } from './support/hosts.ts';
import { campaign, fixOn, openSite } from './support/operator.ts';

/** dpkg runs for as long as /run/installing exists. */
const START_INSTALLATION = `mkdir -p /tmp/slow/DEBIAN; cd /tmp/slow/DEBIAN
  printf 'Package: slow\\nVersion: 1\\nArchitecture: all\\nMaintainer: nobody\\nDescription: slow\\n' >control
  printf '#!/bin/sh\\ntouch /run/installing; while [ -e /run/installing ]; do sleep 2; done\\n' >postinst
  chmod +x postinst; dpkg-deb -Znone --build /tmp/slow
  systemd-run dpkg --install /tmp/slow.deb
  until [ -e /run/installing ]; do sleep 1; done`;
const END_INSTALLATION = 'rm -f /run/installing; while pgrep -x dpkg; do sleep 1; done';

const requiring = (...kernel: string[]) => ({ by: '2099-01-01', fixedIn: { 'debian 12': { kernel } } });

it('reboots neither into a kernel that undoes a fix nor while dpkg is running, and patches the host afterwards', async () => {
  const [backport = '', fixed = '', old = ''] = await eventually(installedKernels);
  const fixes = {
    // The running kernel has this fix, and the installed backport does not.
    'CVE-2026-1': requiring(await versionOf(old), '6.12.999-1'),
    'CVE-2026-2': requiring(await versionOf(fixed)),
  };
  const site = await openSite({}, { fixes });
  const night = async () =>
    JSON.stringify(itemsAbout(MACHINE, (await campaign(site, [MACHINE], '--go')).run));
  await bootInto(old);
  onTestFinished(async () => {
    await asRoot(MACHINE, `${END_INSTALLATION}; dpkg --purge slow`);
    await bootInto(old);
  }, 20 * 60_000);
  const boot = await bootIdOf(MACHINE);

  await pinKernel(backport);
  expect(await night()).toMatch(new RegExp(`${backport}.*undo.*CVE-2026-1`));

  await pinKernel(fixed);
  await asRoot(MACHINE, START_INSTALLATION);
  expect(await night()).toContain('package manager');
  expect([await bootIdOf(MACHINE), await disabled()]).toEqual([boot, {}]);

  await asRoot(MACHINE, END_INSTALLATION);
  const report = await night();
  expect([await runningKernel(), await disabled()], report).toEqual([fixed, {}]);
  for (const id of Object.keys(fixes)) expect(await fixOn(site, MACHINE, id)).toMatchObject({ key: 'fixed' });
});
