/** Checks on real hosts before a reboot: whether it is needed, the next kernel, running guests and sudo rules. */
import { expect, it } from 'vitest';
import { itemsAbout, type Night } from '../lab/support/campaign.ts';
import { disabled, migrationOf } from '../lab/support/cloud.ts';
import { installedKernels, pinKernel, runningKernel } from './support/grub.ts';
import { createGuest, setSpeed } from './support/guests.ts';
import { asRoot, bootIdOf, type Host, MACHINE, requireReboot } from './support/hosts.ts';
import { campaign, checkConnections, during, openSite, statusOf } from './support/operator.ts';

/** The codes of the obstacles do not tell apart what these tests break. */
function reportOn(host: Host, { run }: Night): string {
  return JSON.stringify(itemsAbout(host, run));
}

/** An installed kernel other than the running one, which GRUB then boots next. */
async function pinAnotherKernel(): Promise<string> {
  const running = await runningKernel();
  const other = (await installedKernels()).findLast((kernel) => kernel !== running) ?? '';
  await pinKernel(other);
  return other;
}

it('reports that no reboot is needed if the running kernel is pinned in GRUB', async () => {
  const site = await openSite();
  await pinKernel(await runningKernel());

  const { run } = await campaign(site, [MACHINE]);

  expect(run.report).not.toHaveProperty('sheet');
  expect(await statusOf(site, MACHINE)).toMatchObject({ state: 'up-to-date' });
});

it('reports the kernel that is pinned in GRUB as the kernel that boots next', async () => {
  const site = await openSite();
  const next = await pinAnotherKernel();

  await campaign(site, [MACHINE]);

  expect(await statusOf(site, MACHINE)).toMatchObject({
    state: 'needs-reboot',
    kernel: await runningKernel(),
    why: expect.stringContaining(next),
  });
});

it('does not guess the pinned kernel if only root can read the GRUB menu', async () => {
  const site = await openSite();
  await pinAnotherKernel();
  await during(MACHINE, 'chmod 600 /boot/grub/grub.cfg', 'chmod 644 /boot/grub/grub.cfg');

  expect(reportOn(MACHINE, await campaign(site, [MACHINE]))).toContain('cat /boot/grub/grub.cfg');
});

it('does not reboot into a truncated initramfs', async () => {
  const site = await openSite();
  const file = `/boot/initrd.img-${await pinAnotherKernel()}`;
  await during(MACHINE, `cp ${file} /root/intact; truncate -s 1M ${file}`, `mv /root/intact ${file}`);
  const boot = await bootIdOf(MACHINE);

  const night = await campaign(site, [MACHINE], '--go');

  expect(reportOn(MACHINE, night)).toMatch(/initramfs.*unpacked/);
  expect(await bootIdOf(MACHINE)).toBe(boot);
  expect(await disabled()).toEqual({});
});

it('does not reboot into a kernel that was half installed during the drain', async () => {
  const site = await openSite();
  await requireReboot('kv1');
  const guest = await createGuest('web', { on: 'kv1', memoryMb: 256, fills: 220, speed: 1 });
  const boot = await bootIdOf('kv1');

  const night = campaign(site, ['kv1'], '--go');
  await migrationOf(guest);
  await during('kv1', 'echo image >/boot/vmlinuz-99.0', 'rm /boot/vmlinuz-99.0');
  await setSpeed(guest, 'kv1', 100);

  expect(reportOn('kv1', await night)).toMatch(/99\.0.*initramfs/);
  expect(await bootIdOf('kv1')).toBe(boot);
  expect(await disabled()).toEqual({});
});

it('does not treat an error from needs-restarting as a need to reboot', async () => {
  const site = await openSite();
  await during(
    'kv1',
    `printf '#!/bin/sh\\nexec dnf needs-restarting "$@"\\n' >/usr/bin/needs-restarting; chmod +x /usr/bin/needs-restarting
    su nightshift -c 'mkdir -p ~/.rpmdb; echo damaged >~/.rpmdb/rpmdb.sqlite'`,
    'rm -r /usr/bin/needs-restarting ~nightshift/.rpmdb',
  );

  const night = await campaign(site, ['kv1']);

  expect(reportOn('kv1', night)).toMatch(/needs-restarting.*exit 1/);
  expect(night.run.report).not.toHaveProperty('sheet');
  expect(await statusOf(site, 'kv1')).toMatchObject({ state: 'unknown' });
});

it('reboots a host for which edpm-ansible has requested a reboot', async () => {
  const site = await openSite();
  const requests = '/var/lib/openstack/reboot_required';
  await during('kv1', `mkdir -p ${requests}; touch ${requests}/edpm_kernel`, `rm -r ${requests}`);

  await campaign(site, ['kv1']);

  expect(await statusOf(site, 'kv1')).toMatchObject({
    state: 'needs-reboot',
    why: expect.stringContaining('edpm_kernel'),
  });
});

it('does not reboot a host without virsh if it runs a renamed QEMU process that Nova does not know about', async () => {
  const site = await openSite();
  await requireReboot('kv2');
  const domain = '<name>handmade</name><memory>65536</memory><os><type>hvm</type></os>';
  await during(
    'kv2',
    `echo '<domain type="qemu">${domain}</domain>' >/root/handmade.xml; virsh create --paused /root/handmade.xml
    mv /usr/bin/virsh /root/`,
    'mv /root/virsh /usr/bin/; virsh destroy handmade',
  );
  const boot = await bootIdOf('kv2');

  const night = await campaign(site, ['kv2'], '--go');

  expect(reportOn('kv2', night)).toContain('handmade (PID');
  expect(await bootIdOf('kv2')).toBe(boot);
  expect(await asRoot('kv2', 'cat /proc/[0-9]*/comm')).toContain('qemu:handmade');
});

it('works with the sudo rules from the manual, and names the rules that a host is missing', async () => {
  const site = await openSite();
  const rules = '/etc/sudoers.d/nightshift';
  const check = async () =>
    Object.fromEntries((await checkConnections(site, 'kv1')).map((one) => [one.name, one]));
  const missing = (command: string) => ({
    result: 'failed',
    fix: expect.stringContaining(`NOPASSWD: ${command}`),
  });

  const complete = await check();
  await during('kv1', `mv ${rules} /root/rules`, `mv /root/rules ${rules}`);
  const lacking = await check();

  expect(complete).toMatchObject({ libvirt: { result: 'ok' }, 'right to reboot': { result: 'ok' } });
  expect(lacking).toMatchObject({
    guests: missing('/usr/bin/virsh list --name'),
    'right to reboot': missing('/usr/bin/systemctl reboot'),
  });
});
