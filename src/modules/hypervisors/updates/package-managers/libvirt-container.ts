/**
 * Reads the versions of QEMU and libvirt in their container, and whether the guests are running them. Guests outlive the
 * container that started them, so those that are older than its libvirt daemon are asked for their own version.
 */
import { linesAfter } from '../../machine/probes/host-boot.ts';
import { QEMU_PIDS } from '../../machine/probes/host-guests.ts';
import { AS_ROOT, LIBVIRT_PLACES, NO_SUDO_RULE } from '../../machine/probes/libvirt-places.ts';
import type { InstalledPackage, LibvirtContainer, PackageManagerName } from './host-packages.ts';
import { PACKAGE_MANAGERS } from './package-managers.ts';
import { EMULATORS } from './package-roles.ts';
import { readSystem } from './probe-output.ts';
import { withoutRebuild } from './versions.ts';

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
  ${runQuery(enter, QUERIES.apt)} | sed 's/^/container_apt:/'
  ${runQuery(enter, QUERIES.dnf)} | sed 's/^/container_dnf:/'
`,
);

/** No rule of sudo-rs matches an argument with blanks, so a site may allow the query with slashes between its fields instead. */
function runQuery(enter: string, query: string): string {
  const withSlashes = `${enter} ${query.replaceAll('} ', '}/')} | tr / ' '`;
  return `{ ${enter} ${query}; [ $? != ${NO_SUDO_RULE} ] || ${withSlashes}; } | tr ';' '\\n'`;
}

/** This script changes nothing. The processes come last, so that a container that is replaced meanwhile proves nothing. */
export const CONTAINER_PROBE = `if ${CONTAINER_BRANCHES.join('elif ')}fi 2>/dev/null
cat /proc/[0-9]*/stat 2>/dev/null | grep -E '^[0-9]+ [(](libvirtd|virtqemud)[)] [^Z]' | sed 's/^/daemon_stat:/'
for pid in $(${QEMU_PIDS}); do cat /proc/$pid/stat 2>/dev/null | sed 's/^/guest_stat:/'; done`;

/**
 * The command that reads the version in the program of each guest that an earlier container may have started, or
 * undefined if there is none. It searches the program instead of running it. Sites have it in sudoers, so never change it.
 * The first file is only there for that rule: sudo-rs allows no `/proc/*`, but `/proc/version *`, which permits less.
 */
export function olderGuestsProbe(stdout: string, bootedAt: number): readonly string[] | undefined {
  const programs = listOlderGuests(stdout, bootedAt).map((pid) => `/proc/${pid}/exe`);
  const script = `${AS_ROOT} grep -sHa -m1 QEMU.emulator.version -- /proc/version "$@" | tr -d '\\0' | sed 's/^/guest_program:/'`;
  return programs.length === 0 ? undefined : ['sh', '-c', script, 'older-guests', ...programs];
}

/** The process IDs of the guests that are older than libvirt's daemon, or than the installation of QEMU beside it. */
function listOlderGuests(stdout: string, bootedAt: number): number[] {
  const qemu = readPackages(stdout).rows.find(({ isQemu }) => isQemu);
  if (qemu === undefined) return [];
  const daemonStart = Math.max(...linesAfter('daemon_stat:', stdout).map(secondsAfterBoot));
  return linesAfter('guest_stat:', stdout)
    .filter(
      (stat) => secondsAfterBoot(stat) < daemonStart || bootedAt + secondsAfterBoot(stat) <= qemu.installedAt,
    )
    .map((stat) => Number.parseInt(stat, 10));
}

function readPackages(stdout: string) {
  const readRows = (manager: string) =>
    linesAfter(`container_${manager}:`, stdout).filter((line) => /^\S+ \S+ \d+$/.test(line));
  const manager: PackageManagerName = readRows('apt').length > 0 ? 'apt' : 'dnf';
  const rows = readRows(manager).map((row) => {
    const [binary = '', version = '', time] = row.split(' ');
    return { isQemu: EMULATORS.includes(binary), version, installedAt: Number(time) };
  });
  return { manager, rows };
}

/**
 * The versions of QEMU among the guests and the container, oldest first, or undefined unless that of every guest is known. A
 * program has `(Debian 1:7.2+dfsg-7+deb12u18)` after its version, or `(qemu-kvm-9.1.0-29.el9_7.6)` without the epoch.
 */
function listRunningQemus(
  stdout: string,
  bootedAt: number,
  { manager, version: installed }: { readonly manager: PackageManagerName; readonly version: string },
): string[] | undefined {
  const [prefix, epoch] =
    manager === 'apt' ? ['Debian ', ''] : ['qemu-kvm-', /^\d+:/.exec(installed)?.[0] ?? ''];
  const versions = [installed];
  for (const pid of listOlderGuests(stdout, bootedAt)) {
    const [banner = ''] = linesAfter(`guest_program:/proc/${pid}/exe:`, stdout);
    const version = new RegExp(`QEMU emulator version \\S+ \\(${prefix}(\\d[^\\s()]*)\\)`).exec(banner)?.[1];
    if (version === undefined) return undefined;
    versions.push(`${epoch}${version}`);
  }
  return [...new Set(versions)].toSorted(PACKAGE_MANAGERS[manager].compare);
}

/** The name under which the container's QEMU or libvirt is listed among the packages of its host. */
export function nameInContainer(role: 'qemu' | 'libvirt'): string {
  return `container/${role}`;
}

/** The container's QEMU as part of an update. A rebuild is the same version. */
export function asImageVersion(qemu: string): string {
  return `${nameInContainer('qemu')} ${withoutRebuild(qemu)}`;
}

/**
 * Parses the output of both probes. For a package in a container, `atBoot` is the version that is in use: the oldest
 * among the guests in the case of QEMU, and that of all daemons in the case of libvirt.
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

  const { manager, rows } = readPackages(stdout);
  const qemu = rows.find(({ isQemu }) => isQemu);
  const qemusInUse = qemu && listRunningQemus(stdout, bootedAt, { manager, version: qemu.version });
  const installed = rows.map(({ isQemu, version, installedAt }): InstalledPackage => {
    const name = nameInContainer(isQemu ? 'qemu' : 'libvirt');
    const ofDaemons = installedAt < Math.min(...daemonStarts) ? version : undefined;
    const running = isQemu ? qemusInUse?.[0] : ofDaemons;
    const atBoot = running === undefined ? undefined : { version: running, sourceVersion: running };
    return { name, source: name, version, sourceVersion: version, installedAt, atBoot };
  });
  const isReadable = installed.length > 0 && linesAfter('container_os:ID=', stdout).length > 0;
  if (!isReadable) return { libvirtContainer: { hasStartedAllGuests }, installed: [] };
  const image = { manager, system: readSystem('container_os:', stdout) } as const;
  return { libvirtContainer: { image, hasStartedAllGuests, qemusInUse }, installed };
}

/** Field 22 of /proc/PID/stat. The second field, the name, may contain blanks and brackets. */
function secondsAfterBoot(stat: string): number {
  return Number(stat.slice(stat.lastIndexOf(') ') + 2).split(' ')[19]) / TICKS_PER_SECOND;
}
