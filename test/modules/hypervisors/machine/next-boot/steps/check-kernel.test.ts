/** Whether the kernel that boots next is allowed and can boot, with the probes in a real shell. */
import { rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { whyUnbootable } from '../../../../../../src/modules/hypervisors/machine/next-boot/boot-files.ts';
import type { NeedSettings } from '../../../../../../src/modules/hypervisors/options/need-options.ts';
import { LaidOutHost } from '../../../../../support/laid-out-host.ts';

const RUNNING = '5.14.0-427.el9.x86_64';
const K = '5.14.0-503.el9.x86_64';
const INITRAMFS = `/boot/initrd.img-${K}`;

let host: LaidOutHost;
beforeEach(() => {
  host = new LaidOutHost(RUNNING);
});
afterEach(() => host[Symbol.dispose]());

const check = (options: Partial<NeedSettings> = {}) =>
  host.need({ nextKernel: `echo ${K}`, bootFiles: true, ...options });

describe('the list of allowed kernels', () => {
  it.each([
    { kernels: [RUNNING, K], need: 'yes' },
    { kernels: ['5.14.0-*'], need: 'yes' },
    { kernels: ['5.14.?-503*'], need: 'yes' },
    { kernels: ['5x14x0-503*'], need: 'unclear' },
    { kernels: ['5.14.0-503'], need: 'unclear' },
    { kernels: [RUNNING], need: 'unclear' },
  ])(
    'given the allowed kernels $kernels, decides whether a host needs a reboot (expected: $need)',
    async ({ kernels, need }) => {
      expect(await check({ kernels })).toMatchObject({ need });
    },
  );

  it('does not apply the list of allowed kernels to a host that needs no reboot', async () => {
    expect(await check({ nextKernel: 'uname -r', kernels: ['6.6.*'] })).toMatchObject({ need: 'no' });
  });
});

describe('the files of the next kernel', () => {
  it.each([
    {
      where: 'on Debian',
      files: [`boot/vmlinuz-${K}`, `boot/initrd.img-${K}`, `lib/modules/${K}/modules.dep`],
    },
    {
      where: 'on Red Hat with dracut',
      files: [`boot/vmlinuz-${K}`, `boot/initramfs-${K}.img`, `lib/modules/${K}/modules.dep`],
    },
    {
      where: 'on SUSE',
      files: [`boot/vmlinuz-${K}`, `boot/initrd-${K}`, `usr/lib/modules/${K}/modules.dep`],
    },
    {
      where: 'in a directory named after the machine ID',
      next: `boot/6a9857a3/${K}/linux`,
      files: [`boot/6a9857a3/${K}/linux`, `boot/6a9857a3/${K}/initrd`, `usr/lib/modules/${K}/modules.dep`],
    },
    {
      where: 'in a unified kernel image',
      files: [`efi/EFI/Linux/6a9857a3-${K}.efi`, `usr/lib/modules/${K}/modules.dep`],
    },
  ])('finds the files of the next kernel $where', async ({ files, next = `boot/vmlinuz-${K}` }) => {
    for (const file of files) host.put(file);

    expect(await check({ nextKernel: `echo /${next}` })).toMatchObject({ need: 'yes', next: K });
  });

  it.each([
    { gone: [`/boot/vmlinuz-${K}`], lacks: 'its image' },
    { gone: [INITRAMFS, `/lib/modules/${K}/modules.dep`], lacks: 'its initramfs and its modules' },
  ])(
    'blocks a host whose next kernel is missing $lacks, unless bootFiles is off',
    async ({ gone, lacks }) => {
      host.install(RUNNING, K);
      for (const file of gone) rmSync(host.path(file));

      const why = `the next kernel, ${K}, is missing ${lacks}`;
      expect(await check()).toEqual({ need: 'unclear', unfit: true, why });
      expect(await check({ bootFiles: false })).toMatchObject({ need: 'yes' });
    },
  );

  it('names the boot files of the next kernel that are empty', async () => {
    host.install(K);
    host.put(INITRAMFS, '');

    expect((await check()).why).toContain(`its initramfs (${INITRAMFS} is empty)`);
  });

  it('does not require boot files on a host that boots over the network', async () => {
    expect(await check()).toMatchObject({ need: 'yes', next: K });
  });

  const WHOLE = 'images=yes\nimage=a\ninitramfs=b\nmodules=c\n';
  const UNKNOWN = 'so it is unknown whether the boot files are complete (option bootFiles)';

  it.each([
    [
      `${WHOLE}boot_df=/dev/sda2 499656 211468 9120 46% /boot`,
      '/boot has only 8 MiB free, less than the required 16 MiB (option bootFreeMb), so recently written files may be truncated',
    ],
    [WHOLE, `the free space of /boot cannot be read, ${UNKNOWN}`],
    ['images=no\nhidden=/boot', `/boot cannot be listed, ${UNKNOWN}`],
    ['', `the files of the next kernel, ${K}, cannot be checked, ${UNKNOWN}`],
  ])('blocks a host if the boot file probe prints %j', (stdout, why) => {
    expect(whyUnbootable(stdout, K, 16)).toBe(why);
  });
});

it.each([
  ['an out-of-tree driver that the next kernel lacks', '(OE)', [RUNNING], 'unclear'],
  ['a proprietary driver that the next kernel lacks', '(POE)', [RUNNING], 'unclear'],
  ['an out-of-tree driver that both kernels have', '(OE)', [RUNNING, K], 'yes'],
  ['a module of the kernel itself that the next kernel lacks', '', [RUNNING], 'unclear'],
  ['a live patch', '(OEK)', [RUNNING], 'yes'],
  ['a module that a container has loaded', '(OE)', [], 'yes'],
])('decides on the reboot of a host with %s', async (_, flags, kernels, need) => {
  host.install(RUNNING, K);
  host.put('/proc/modules', `${`fast_nic 28672 0 - Live 0x0000000000000000 ${flags}`.trim()}\n`);
  for (const kernel of kernels) host.put(`/lib/modules/${kernel}/modules.dep`, 'extra/fast-nic.ko.xz:\n');

  const found = await check();

  expect([found.need, found.why.includes('fast_nic')]).toEqual([need, need === 'unclear']);
});

it.each([
  ['6.8.0-49-generic', '6.8.0-51-generic', 'modules.dep', 'yes'],
  ['6.8.0-49-generic', '6.8.0-51-generic', 'modules.builtin', 'yes'],
  ['6.8.0-49-generic', '6.8.0-51-generic', 'no file', 'unclear'],
  ['6.8.0-49-generic', '6.11.0-17-generic', 'no file', 'yes'],
  ['5.14.0-503.11.1.el9_5.x86_64', '5.14.0-503.14.1.el9_5.x86_64', 'no file', 'unclear'],
])(
  'decides on a reboot from %s into %s, which lists the network driver in %s',
  async (running, next, file, need) => {
    using other = new LaidOutHost(running);
    other.install(running, next);
    other.put('/proc/modules', 'igc 188416 0 - Live 0x0000000000000000\n');
    other.put(
      `/lib/modules/${running}/modules.dep`,
      'kernel/drivers/net/igc.ko.zst: kernel/drivers/ptp.ko.zst\n',
    );
    if (file !== 'no file') other.put(`/lib/modules/${next}/${file}`, 'kernel/drivers/net/igc.ko\n');

    const found = await other.need({ nextKernel: `echo ${next}`, bootFiles: true });

    expect([found.need, found.why.includes('igc')]).toEqual([need, need === 'unclear']);
  },
);

describe.each([
  { lister: 'lsinitramfs', exit: 2, complaint: 'cpio: premature end of archive' },
  { lister: 'lsinitrd', exit: 4, complaint: 'cpio: premature end of file' },
])('an initramfs that $lister cannot unpack', ({ lister, exit, complaint }) => {
  beforeEach(() => {
    host.install(K);
    host.replay(`${lister} ${host.path(INITRAMFS)}`, { exit, stderr: `${complaint}\n` });
  });

  it('blocks a host whose initramfs cannot be unpacked', async () => {
    const why = `the initramfs of the next kernel, ${K}, cannot be unpacked and may have to be rebuilt. The error was "${lister} ${INITRAMFS}: ${complaint}"`;

    expect(await check()).toEqual({ need: 'unclear', unfit: true, why });
  });

  it('does not block a host if only root can read its initramfs', async () => {
    host.put(INITRAMFS, 'x', 0o000);

    expect(await check()).toMatchObject({ need: 'yes' });
  });

  it('does not unpack the initramfs while the host is being polled', async () => {
    expect(await check({ isPolling: true })).toMatchObject({ need: 'yes' });
  });
});
