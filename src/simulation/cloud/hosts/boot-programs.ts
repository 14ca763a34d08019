/** The programs of a simulated hypervisor that change its boot loader, or read its initramfs. */

import type { SimulatedHypervisor } from '../state.ts';
import { nextKernelOf, TRAILER, updateGrub } from './boot-loader.ts';
import { rejectArguments, type ShellProgram, type ShellSession, writeOut } from './program.ts';

export function bootProgramsOf(
  hypervisor: SimulatedHypervisor,
  onChange: () => void,
): Record<string, ShellProgram> {
  const asRoot =
    (program: (session: ShellSession) => number): ShellProgram =>
    (session) => {
      if (session.user.id !== 0) {
        session.streams.err('Permission denied\n');
        return 1;
      }
      const exit = program(session);
      onChange();
      return exit;
    };
  if (hypervisor.setup?.grubby !== undefined)
    return { grubby: asRoot((session) => grubby(hypervisor, session)) };
  return {
    'update-grub': asRoot(() => {
      updateGrub(hypervisor);
      return 0;
    }),
    'grub-set-default': asRoot(({ args: [entry = ''] }) => {
      hypervisor.pinnedKernel = hypervisor.kernels.find(
        (kernel) => entry === `1>Debian GNU/Linux, with Linux ${kernel}`,
      );
      return 0;
    }),
    tee(session) {
      const { args, streams } = session;
      const [path = ''] = args;
      if (!path.startsWith('/etc/default/grub.d/')) return rejectArguments(streams, 'tee', args);
      return asRoot(() => {
        hypervisor.grubDropIn = { path, text: streams.in };
        return writeOut(streams, streams.in);
      })(session);
    },
  };
}

/** It names the saved entry, whether or not GRUB uses that. */
function grubby(hypervisor: SimulatedHypervisor, { args, streams }: ShellSession): number {
  const [flag, image] = args;
  if (flag === '--default-kernel')
    return writeOut(streams, `/boot/vmlinuz-${hypervisor.pinnedKernel ?? nextKernelOf(hypervisor)}\n`);
  if (flag !== '--set-default') return rejectArguments(streams, 'grubby', args);
  const kernel = hypervisor.kernels.find((one) => image === `/boot/vmlinuz-${one}`);
  if (kernel === undefined) streams.err(`The param ${image} is incorrect\n`);
  else hypervisor.pinnedKernel = kernel;
  return Number(kernel === undefined);
}

export function lsinitramfs({ args: [file = ''], machine, streams }: ShellSession): number {
  if (machine.files().get(file)?.endsWith(TRAILER)) return writeOut(streams, '.\ninit\n');
  streams.err('cpio: premature end of archive\n');
  return 2;
}
