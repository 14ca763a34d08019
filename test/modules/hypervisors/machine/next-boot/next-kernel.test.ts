/**
 * Which kernel boots next, with the probe in a real shell. The menu was written by the scripts of Debian 12's GRUB 2.06,
 * and the kernels expected for it are those that this GRUB (grub-emu) selected.
 */
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { PIN_MARK } from '../../../../../src/modules/hypervisors/machine/next-boot/pin-commands.ts';
import { LaidOutHost } from '../../../../support/laid-out-host.ts';

const recorded = (name: string) => readFileSync(new URL(`recorded/${name}`, import.meta.url), 'utf8');
const MENU = recorded('debian-12-grub.cfg');
const [OLDEST, RUNNING, NEWEST] = ['6.1.0-9-amd64', '6.1.0-47-amd64', '6.1.0-50-amd64'];
const DISK = '5f0c2b9e-7a41-4c1d-9d53-0e6b8a1f3c27';
const title = (kernel: string) => `Debian GNU/Linux, with Linux ${kernel}`;
const BY_TITLE = `Advanced options for Debian GNU/Linux>${title(RUNNING)}`;
const BY_ID = `gnulinux-advanced-${DISK}>gnulinux-${RUNNING}-advanced-${DISK}`;

let host: LaidOutHost;
beforeEach(() => {
  host = new LaidOutHost(RUNNING);
});
afterEach(() => host[Symbol.dispose]());

function setEnvironment(...variables: string[]): void {
  host.put('/boot/grub/grubenv', `# GRUB Environment Block\n${variables.join('\n')}\n`.padEnd(1024, '#'));
}

