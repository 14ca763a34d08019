/** The one command that asks a host about its packages, its pending updates and its mitigations. */
import { shellQuote } from '../../../../common/text/shell-quote.ts';
import { BOOT_PROBE } from '../../machine/probes/host-boot.ts';
import { LIBVIRT_PLACES } from '../../machine/probes/libvirt-places.ts';
import { CONTAINER_PROBE } from './libvirt-container.ts';
import { lockProbe } from './package-lock.ts';
import { mayRunAsRoot, PACKAGE_MANAGERS, packageCommandAsRoot } from './package-managers.ts';
import { captureInShell } from './probe-output.ts';

export interface PackageQuestion {
  /** The packages whose versions are wanted, besides those with a role. `kernel` asks for the kernels on offer. */
  readonly names: readonly string[];
  /** Shell commands whose exit codes are wanted. */
  readonly checks: readonly string[];
  readonly refresh: Refresh;
  /** With `all`, the updates that cannot be resolved are marked. */
  readonly install?: 'needed' | 'all' | undefined;
}

/** Whether the package lists are refreshed first, which needs root. `private` leaves the host's own lists alone. */
export type Refresh = boolean | 'private';

/** A refresh that fails in one of these ways says nothing about the repositories. */
export const LOCAL_FAULT = 'Could not get lock|No space left|Read-only file system';

/** This pattern matches the beginning of the name of every package that has a role. */
const ROLE_PREFIXES =
  'linux-|kernel|qemu|libvirt|microcode|intel-microcode|amd64-microcode|amd-ucode|kmod-|[^ ]*-dkms';

const { host: _, ...CONTAINER_PLACES } = LIBVIRT_PLACES;

/** One branch of a shell `if` for each package manager, without the leading `if` or `elif`. */
const MANAGER_BRANCHES = Object.entries(PACKAGE_MANAGERS).map(([name, manager]) => {
  const asRoot = (...args: readonly string[]) =>
    packageCommandAsRoot(manager, args).map(shellQuote).join(' ');
  const { options, refresh: more, input = '' } = manager.privateLists;
  const refreshPrivately = `echo '${input}' | LC_ALL=C ${asRoot(...options, ...manager.refresh, ...more)}`;
  // The lock is read twice, because an installation may begin or end while the packages are being listed.
  return `${manager.isThere}; then
echo manager=${name}
if [ "$3" = refresh ]; then
${captureInShell('refresh', asRoot(...manager.refresh))}
elif [ "$3" = private ] && { ${mayRunAsRoot(manager)}; }; then
${captureInShell('refresh', refreshPrivately)}
if printf '%s\\n' "$answer" | grep -qE '${LOCAL_FAULT}'; then refresh_exit=; else private=yes; fi
fi
${lockProbe(manager.locks)}${manager.probe}
${lockProbe(manager.locks)}
`;
});

/**
 * Apart from refreshing the package lists, this script changes nothing. `packageProbe` builds its arguments:
 *
 * - `$1`: the package names to ask about, separated by blanks.
 * - `$2`: a regular expression for the installed packages to list.
 * - `$3`: `refresh` or `private` if the host's own or the private package lists are to be refreshed first.
 * - `$4`: shell code that runs the checks of the question, and asks libvirt's container.
 */
export const PACKAGE_PROBE = `${BOOT_PROBE}
cat /etc/os-release | sed 's/^/os:/'
wanted=$2
if ${MANAGER_BRANCHES.join('elif ')}fi
echo "now=$(date +%s)"
if grep -sH . /proc/[0-9]*/comm | grep -aqE '/comm:(conmon|containerd-shim)'; then echo containers=other; fi
${Object.values(CONTAINER_PLACES)
  .map(({ isThere }) => `if ${isThere}; then echo containers=libvirt; container=yes; fi`)
  .join('\n')}
cat /proc/cpuinfo 2>/dev/null | sed -n 's/^vendor_id.*: /cpu=/p' | head -n 1
cat /proc/modules 2>/dev/null | grep '([A-Z]*O[A-Z]*)$' | grep -v 'K[A-Z]*)$' | sed 's/^\\([^ ]*\\) .*/out_of_tree:\\1/'
echo "boot_df=$(df -Pk /boot 2>/dev/null | tail -n 1)"
stat -c 'boot_file:%s' /boot/*-"$(uname -r)"* 2>/dev/null
sh -c "$4" checks "$container"
echo packages=listed`;

export function packageProbe(question: PackageQuestion): readonly string[] {
  const { names, checks, refresh } = question;
  const pattern = [ROLE_PREFIXES, ...names.map((name) => name.replaceAll(/[.+]/g, '[$&]'))].join('|');
  const runChecks = checks.map((check) => `sh -c ${shellQuote(check)} >/dev/null 2>&1; echo "check:$?"`);
  const askContainer = `if [ -n "$1" ]; then\n${CONTAINER_PROBE}\nfi`;
  const args = [
    names.join(' '),
    pattern,
    refresh === true ? 'refresh' : refresh || '',
    [...runChecks, askContainer].join('\n'),
  ];
  return ['sh', '-c', PACKAGE_PROBE, 'packages', ...args];
}
