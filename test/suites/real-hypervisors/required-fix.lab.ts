/** From an advisory to the evidence, with Debian's real kernels, apt, GRUB and a local repository as the snapshot. */
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { disabled } from '../lab/support/cloud.ts';
import { runOf } from '../lab/support/site.ts';
import { bootInto, installedKernels, runningKernel, unpinKernel, versionOf } from './support/grub.ts';
import { asRoot, bootIdOf, eventually, MACHINE } from './support/hosts.ts';
import { campaign, checkConnections, fixOn, openSite } from './support/operator.ts';
import { META, publish } from './support/snapshot.ts';

const GUIDE = new URL('../../../docs/jobs/reboot-hypervisors.md', import.meta.url);
const CVE = 'CVE-2026-53359';

it('installs a kernel that a fix requires, boots it and shows the evidence, although the daemon is killed meanwhile', async () => {
  const [newest = '', fixed = '', old = ''] = await eventually(installedKernels);
  const [oldVersion, fixedVersion] = [await versionOf(old), await versionOf(fixed)];
  const fixes = { [CVE]: { by: '2099-01-01', fixedIn: { 'debian 12': { kernel: fixedVersion } } } };
  const site = await openSite({ install: 'needed' }, { fixes });
  const why = () => fixOn(site, MACHINE, CVE);

  await bootInto(old);
  onTestFinished(async () => {
    await asRoot(MACHINE, `dpkg --purge ${META}; dpkg --install --skip-same-version /srv/kernels/*.deb`);
    await bootInto(old);
  }, 20 * 60_000);
  await unpinKernel();
  await asRoot(
    MACHINE,
    `dpkg --purge linux-image-6.12-cloud-amd64 linux-image-${newest} linux-image-${fixed}`,
  );
  await asRoot(MACHINE, `${publish(old, oldVersion)}; dpkg --install ${META}_*.deb`);
  await campaign(site, [MACHINE]);
  // The user has no sudo rule for apt yet, so the mirror is not blamed.
  expect(await why()).toMatchObject({ code: 'old-lists' });

  await asRoot(MACHINE, publish(fixed, fixedVersion));
  await campaign(site, [MACHINE]);
  expect(await why()).toMatchObject({ key: 'needs-update' });

  const check = async () =>
    (await checkConnections(site, MACHINE)).find(({ name }) => name === 'right to install');
  const [rule = ''] = /^nightshift ALL=.*apt-get$/m.exec(readFileSync(GUIDE, 'utf8')) ?? [];
  expect(await check()).toMatchObject({ result: 'failed', fix: expect.stringContaining(rule) });
  await asRoot(MACHINE, `echo '${rule}' >/etc/sudoers.d/install`);
  expect(await check()).toMatchObject({ result: 'ok' });

  const boot = await bootIdOf(MACHINE);
  const daemon = await site.daemon();
  const run = await site.start('--option', `hosts=${MACHINE}`);
  const halfInstalled =
    'pgrep -x dpkg >/dev/null && grep -hs "^Status: install" /var/lib/dpkg/updates/* || true';
  await eventually(async () => expect(await asRoot(MACHINE, halfInstalled)).toContain('half'));
  await daemon.kill();
  expect(await bootIdOf(MACHINE)).toBe(boot);
  await site.daemon();
  const { exit, out } = await site.nightshift('log', '-f', run);

  expect(exit, out).toBe(0);
  expect(await runningKernel()).toBe(fixed);
  expect(await disabled()).toEqual({});
  expect((await site.show(runOf(run, MACHINE))).claims).toBeGreaterThan(1);
  expect(await asRoot(MACHINE, 'grep -c ^Commandline.*only-upgrade /var/log/apt/history.log')).toBe('1');
  expect(await why()).toMatchObject({ key: 'fixed', text: expect.stringContaining(fixedVersion) });
  const reported = JSON.stringify((await site.show(run)).report);
  for (const version of [oldVersion, fixedVersion]) expect(reported).toContain(version);
});
