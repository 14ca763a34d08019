/** The command `go-back` from its preview to the corrected kernel, with real SSH, sudo, apt and GRUB. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { disabled } from '../lab/support/cloud.ts';
import { labDir, openrc } from '../lab/support/lab.ts';
import {
  BOOT_LAYOUTS,
  type BootLayout,
  bootDisk,
  bootNewDisk,
  copyDisk,
  USUAL_DISK,
} from './support/disks.ts';
import { installedKernels, runningKernel, versionOf } from './support/grub.ts';
import { asRoot, bootIdOf, eventually, MACHINE } from './support/hosts.ts';
import { checkConnections, openSite, statusOf } from './support/operator.ts';
import { META, publish } from './support/snapshot.ts';

const [DISK, PINNED_DISK] = [join(labDir, 'go-back.img'), join(labDir, 'pinned.img')];
const PIN_FILE = '/etc/default/grub.d/zz-nightshift.cfg';
const AWAITS_KERNEL = expect.objectContaining({ code: 'awaits-kernel' });

const USUAL_RULES = [
  ...findInManual('guides/credentials.md', /^nightshift ALL=.*$/gm),
  ...findInManual('jobs/reboot-hypervisors.md', /^nightshift ALL=.*apt-get$/gm),
];
const [PIN_COMMANDS = ''] = findInManual('guides/bad-kernel.md', /(?<=`)[^`]*update-grub(?=`)/g);

/** The schedule counts only once a daemon runs. */
const SITE = {
  patchWithin: '14d',
  jobs: {
    'reboot-hypervisors': {
      armed: true,
      schedule: '* * * * *',
      options: { hosts: [MACHINE], install: 'needed' },
    },
  },
};

function findInManual(page: string, pattern: RegExp): string[] {
  const found = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8').match(pattern);
  if (found === null) throw new Error(`${page} has no sudo rule like ${pattern}.`);
  return found;
}

async function allow(rules: readonly string[]): Promise<void> {
  await asRoot(MACHINE, `cat >>/etc/sudoers.d/nightshift <<'END'\n${rules.join('\n')}\nEND`);
}

/** Publishes the kernel that the new disks lack, and returns its release. */
async function publishCorrection(): Promise<string> {
  const fields = await asRoot(
    MACHINE,
    'for deb in /srv/kernels/linux-image-6.12.*; do dpkg-deb --show "$deb"; done',
  );
  const [kernel = '', version = ''] = fields.replace('linux-image-', '').split('\t');
  await asRoot(MACHINE, publish(kernel, version));
  return kernel;
}

afterAll(async () => {
  await bootDisk(USUAL_DISK);
  for (const disk of [DISK, PINNED_DISK]) rmSync(disk, { force: true });
});

describe.each(Object.keys(BOOT_LAYOUTS) as BootLayout[])('with /boot on %s', (layout) => {
  it('takes the host back with one command, and then installs and boots a corrected kernel without one', async () => {
    rmSync(PINNED_DISK, { force: true });
    // The lab's Neutron has no agents, which would end `check-config` early.
    const site = await openSite({}, SITE, { ...openrc(), OS_HAS_NETWORK: 'false' });
    async function nightshift(...args: string[]): Promise<void> {
      const { exit, out, err } = await site.nightshift(...args);
      console.log(`$ nightshift ${args.join(' ')}\n${out}${err}`);
      expect({ exit, err }, out).toEqual({ exit: 0, err: '' });
    }
    const checkWayBack = async () =>
      (await checkConnections(site, MACHINE)).filter(({ name }) => name === 'going back');

    await asRoot(MACHINE, 'sync');
    await bootNewDisk(DISK, layout);
    await allow(USUAL_RULES);
    const [bad = '', good = ''] = await installedKernels();
    await asRoot(MACHINE, `${publish(bad, await versionOf(bad))}; dpkg --install ${META}_*.deb`);

    // A site needs no new rights until it goes back.
    await nightshift('run', 'reboot-hypervisors', '--go');
    expect(await runningKernel()).toBe(bad);
    expect
      .soft(await checkWayBack())
      .toMatchObject([{ result: 'skipped', detail: expect.stringContaining(`NOPASSWD: ${PIN_COMMANDS}`) }]);
    await allow([`nightshift ALL=(root) NOPASSWD: ${PIN_COMMANDS}`]);
    expect
      .soft(await checkWayBack())
      .toMatchObject([{ result: 'ok', detail: expect.stringContaining(MACHINE) }]);

    const boot = await bootIdOf(MACHINE);
    const { report } = await site.ask<RunRecord>('go-back', bad);
    expect
      .soft(report?.sections?.find(({ key }) => key === 'going-back')?.items, JSON.stringify(report))
      .toMatchObject([{ facts: { machines: [MACHINE], kernel: good } }]);
    expect([await bootIdOf(MACHINE), await asRoot(MACHINE, `ls ${PIN_FILE} || true`)]).toEqual([boot, '']);

    await nightshift('go-back', bad, '--reason', 'hosts crash', '--go');
    expect([await runningKernel(), await disabled()]).toEqual([good, {}]);
    expect(site.handback()).toEqual([expect.stringContaining(good)]);
    await nightshift('status');
    expect.soft((await statusOf(site, MACHINE))?.obstacles).toContainEqual(AWAITS_KERNEL);
    await copyDisk(DISK, PINNED_DISK);

    const corrected = await publishCorrection();
    await site.daemon();
    await eventually(async () => expect(await installedKernels()).toContain(corrected));
    await eventually(async () => expect([await runningKernel(), await disabled()]).toEqual([corrected, {}]));
    await eventually(() => expect(site.handback()).toEqual([]));
    await eventually(async () => expect(await statusOf(site, MACHINE)).toMatchObject({ patched: true }));
    await nightshift('status');
    const status = await statusOf(site, MACHINE);
    expect.soft(status?.obstacles).not.toContainEqual(AWAITS_KERNEL);
    expect.soft(status).not.toHaveProperty('stoppedKernel');
  }, 3_600_000);

  it('leaves a pinned host that gets the next kernel without Nightshift', async () => {
    expect(existsSync(PINNED_DISK), 'The previous test leaves this disk.').toBe(true);
    await bootDisk(PINNED_DISK);
    const [, good] = await installedKernels();
    expect(await runningKernel()).toBe(good);

    await asRoot(MACHINE, 'rm /etc/sudoers.d/nightshift; userdel --remove nightshift');
    const corrected = await publishCorrection();
    await asRoot(MACHINE, 'DEBIAN_FRONTEND=noninteractive apt-get -qq dist-upgrade; sync');
    await bootDisk(PINNED_DISK);

    expect(await runningKernel()).toBe(corrected);
    expect(await asRoot(MACHINE, `cat ${PIN_FILE}`)).toContain(good);
  });
});
