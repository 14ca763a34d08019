/** Finds the boot ID of the machine that this process runs on. Its containers have the same one. */
import { readFileSync } from 'node:fs';

/** Undefined on a system without that file, which is then no hypervisor. */
export function readOwnBootId(): string | undefined {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    return undefined;
  }
}
