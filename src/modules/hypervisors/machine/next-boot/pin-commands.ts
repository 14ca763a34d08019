/**
 * The commands that change which kernel GRUB starts. Nightshift runs the same text that it gives operators to paste. It
 * is the same for all hosts with the same kernels.
 */

import type { SudoCommand } from '../probes/sudo-rules.ts';

export type PinnableLoader = 'grub' | 'grubby';

const PIN_FILE = '/etc/default/grub.d/zz-nightshift.cfg';
export const GRUB_MENU = '/boot/grub/grub.cfg';
/** Ends the one line of that file. */
export const PIN_MARK = '# Nightshift: ends with the next kernel';

/**
 * `lastImage` is the kernel that `sort -V` puts last, and another one there ends the pin. Red Hat's kernels make themselves
 * the default when they are installed.
 */
export function pinCommand(loader: PinnableLoader, kernel: string, lastImage: string): string {
  if (loader === 'grubby') return setDefault(kernel);
  // These are the ids of the submenu, if there is one, and of the kernel's entry. Unlike titles, they are not translated.
  const ids = String.raw`sudo cat ${GRUB_MENU} | sed -n "s/.*'\(gnulinux-\(${kernel}-\)*advanced-[^']*\)'.*/\1/p"`;
  // Each installation of a kernel runs update-grub, which tests the condition again.
  const isStillNewest = String.raw`[ \"\$(ls /boot/vmlinuz-* | grep -v rescue | sort -V | tail -n 1)\" = /boot/vmlinuz-${lastImage} ]`;
  const pin = `if ${isStillNewest}; then GRUB_DEFAULT='$entry' GRUB_SAVEDEFAULT=false; fi ${PIN_MARK}`;
  return `entry=$(echo $(${ids}) | tr ' ' '>') && echo "${pin}" | sudo tee ${PIN_FILE} && sudo update-grub`;
}

export function unpinCommand(loader: PinnableLoader, newest: string): string {
  return loader === 'grubby' ? setDefault(newest) : `echo | sudo tee ${PIN_FILE} && sudo update-grub`;
}

function setDefault(kernel: string): string {
  return `sudo grubby --set-default /boot/vmlinuz-${kernel}`;
}

/** `sync` matters, because the running kernel may crash at any moment. */
export function withoutPassword(command: string): readonly string[] {
  const chooseSudo = `if [ "$(id -u)" = 0 ]; then as_root=; else as_root='sudo -n'; fi`;
  return ['sh', '-c', `${chooseSudo}\n${command.replaceAll('sudo ', '$as_root ')} && sync`];
}

/** The rights that these commands need. */
export const PIN_RIGHTS: Readonly<Record<PinnableLoader, readonly SudoCommand[]>> = {
  grub: [
    ['/usr/bin/cat', GRUB_MENU],
    ['/usr/bin/tee', PIN_FILE],
    ['/usr/sbin/update-grub', ''],
  ],
  grubby: [['/usr/sbin/grubby', '--set-default /boot/vmlinuz-*']],
};

export const GRUBBY_IS_IGNORED =
  'GRUB ignores what grubby selects, because /etc/default/grub lacks GRUB_DEFAULT=saved';

/** Makes GRUB follow grubby, and grubby each new kernel. Nightshift never runs this itself. */
export function followGrubbyCommand(kernel?: string, menu = '/boot/grub2/grub.cfg'): string {
  // RPM puts letters before digits, and `sort -V` does so only after a tilde.
  const oldestFirst = String.raw`ls /boot/vmlinuz-* | grep -v rescue | sed 's/\.\([a-z]\)/~\1/g' | sort -V | tr '~' .`;
  const newest = `sudo grubby --set-default "$(${oldestFirst} | tail -n 1)"`;
  return [
    String.raw`printf '\nGRUB_DEFAULT=saved\n' | sudo tee -a /etc/default/grub`,
    String.raw`printf '\nUPDATEDEFAULT=yes\n' | sudo tee -a /etc/sysconfig/kernel`,
    `sudo grub2-mkconfig -o ${menu}`,
    kernel === undefined ? newest : setDefault(kernel),
  ].join(' && ');
}
