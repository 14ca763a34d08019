/**
 * The boot loader of a simulated hypervisor, with the files and programs that show what it boots. Formats and messages
 * were recorded on Debian 12 (GRUB 2.06, initramfs-tools 0.142). Lines that do not select or load a kernel are left out.
 */
import type { SimulatedHypervisor } from '../state.ts';
import { type ShellSession, writeOut } from './program.ts';

const ROOT = '5f0c2b9e-7a41-4c1d-9d53-0e6b8a1f3c27';
const TRAILER = 'TRAILER!!!';

/** The kernel that the hypervisor starts at its next boot. */
export function nextKernelOf({ pinnedKernel, kernels, boot }: SimulatedHypervisor): string {
  return pinnedKernel ?? kernels.at(-1) ?? boot.kernel;
}

/** Paths and contents of the kernels' files and of GRUB's. */
export function bootFilesOf(
  hypervisor: SimulatedHypervisor,
  driversOf: (kernel: string) => readonly string[],
): (readonly [string, string])[] {
  const { kernels, pinnedKernel, truncatedInitramfs } = hypervisor;
  const newestFirst = kernels.toReversed();
  const saved = pinnedKernel === undefined ? '' : `saved_entry=1>${newestFirst.indexOf(pinnedKernel)}\n`;
  return [
    ...kernels.flatMap((kernel) => [
      [`/boot/vmlinuz-${kernel}`, 'MZ'] as const,
      [`/boot/initrd.img-${kernel}`, kernel === truncatedInitramfs ? '070701' : `070701${TRAILER}`] as const,
      [
        `/lib/modules/${kernel}/modules.dep`,
        ['virtio_net', ...driversOf(kernel)].map((name) => `kernel/drivers/net/${name}.ko:\n`).join(''),
      ] as const,
    ]),
    ['/etc/default/grub', 'GRUB_DEFAULT=saved\nGRUB_DISABLE_RECOVERY=true\n'],
    ['/boot/grub/grubenv', `# GRUB Environment Block\n${saved}########`],
    ['/boot/grub/grub.cfg', grubConfig(newestFirst)],
  ];
}

function grubConfig(newestFirst: readonly string[]): string {
  const [newest] = newestFirst;
  if (newest === undefined) return '';
  const entry = (title: string, id: string, kernel: string) =>
    `menuentry '${title}' --class debian --class gnu-linux --class gnu --class os $menuentry_id_option 'gnulinux-${id}-${ROOT}' {
\tlinux\t/boot/vmlinuz-${kernel} root=UUID=${ROOT} ro  quiet
\tinitrd\t/boot/initrd.img-${kernel}
}`;
  return `if [ "\${next_entry}" ] ; then
   set default="\${next_entry}"
else
   set default="\${saved_entry}"
fi
${entry('Debian GNU/Linux', 'simple', newest)}
submenu 'Advanced options for Debian GNU/Linux' $menuentry_id_option 'gnulinux-advanced-${ROOT}' {
${newestFirst.map((kernel) => entry(`Debian GNU/Linux, with Linux ${kernel}`, `${kernel}-advanced`, kernel)).join('\n')}
}
`;
}

export function lsinitramfs({ args: [file = ''], machine, streams }: ShellSession): number {
  if (machine.files().get(file)?.endsWith(TRAILER)) return writeOut(streams, '.\ninit\n');
  streams.err('cpio: premature end of archive\n');
  return 2;
}