describe('with GRUB', () => {
  beforeEach(() => {
    host.install(OLDEST, RUNNING, NEWEST);
    host.put('/boot/grub/grub.cfg', MENU);
  });

  it.each([
    ['', NEWEST],
    ['0', NEWEST],
    ['1', NEWEST],
    ['1>1', NEWEST],
    ['1>2', RUNNING],
    ['1>4', OLDEST],
    [BY_TITLE, RUNNING],
    [BY_ID, RUNNING],
    [`1>${title(OLDEST)}`, OLDEST],
    // GRUB finds none of these, and falls back to the first entry.
    ['7', NEWEST],
    ['1>9', NEWEST],
    [title(RUNNING), NEWEST],
    [`gnulinux-${RUNNING}-advanced-${DISK}`, NEWEST],
    [BY_TITLE.replace('-47', '-1'), NEWEST],
  ])('reads the saved GRUB entry "%s" as kernel %s', async (saved, next) => {
    setEnvironment(`saved_entry=${saved}`);

    expect(await host.need()).toMatchObject({ next, need: next === RUNNING ? 'no' : 'yes' });
  });

  it('finds the pinned kernel in the GRUB files of a real machine', async () => {
    host.put('/boot/grub/grub.cfg', recorded('lab-machine-grub.cfg'));
    host.put('/boot/grub/grubenv', recorded('lab-machine-grubenv'));

    expect(await host.need()).toMatchObject({ next: '6.1.0-59-cloud-amd64' });
  });

  it('prefers a one-time GRUB entry to the saved entry', async () => {
    setEnvironment('saved_entry=1>2', 'next_entry=1>4');

    expect(await host.need()).toMatchObject({
      why: `kernel ${RUNNING} is running, but ${OLDEST} boots next`,
    });
  });

  it('prefers a fixed GRUB default to a leftover saved entry', async () => {
    host.put('/boot/grub/grub.cfg', MENU.replace('default="${saved_entry}"', `default="${BY_TITLE}"`));
    setEnvironment('saved_entry=1>4');

    expect(await host.need()).toMatchObject({
      need: 'no',
      why: `kernel ${RUNNING} is running and boots next`,
    });
  });

  it('does not report a kernel as next if it is not in the GRUB menu yet', async () => {
    host.put('/boot/vmlinuz-6.12.200-amd64');

    expect(await host.need()).toMatchObject({ next: NEWEST });
  });

  it('compares the pinned kernel with the list of allowed kernels', async () => {
    setEnvironment('saved_entry=1>4');

    expect(await host.need({ kernels: [NEWEST] })).toEqual({
      need: 'unclear',
      unfit: true,
      why: `the next kernel, ${OLDEST}, is not on the list of allowed kernels (option kernels)`,
    });
  });

  it('reports the kernel that a GRUB configuration without a menu loads', async () => {
    host.put('/boot/grub/grub.cfg', `linux /boot/vmlinuz-${OLDEST} root=/dev/vda1\nboot\n`);

    expect(await host.need()).toMatchObject({ next: OLDEST });
  });

  it.each(['chainloader +1', 'linux /vmlinuz ro'])(
    'reports the next kernel as unknown for a custom default entry with "%s"',
    async (command) => {
      host.put('/boot/grub/custom.cfg', `menuentry "Rescue" --id=rescue {\n  ${command}\n}\n`);
      setEnvironment('saved_entry=rescue');

      expect(await host.need()).toEqual({
        need: 'unclear',
        why: 'the kernel that will boot next is unknown. The default GRUB entry does not contain a kernel version. See the option nextKernel',
      });
    },
  );

  describe('when only root can read the GRUB menu', () => {
    beforeEach(() => host.put('/boot/grub/grub.cfg', MENU, 0o000));

    it('reads the GRUB menu with sudo if that is allowed', async () => {
      host.replay(`sudo -n cat ${host.path('/boot/grub/grub.cfg')}`, { stdout: MENU });
      setEnvironment('saved_entry=1>4');

      expect(await host.need()).toMatchObject({ next: OLDEST });
    });

    it.each([
      'GRUB_DEFAULT=0',
      'GRUB_DEFAULT=saved',
      '#GRUB_DEFAULT="1>2"',
      'GRUB_DEFAULT=0 # GRUB_DEFAULT=2',
    ])(
      'assumes that the newest kernel boots next with the GRUB setting %s, and reports that it is an assumption',
      async (setting) => {
        host.put('/etc/default/grub', `${setting}\n`);
        host.put('/boot/vmlinuz-99-rescue-77');

        expect(await host.need()).toMatchObject({
          need: 'yes',
          why: `kernel ${RUNNING} is running, but ${NEWEST} boots next (assumed, because it is the newest kernel in /boot)`,
        });
      },
    );

    it.each([
      `GRUB_DEFAULT="${BY_TITLE}"`,
      `GRUB_DEFAULT='${BY_ID}'`,
      `GRUB_TOP_LEVEL=/boot/vmlinuz-${RUNNING}`,
    ])('finds a kernel that is pinned with %s', async (setting) => {
      host.put('/etc/default/grub', 'GRUB_DEFAULT=0\n');
      host.put('/etc/default/grub.d/pin.cfg', `${setting}\n`);

      expect(await host.need()).toMatchObject({
        need: 'no',
        why: `kernel ${RUNNING} is running and boots next`,
      });
    });

    it('reports a kernel that is pinned by menu position as unknown, and names the missing sudo rule', async () => {
      host.put('/etc/default/grub', 'GRUB_DEFAULT=saved\n');
      setEnvironment('saved_entry=1>2');

      expect(await host.need()).toEqual({
        need: 'unclear',
        why: `the kernel that will boot next is unknown. The default GRUB entry is "1>2", and the GRUB menu cannot be read. Allow "cat /boot/grub/grub.cfg" in sudoers, or set option nextKernel`,
      });
    });
  });
});

it('takes our pin for ended once a newer kernel is installed, even if the menu cannot be read', async () => {
  host.install(OLDEST, RUNNING);
  host.put('/boot/grub/grub.cfg', '');
  host.put(
    '/etc/default/grub.d/zz-nightshift.cfg',
    `if [ "$(…)" = ${host.root}/boot/vmlinuz-${RUNNING} ]; then GRUB_DEFAULT='1>${title(OLDEST)}' GRUB_SAVEDEFAULT=false; fi ${PIN_MARK}\n`,
  );
  expect(await host.need()).toMatchObject({ next: OLDEST });

  host.install(NEWEST);
  expect(await host.need()).toMatchObject({ next: NEWEST });
});

