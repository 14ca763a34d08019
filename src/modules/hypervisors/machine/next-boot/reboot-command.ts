/** The states of a host in which the default reboot command would bypass the boot loader. */
import { REBOOT_COMMAND } from '../../options/reboot-options.ts';
import { linesAfter } from '../probes/host-boot.ts';

/** Shell script that looks for these states. Changes nothing, and needs no root. */
export const BOOT_LOADER_BYPASS_PROBE = `
if cat /proc/self/mountinfo 2>/dev/null | grep -q ' /run/nextroot '; then echo shortcut:soft-reboot; fi
if [ "$(cat /sys/kernel/kexec_loaded 2>/dev/null)" = 1 ]; then echo shortcut:kexec; fi`;

/**
 * Why `command` may not start the kernel that the boot loader names; undefined if it does. Newer versions of systemd
 * take either shortcut by themselves, and the variables that prevent this do not pass through sudo. A site that has its
 * own command is responsible for what it does.
 */
export function whyNoFullReboot(stdout: string, command: string | undefined): string | undefined {
  if (command !== REBOOT_COMMAND) return undefined;
  const shortcuts = linesAfter('shortcut:', stdout);
  if (shortcuts.includes('soft-reboot'))
    return '/run/nextroot is mounted, so systemd would do a soft reboot and keep the running kernel; unmount it, or set the option reboot';
  if (shortcuts.includes('kexec'))
    return 'a kernel is loaded for kexec, so systemd may start that kernel instead of the boot loader; run `kexec -u` on the host, or set the option reboot';
  return undefined;
}
