/**
 * Reads the versions of QEMU and libvirt in their container, and whether the guests are running them. Guests outlive the
 * container that started them, so its version counts only for the guests that are younger than its libvirt daemon.
 */
import { linesAfter } from '../../machine/probes/host-boot.ts';
import { QEMU_PIDS } from '../../machine/probes/host-guests.ts';
import { LIBVIRT_PLACES } from '../../machine/probes/libvirt-places.ts';
import type { InstalledPackage, LibvirtContainer } from './host-packages.ts';
import { EMULATORS } from './package-roles.ts';
import { readSystem } from './probe-output.ts';

/** Sites have these commands in sudoers, so never change them. Each prints `NAME VERSION TIME;` for a package. */
const QUERIES = {
  apt: `dpkg-query -W -f '\${Package} \${Version} \${db-fsys:Last-Modified};' qemu-system-x86 qemu-system-arm libvirt0`,
  dnf: `rpm -q --qf '%{NAME} %{EVR} %{INSTALLTIME};' qemu-kvm-core libvirt-libs`,
};
const TICKS_PER_SECOND = 100;

const { podman, docker, pod } = LIBVIRT_PLACES;
/** One branch of a shell `if` for each kind of container, without the leading `if` or `elif`. */
const CONTAINER_BRANCHES = [podman, docker, pod].map(
  ({ isThere, enter }) => `${isThere}; then
  ${enter} cat /etc/os-release | sed 's/^/container_os:/'
  ${enter} ${QUERIES.apt} | tr ';' '\\n' | sed 's/^/container_apt:/'
  ${enter} ${QUERIES.dnf} | tr ';' '\\n' | sed 's/^/container_dnf:/'
`,
);

/** This script changes nothing. The processes come last, so that a container that is replaced meanwhile proves nothing. */
export const CONTAINER_PROBE = `if ${CONTAINER_BRANCHES.join('elif ')}fi 2>/dev/null
cat /proc/[0-9]*/stat 2>/dev/null | grep -E '^[0-9]+ [(](libvirtd|virtqemud)[)] [^Z]' | sed 's/^/daemon_stat:/'
for pid in $(${QEMU_PIDS}); do cat /proc/$pid/stat 2>/dev/null | sed 's/^/guest_stat:/'; done`;

/** The name under which the container's QEMU or libvirt is listed among the packages of its host. */
export function nameInContainer(role: 'qemu' | 'libvirt'): string {
  return `container/${role}`;
}

/**
 * Parses the output of `CONTAINER_PROBE`. For a package in a container, `atBoot` means that the version is in use: by
 * all guests in the case of QEMU, and by all daemons in the case of libvirt.
 */
export function parseContainer(
  stdout: string,
  bootedAt: number,
): { readonly libvirtContainer: LibvirtContainer; readonly installed: readonly InstalledPackage[] } {
  const readStartTimes = (prefix: string) =>
    linesAfter(prefix, stdout).map((stat) => bootedAt + secondsAfterBoot(stat));
  const daemonStarts = readStartTimes('daemon_stat:');
  // A user who cannot see the daemon cannot see the guests either.
  if (daemonStarts.length === 0) return { libvirtContainer: { hasStartedAllGuests: false }, installed: [] };
  const firstGuestStart = Math.min(...readStartTimes('guest_stat:'));
  const hasStartedAllGuests = firstGuestStart >= Math.max(...daemonStarts);

  const readRows = (manager: string) =>
    linesAfter(`container_${manager}:`, stdout).filter((line) => /^\S+ \S+ \d+$/.test(line));
  const manager = readRows('apt').length > 0 ? 'apt' : 'dnf';
  const installed = readRows(manager).map((row): InstalledPackage => {
    const [binary = '', version = '', time] = row.split(' ');
    const isQemu = EMULATORS.includes(binary);
    const name = nameInContainer(isQemu ? 'qemu' : 'libvirt');
    const installedAt = Number(time);
    const isRunning = isQemu
      ? hasStartedAllGuests && installedAt < firstGuestStart
      : installedAt < Math.min(...daemonStarts);
    const versions = { version, sourceVersion: version };
    return { name, source: name, ...versions, installedAt, atBoot: isRunning ? versions : undefined };
  });
  const isReadable = installed.length > 0 && linesAfter('container_os:ID=', stdout).length > 0;
  if (!isReadable) return { libvirtContainer: { hasStartedAllGuests }, installed: [] };
  const image = { manager, system: readSystem('container_os:', stdout) } as const;
  return { libvirtContainer: { image, hasStartedAllGuests }, installed };
}

/** Field 22 of /proc/PID/stat. The second field, the name, may contain blanks and brackets. */
function secondsAfterBoot(stat: string): number {
  return Number(stat.slice(stat.lastIndexOf(') ') + 2).split(' ')[19]) / TICKS_PER_SECOND;
}
