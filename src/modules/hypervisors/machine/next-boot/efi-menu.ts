/**
 * Finds a whole GRUB menu on the EFI partition. Installers put a few lines there that load the menu in /boot, but
 * diskimage-builder puts a copy there, which no pin reaches.
 */

import { linesAfter } from '../probes/host-boot.ts';
import { splitGrubWords } from './grub-menu.ts';
import { followGrubbyCommand, type PinnableLoader } from './pin-commands.ts';

const GRUBBY_ENVIRONMENT = '/boot/grub2/grubenv';

/** Often only root may read the partition. `grep -r` passes over links, so it shows whether grubenv is a file of its own. */
const SEARCH =
  "grep -rsE --include=grub.cfg --include=grubenv 'linux|blscfg|configfile|default=|GRUB Environment' /boot/efi/EFI /boot/grub2";

/** Follows `NEXT_KERNEL_PROBE`, which sets `as_root`. Changes nothing. */
export const EFI_MENU_PROBE = `
if [ -d /sys/firmware/efi ]; then
  cat /etc/os-release 2>/dev/null | sed -n 's/^ID=/efi_vendor:/p'
  { ${SEARCH}; $as_root ${SEARCH}; } 2>/dev/null | sed 's/^/efi:/'
fi`;

/** The path of a menu that the firmware loads, and that would ignore a pin. Undefined if the partition cannot be read. */
export function findMenuIgnoringPin(stdout: string, loader: PinnableLoader): string | undefined {
  const found = linesAfter('efi:', stdout);
  // On Red Hat 8 the whole menu belongs there, and grubby reaches it through a link.
  const sharesEnvironment =
    loader === 'grubby' && !found.some((line) => line.startsWith(`${GRUBBY_ENVIRONMENT}:`));
  const ignoresPin = (path: string): boolean => {
    const lines = linesAfter(`efi:${path}:`, stdout).map(splitGrubWords);
    const isWhole = lines.some(([command = '']) => /^(?:blscfg|linux(?:16|efi)?)$/.test(command));
    const startsSavedEntry = lines.some((words) => words.includes('default=${saved_entry}'));
    return isWhole && !(sharesEnvironment && startsSavedEntry);
  };
  const menus = [
    ...new Set(found.flatMap((line) => /^\/boot\/efi\/EFI\/[\w.-]+\/grub\.cfg(?=:)/.exec(line) ?? [])),
  ];
  // Another system may have left its menu behind, and the distribution's GRUB reads its own folder.
  const [vendor = ''] = linesAfter('efi_vendor:', stdout).flatMap(splitGrubWords);
  const own = menus.filter((path) => path.includes(`/EFI/${vendor === 'rhel' ? 'redhat' : vendor}/`));
  const candidates = own.length > 0 ? own : menus;
  return candidates.every(ignoresPin) ? candidates[0] : undefined;
}

/** Lets the distribution's own tools replace the menu. Nightshift never runs this itself. */
export function replaceEfiMenuCommand(
  {
    kind,
    running,
    efiMenu,
  }: { readonly kind: PinnableLoader; readonly running: string; readonly efiMenu: string },
  kernel?: string,
): string {
  if (kind === 'grub') return 'sudo grub-install && sudo update-grub';
  if (running.includes('.el8')) return followGrubbyCommand(kernel, efiMenu);
  return `sudo dnf -y reinstall grub2-common && ${followGrubbyCommand(kernel)}`;
}

/**
 * What an operator must know before running that command. grub2-common writes a menu that searches only the disk of the
 * EFI partition for /boot.
 */
export function warnOfEfiCure({
  kind,
  running,
  efiMenu,
}: {
  readonly kind: PinnableLoader | undefined;
  readonly running: string;
  readonly efiMenu: string | undefined;
}): string | undefined {
  if (efiMenu === undefined) return undefined;
  const trial = 'Replace the menu on one empty host first, and check that it still boots';
  if (kind === 'grub' || running.includes('.el8')) return trial;
  return `${trial}. If /boot is on software RAID or another disk, remove --root-dev-only from the new ${efiMenu} before that reboot, or the host will stop at GRUB's prompt`;
}
