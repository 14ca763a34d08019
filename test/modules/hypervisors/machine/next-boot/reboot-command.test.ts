/** A host is not rebooted if systemd would bypass its boot loader. */
import { expect, it } from 'vitest';
import { askNextKernel } from '../../../../../src/modules/hypervisors/machine/next-boot/steps/check-kernel.ts';
import { REBOOT_COMMAND } from '../../../../../src/modules/hypervisors/options/reboot-options.ts';
import { LaidOutHost } from '../../../../support/laid-out-host.ts';

const ROOT = '29 1 252:2 / / rw,relatime shared:1 - ext4 /dev/vda2 rw\n';

it.each([
  { mounted: '/run/other', loaded: 0, reboot: REBOOT_COMMAND, obstacle: undefined },
  { mounted: '/run/nextroot', loaded: 0, reboot: REBOOT_COMMAND, obstacle: 'soft reboot' },
  { mounted: '/run/other', loaded: 1, reboot: REBOOT_COMMAND, obstacle: 'kexec' },
  { mounted: '/run/other', loaded: 1, reboot: 'sudo systemctl kexec', obstacle: undefined },
])(
  'finds the obstacle $obstacle with $mounted mounted and $loaded kernels loaded, before the drain and before the reboot',
  async ({ mounted, loaded, reboot, obstacle }) => {
    using host = new LaidOutHost('6.1.0-18');
    host.put('/proc/self/mountinfo', `${ROOT}93 27 0:41 / ${host.path(mounted)} ro - overlay composefs ro\n`);
    host.put('/sys/kernel/kexec_loaded', `${loaded}\n`);
    const settings = { nextKernel: 'echo 6.1.0-28', reboot };

    const need = await host.need(settings);
    const next = await askNextKernel(host, settings, new AbortController().signal);

    const why = obstacle && expect.stringContaining(obstacle);
    expect(need).toMatchObject(why ? { need: 'unclear', unfit: true, why } : { need: 'yes' });
    expect(next).toMatchObject(why ? { unfit: why } : { next: '6.1.0-28' });
  },
);
