/** The pin of `go-back` on the real GRUB of an emulated machine, and with Red Hat's real script grubby. */

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Context } from '../../../src/core/context.ts';
import type { StepScope } from '../../../src/core/engine/job.ts';
import type { Host } from '../../../src/core/hosts/host.ts';
import { liftPin, setPin } from '../../../src/modules/hypervisors/updates/pins/steps/change-pin.ts';
import {
  askBootLoader,
  type PinPlan,
  planPin,
} from '../../../src/modules/hypervisors/updates/pins/steps/plan-pin.ts';
import { LaidOutHost } from '../../support/laid-out-host.ts';
import { GrubMachine, prepareKernels } from './support/grub-machine.ts';

const settings = { nextKernel: 'auto' };
const { signal } = new AbortController();
const scope = { signal, log: console } as unknown as StepScope;

function reach(host: Host) {
  const ctx = { host: () => host, handback: { write: async () => {} } } as unknown as Context<unknown>;
  const ask = async () => ({
    name: 'hv01',
    settings,
    loader: await askBootLoader(ctx, 'hv01', settings, signal),
  });
  return {
    next: async () => (await ask()).loader.next,
    lift: async (kernel: string) => liftPin(ctx, scope, await ask(), kernel),
    async goBackFrom(kernel: string): Promise<PinPlan> {
      const subject = { ...(await ask()), history: { bad: [kernel], rejected: [kernel] } };
      const plan = await planPin(host, subject, signal);
      if (plan.kind === 'possible') await setPin(ctx, scope, subject, plan.pin);
      return plan;
    },
  };
}

it.skipIf(!existsSync('/usr/bin/qemu-system-x86_64')).each(['a partition', 'LVM'] as const)(
  'boots the good kernel after a crash, and the corrected one without Nightshift, with /boot on %s',
  async (layout) => {
    const [good = '', bad = '', corrected = ''] = prepareKernels();
    await using machine = new GrubMachine();
    await machine.setUp(layout, [good, bad]);

    expect(await reach(machine).goBackFrom(bad)).toMatchObject({ pin: { kernel: good, insteadOf: bad } });
    expect(await machine.reset()).toBe(good);

    await machine.install(corrected);
    expect([await reach(machine).next(), await machine.reset()]).toEqual([corrected, corrected]);
  },
  20 * 60_000,
);

describe.skipIf(process.env.GRUBBY === undefined)('with grubby', () => {
  const [GOOD, BAD] = ['5.14.0-503.9.1.el9_5.x86_64', '5.14.0-503.11.1.el9_5.x86_64'];

  /** Debian's grub-editenv and `sort -V` stand in for Red Hat's grub2-editenv and rpm-sort. */
  function layOut(grubDefault: string): LaidOutHost {
    const host = new LaidOutHost(BAD);
    host.install(GOOD, BAD);
    for (const kernel of [GOOD, BAD])
      host.put(
        `/boot/loader/entries/${'ab'.repeat(16)}-${kernel}.conf`,
        `title Rocky Linux (${kernel})\nversion ${kernel}\nlinux /vmlinuz-${kernel}\ninitrd /initramfs-${kernel}.img\noptions ro\n`,
      );
    host.put('/boot/grub2/grubenv', '# GRUB Environment Block\n'.padEnd(1024, '#'));
    host.put('/etc/default/grub', `GRUB_ENABLE_BLSCFG=true\n${grubDefault}`);
    host.put('/etc/sysconfig/kernel', 'UPDATEDEFAULT=yes\n');
    const script = readFileSync(process.env.GRUBBY!, 'utf8').replace(
      '/usr/libexec/grubby/rpm-sort -c rpmnvrcmp',
      'sort -V',
    );
    host.put('/grubby', script.replaceAll(/\/(?=etc\/|boot\/(?:loader|grub2))/g, `${host.root}/`));
    host.program('grubby', `PATH=$PATH:/usr/bin exec /bin/bash ${host.path('/grubby')} "$@"`);
    host.program('grub2-editenv', 'exec /usr/bin/grub-editenv "$@"');
    host.program('grub2-mkconfig', ':');
    host.program('sync', ':');
    host.program(
      'sudo',
      '[ "$1" = -n ] && shift; if [ "$1" = -l ]; then echo "$2"; else PATH=$PATH:/usr/bin exec "$@"; fi',
    );
    execFileSync('chmod', ['-R', 'a+w', host.path('/boot'), host.path('/etc')]);
    return host;
  }

  it('saves the entry of the good kernel, and that of the newest one after a reset', async () => {
    using host = layOut('GRUB_DEFAULT=saved\n');
    await reach(host).goBackFrom(BAD);
    expect(readFileSync(host.path('/boot/grub2/grubenv'), 'utf8')).toContain(`-${GOOD}\n`);

    await reach(host).lift(BAD);
    expect(await reach(host).next()).toBe(BAD);
  });

  it('changes nothing if GRUB would ignore it, and gives a command that cures and pins the host', async () => {
    using host = layOut('GRUB_DEFAULT=0');
    const plan = await reach(host).goBackFrom(BAD);
    expect(await host.need()).toMatchObject({ next: BAD, ignoresGrubby: true });

    await host.run(['sh', '-c', plan.kind === 'blocked' ? plan.failure.command! : '']);
    expect(await host.need()).toMatchObject({ next: GOOD, ignoresGrubby: undefined });
  });
});