describe('with grubby', () => {
  beforeEach(() => {
    host.install(RUNNING, NEWEST);
    host.program('grubby', 'exit 1');
  });

  it('reads the default kernel from grubby with sudo', async () => {
    host.replay('sudo -n grubby --default-kernel', { stdout: `/boot/vmlinuz-${RUNNING}\n` });

    expect(await host.need()).toMatchObject({ need: 'no', next: RUNNING });
  });

  it.each([
    ['GRUB_DEFAULT="saved"', undefined],
    ['GRUB_DEFAULT=0', true],
    ['#GRUB_DEFAULT=saved', true],
  ])('knows whether GRUB follows grubby with %s', async (line, isIgnored) => {
    host.replay('sudo -n grubby --default-kernel', { stdout: `/boot/vmlinuz-${RUNNING}\n` });
    host.put('/etc/default/grub', `GRUB_TIMEOUT=5\n${line}\n`);

    expect(await host.need()).toMatchObject({ next: RUNNING, ignoresGrubby: isIgnored });
  });

  it('quotes the error if sudo refuses to run grubby', async () => {
    expect(await host.need()).toEqual({
      need: 'unclear',
      why: 'the kernel that will boot next is unknown. The host answered "sudo: a password is required". See the option nextKernel',
    });
  });
});

describe('on an image-based host', () => {
  const [OLD, NEW] = [`${'df'.repeat(32)}.0`, `${'fd'.repeat(32)}.0`];
  const deployment = (marker: string, id: string, state = '') =>
    `${marker} default ${id}${state}\n    Version: 9.20261124.0\n    origin: <unknown origin type>\n`;
  const deploy = (id: string, kernel: string, files = ['vmlinuz', 'initramfs.img', 'modules.dep']) => {
    for (const file of files)
      host.put(`/ostree/deploy/default/deploy/${id}/usr/lib/modules/${kernel}/${file}`);
  };
  const list = (state: string) =>
    host.replay('ostree admin status', { stdout: deployment(' ', NEW, state) + deployment('*', OLD) });

  beforeEach(() => {
    host.put('/run/ostree-booted');
    host.put(`/boot/ostree/default-77/vmlinuz-${RUNNING}`);
    host.program('grubby', `echo /boot/ostree/default-77/vmlinuz-${RUNNING}`);
    deploy(OLD, RUNNING);
  });

  it.each([
    { state: ' (staged)', next: NEWEST },
    { state: ' (pending)', next: NEWEST },
    { state: ' (finalization locked)', next: RUNNING },
  ])(
    'reads the next kernel from ostree without sudo (expected: $next, state of the new image: $state)',
    async ({ state, next }) => {
      deploy(NEW, NEWEST);
      list(state);

      expect(await host.need({ bootFiles: true })).toMatchObject({
        next,
        need: next === RUNNING ? 'no' : 'yes',
      });
    },
  );

  it('ignores an image that an older version of ostree has locked', async () => {
    deploy(NEW, NEWEST);
    list(' (staged)');
    host.put('/run/ostree/staged-deployment-locked', '');

    expect(await host.need()).toMatchObject({ need: 'no' });
  });

  it('requires a reboot for a new image even if it has the same kernel', async () => {
    deploy(NEW, RUNNING);
    list(' (staged)');

    expect(await host.need()).toMatchObject({
      need: 'yes',
      why: 'another image of the operating system boots next',
    });
  });

  it('looks for the boot files in the staged image', async () => {
    deploy(NEW, NEWEST, ['vmlinuz', 'modules.dep']);
    list(' (staged)');

    expect((await host.need({ bootFiles: true })).why).toBe(
      `the next kernel, ${NEWEST}, is missing its initramfs`,
    );
  });

  it('does not fall back to grubby if ostree fails', async () => {
    host.program('ostree', 'exit 1');

    expect(await host.need()).toMatchObject({ need: 'unclear' });
  });
});

it('reports the next kernel as unknown on a host without a boot loader or kernels', async () => {
  expect(await host.need()).toEqual({
    need: 'unclear',
    why: 'the kernel that will boot next is unknown. See the option nextKernel',
  });
});

it('uses a custom nextKernel command instead of the boot loader', async () => {
  host.put('/boot/grub/grub.cfg', MENU);

  expect(await host.need({ nextKernel: 'echo 6.6.1-site' })).toMatchObject({
    need: 'yes',
    next: '6.6.1-site',
  });
});
