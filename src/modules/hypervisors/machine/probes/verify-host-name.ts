/** Verifies that the machine that answers over SSH is the intended hypervisor. A host key only proves its address. */
import { mayBeSameHost } from '../../../../common/names.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { parseLines } from './host-boot.ts';

/** Shell command that prints both host names. Libvirt, and with it Nova, uses one of them. */
export const NAMES_PROBE = 'echo "names=$(uname -n) $(hostname -f 2>/dev/null)"';

/** Why it is the wrong machine; undefined when the names match up to the first dot. */
export function whyWrongHost({ stdout }: CommandResult, hypervisor: string): string | undefined {
  const [own = 'nothing', ...others] = (parseLines(stdout).get('names') ?? '').split(' ').filter(Boolean);
  if ([own, ...others].some((name) => mayBeSameHost(name, hypervisor))) return undefined;
  return `SSH connected to a different machine, whose hostname is ${own}. Correct ssh.addresses or the DNS record of ${hypervisor}`;
}
