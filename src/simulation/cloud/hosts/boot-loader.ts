/**
 * The boot loader of a simulated hypervisor, with the files that show what it boots. Formats and messages
 * were recorded on Debian 12 (GRUB 2.06, initramfs-tools 0.142). Lines that do not select or load a kernel are left out.
 */

import type { SimulatedHypervisor } from '../state.ts';

const ROOT = '5f0c2b9e-7a41-4c1d-9d53-0e6b8a1f3c27';
export const TRAILER = 'TRAILER!!!';

const EFI_FILES = [
  ['/sys/firmware/efi/fw_platform_size', '64\n'],
  ['/boot/efi/EFI/almalinux/grub.cfg', 'set default="0"\ninsmod blscfg\nblscfg\n'],
] as const;

/** The kernel that the hypervisor starts at its next boot. */
export function nextKernelOf({
  pinnedKernel,
  grubDefault,
  kernels,
  boot,
  setup,
}: SimulatedHypervisor): string {
  if (setup?.grubby === 'ignored') return kernels[0] ?? boot.kernel;
  if (setup?.hasEfiMenu) return kernels.at(-1) ?? boot.kernel;
  const isSelected = (kernel: string) =>
    grubDefault === `gnulinux-advanced-${ROOT}>gnulinux-${kernel}-advanced-${ROOT}`;
  return (
    (grubDefault === undefined ? pinnedKernel : kernels.find(isSelected)) ?? kernels.at(-1) ?? boot.kernel
  );
}

/** What the scripts of a kernel's package do after its installation. */
export function runKernelHooks(hypervisor: SimulatedHypervisor): void {
  if (hypervisor.setup?.grubby === 'followed') hypervisor.pinnedKernel = undefined;
  updateGrub(hypervisor);
}

/** The only condition that it understands in the file is a comparison with the newest image. */
export function updateGrub(hypervisor: SimulatedHypervisor): void {
  const [, newest, selection] =
    /^(?:if .* = \/boot\/vmlinuz-(\S+) \]; then )?GRUB_DEFAULT='(.*?)'/.exec(
      hypervisor.grubDropIn?.text ?? '',
    ) ?? [];
  hypervisor.grubDefault =
    newest === undefined || newest === hypervisor.kernels.at(-1) ? selection : undefined;
}

/** Paths and contents of the kernels' files and of GRUB's. */
export function bootFilesOf(
  hypervisor: SimulatedHypervisor,
  driversOf: (kernel: string) => readonly string[],
): (readonly [string, string])[] {
  const { kernels, pinnedKernel, truncatedInitramfs, grubDropIn, grubDefault, setup } = hypervisor;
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
    [
      '/etc/default/grub',
      `${setup?.grubby === 'ignored' ? '' : 'GRUB_DEFAULT=saved\n'}GRUB_DISABLE_RECOVERY=true\n`,
    ],
    ...(setup?.grubby === 'followed' ? [['/etc/sysconfig/kernel', 'UPDATEDEFAULT=yes\n'] as const] : []),
    ...(setup?.hasEfiMenu ? EFI_FILES : []),
    ...(grubDropIn ? [[grubDropIn.path, grubDropIn.text] as const] : []),
    ['/boot/grub/grubenv', `# GRUB Environment Block\n${saved}########`],
    ['/boot/grub/grub.cfg', grubConfig(newestFirst, grubDefault)],
  ];
}

function grubConfig(newestFirst: readonly string[], selection = '${saved_entry}'): string {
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
   set default="${selection}"
fi
${entry('Debian GNU/Linux', 'simple', newest)}
submenu 'Advanced options for Debian GNU/Linux' $menuentry_id_option 'gnulinux-advanced-${ROOT}' {
${newestFirst.map((kernel) => entry(`Debian GNU/Linux, with Linux ${kernel}`, `${kernel}-advanced`, kernel)).join('\n')}
}
`;
}
