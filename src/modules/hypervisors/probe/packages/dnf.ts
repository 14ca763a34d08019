/** dnf and RPM, on Red Hat Enterprise Linux and its relatives. */

import { parseLines } from '../host-boot.ts';
import type { InstalledPackage, PendingUpdate, Repositories } from './host-packages.ts';
import {
  type Captured,
  capture,
  groupVersions,
  type ManagerAnswer,
  type PackageManager,
  readCaptured,
  readListAges,
  readSystem,
  wantSources,
} from './package-manager.ts';
import { compareRpmVersions } from './versions.ts';

/** The exit code of `check-update` if there are updates. */
const HAS_UPDATES = 100;
const KERNEL_IMAGE = /^kernel(?:-uek)?-core$/;
const RELEASE_PACKAGE = /^(?:almalinux|oraclelinux|redhat|rocky)-release$/;
const ROLES = {
  kernel: /^kernel(?:-uek)?(?:-core|-devel|-modules.*)?$|^kmod-(?!libs|devel)|-dkms$/,
  qemu: /^qemu(?!-guest-agent)(?:-|$)/,
  libvirt: /^libvirt(?:-|$)/,
  // The microcode for AMD processors is a part of linux-firmware.
  microcode: /^(?:microcode_ctl|amd-ucode-firmware|linux-firmware)$/,
};

/** dnf would otherwise leave out a repository that it cannot read, and report that there are no updates. */
const STRICT = '--setopt=*.skip_if_unavailable=False';
/**
 * Reads root's copy of the metadata, so that no user downloads another. `PROBE` sets the variables. Without `$no_wait`,
 * dnf 5 would wait for a running installation.
 */
const ASK = '$dnf --quiet --cacheonly $no_wait $strict';
/** Also shows what version locks and `exclude` hide. dnf 4 says `all`, and dnf 5 says `*`. */
const ASK_UNLOCKED = `${ASK} --disableplugin=versionlock '--setopt=disable_excludes=all,*'`;

/**
 * `$1` has the package names to ask about, `$wanted` is a regular expression for the installed packages to list, and
 * `$refresh_exit` is set if the lists were just refreshed. Each `capture` prints a section for `parse`, and sets
 * `$answer` and `$SECTION_exit`:
 *
 * - `advisories`: one security advisory for the kernel, or the error if a repository cannot be read.
 * - `sources`: the source packages of the names. They are added to `$wanted`.
 * - `installed` and `offered`: the installed and the available versions of the wanted packages.
 * - `unlocked`, `pending` and `security`: all updates, those that no version lock hides, and the security updates.
 *
 * dnf is asked through sudo where a rule allows that, because other users cannot read root's metadata if it is signed
 * or if root has a strict umask. They still see the age of its folders. If a repository cannot be read, dnf is asked
 * again with the site's own settings, which may declare that repository optional.
 */
const PROBE = `
if [ -e /run/ostree-booted ]; then echo "image=yes"; fi
if command -v dnf5 >/dev/null 2>&1; then no_wait=--setopt=skip_system_repo_lock=True; fi
dnf=dnf
if { sudo -n -l dnf && sudo -n dnf --version; } >/dev/null 2>&1; then dnf='sudo -n dnf'; fi
if [ -n "$refresh_exit" ] && [ "$refresh_exit" != 0 ]; then $dnf makecache --refresh >/dev/null 2>&1; fi
stat -c 'lists:%Y' /var/cache/*dnf*/*/repodata/*primary* 2>/dev/null || stat -c 'lists:%Y' /var/cache/*dnf*/*-*/ 2>/dev/null
strict='${STRICT}'
${capture('advisories', `${ASK_UNLOCKED} updateinfo list --all --security`, `grep -E '^Error|[Cc]ache| kernel-' | head -n 1`)}
if [ "$advisories_exit" != 0 ]; then strict=; fi
if [ -n "$1" ] && [ "$1" != kernel ]; then
  ${capture('sources', `${ASK_UNLOCKED} repoquery --qf '%{name} %{source_name}\\n' $1`)}
  ${wantSources('s/^[^ ]* \\([^ ]*\\)$/\\1/p')}
fi
${capture('installed', `rpm -qa --qf ' %{NAME} %{EVR} %{ARCH} %{SOURCERPM} %{INSTALLTIME}\\n'`, 'grep -E " ($wanted)"')}
if [ -n "$1" ]; then
  binaries=$(printf '%s\\n' "$answer" | grep -E " ($wanted)" | sed 's/^ \\([^ ]*\\) .*/\\1/')
  ${capture('offered', `${ASK_UNLOCKED} repoquery --qf '%{name} %{evr}\\n' $1 $binaries`)}
fi
${capture('unlocked', `${ASK_UNLOCKED} check-update`)}
if [ "$unlocked_exit" = ${HAS_UPDATES} ]; then
  ${capture('pending', `${ASK} check-update`)}
  ${capture('security', `${ASK_UNLOCKED} check-update --security`)}
fi`;

export const dnf: PackageManager = {
  isThere: 'command -v dnf >/dev/null 2>&1',
  probe: PROBE,
  parse,
  locks: '/var/lib/rpm/.rpm.lock /usr/lib/sysimage/rpm/.rpm.lock',
  kernelVersion,
  compare: compareRpmVersions,
  branch,
  roles: ROLES,
  refresh: ['makecache', '--refresh', STRICT],
  download: (updates) => ['upgrade', '--assumeyes', '--downloadonly', ...nameWithVersions(updates)],
  install: (updates) => ['upgrade', '--assumeyes', ...nameWithVersions(updates)],
  program: 'dnf',
  environment: [],
  repair: 'dnf remove --duplicates',
};

function nameWithVersions(updates: readonly PendingUpdate[]): string[] {
  return updates.map(({ name, version, arch }) => `${name}-${version}.${arch}`);
}

/** Returns the minor release in a version, such as `el9_8`, or `el8.10` in a module. Each gets its fixes separately. */
function branch(version: string): string | undefined {
  return /(?<=module[+_])el\d+\.\d+|(?<=\.)(?:el|fc)\d\w*/.exec(version)?.[0];
}

function kernelVersion(release: string): string | undefined {
  return /^(\d\S*-\S+)\.(?:x86_64|aarch64|ppc64le|s390x)(?:\+\w+)?$/.exec(release)?.[1];
}

function parse(stdout: string): ManagerAnswer | undefined {
  const { exit, lines } = readCaptured('installed', stdout);
  if (exit !== 0) return undefined;
  const rows = lines.filter((line) => line.startsWith(' ')).map(parseInstalled);
  return {
    runningKernel: kernelVersion(parseLines(stdout).get('running') ?? ''),
    kernels: rows
      .filter(({ name }) => KERNEL_IMAGE.test(name))
      .map(({ version, arch }) => ({ release: `${version}.${arch}`, version })),
    installed: rows,
    unfinished: findUnfinished(rows),
    repositories: parseRepositories(stdout),
  };
}

/** RPM removes the old version of a package last, so an interrupted update leaves both. */
function findUnfinished(installed: readonly { readonly name: string; readonly arch: string }[]): string[] {
  const copies = Map.groupBy(installed, ({ name, arch }) => `${name}.${arch}`);
  const duplicated = [...copies.values()].flatMap(([, second]) => second?.name ?? []);
  // Kernels and their modules are meant to be installed in several versions.
  return duplicated.filter((name) => !/^(?:kernel|kmod-)/.test(name));
}

function parseInstalled(line: string): InstalledPackage & { readonly arch: string } {
  const [name = '', version = '', arch = '', file = '', time] = line.trim().split(' ');
  const [, source = name, built = ''] = /^(.+)-([^-]+-[^-]+)\.src\.rpm$/.exec(file) ?? [];
  // The name of a source package's file lacks the epoch.
  const sourceVersion = version.replace(/^(\d+:)?.*/, (_, epoch = '') => `${epoch}${built}`);
  return { name, version, arch, source, sourceVersion, installedAt: Number(time) || Number.MAX_SAFE_INTEGER };
}

function parseRepositories(stdout: string): Repositories {
  if (parseLines(stdout).has('image'))
    return { kind: 'unknown', why: 'the host is updated by images, not by dnf' };
  // `unlocked` lists the updates as if there were no version locks, and `allowed` those that dnf would install.
  const unlocked = readCaptured('unlocked', stdout);
  const allowed = readCaptured('pending', stdout);
  const security = readCaptured('security', stdout);
  const offered = readCaptured('offered', stdout);
  const failed = [unlocked, allowed, security, offered].find(
    ({ exit = 0 }) => exit !== 0 && exit !== HAS_UPDATES,
  );
  if (failed !== undefined)
    return { kind: 'unknown', why: `dnf failed with "${failed.lines.at(-1) ?? 'no error output'}"` };
  const ages = readListAges(stdout);
  if (ages.length === 0) return { kind: 'unknown', why: 'dnf has no package lists' };

  const installable = parseUpdates(allowed);
  const includingHeld = parseUpdates(unlocked);
  const hasListedUpdates = unlocked.exit === HAS_UPDATES && unlocked.lines.length > 0;
  if (hasListedUpdates && includingHeld.length === 0 && !hasObsoletes(unlocked))
    return { kind: 'unknown', why: `dnf listed its updates in an unknown form: "${unlocked.lines[0]}"` };
  const held = includingHeld.filter(({ name }) => !installable.some((update) => update.name === name));
  const securityUpdateNames = new Set(parseUpdates(security).map(({ name }) => name));
  const advisories = readCaptured('advisories', stdout);
  const sources = readCaptured('sources', stdout).lines.map((line) => line.split(' '));
  return {
    kind: 'known',
    pending: [...installable, ...held.map((update) => ({ ...update, isHeld: true as const }))].map(
      (update) => (securityUpdateNames.has(update.name) ? { ...update, isSecurity: true } : update),
    ),
    offered: groupVersions(offered.lines.flatMap(parseOffer)),
    sources: Object.fromEntries(sources.filter(({ length }) => length === 2)),
    // Only the kernel's advisories count, because an extra repository may mark its updates where the distribution does not.
    marksSecurity: advisories.exit === 0 && advisories.lines.length > 0,
    newRelease: findNewRelease(installable, readSystem('os:', stdout)),
    refreshFailure: advisories.exit === 0 ? undefined : (advisories.lines[0] ?? 'no error output'),
    // The cache also keeps the lists of repositories that are no longer enabled.
    listsAge: Math.min(...ages),
  };
}

/** Finds a later minor release of the distribution in the version of its release package or of its kernel. */
function findNewRelease(updates: readonly PendingUpdate[], system: string): string | undefined {
  const currentRelease = / (\d+\.\d+)$/.exec(system)?.[1];
  if (currentRelease === undefined) return undefined;
  const releases = updates.flatMap(({ name, version = '', kernel = '' }) => {
    if (RELEASE_PACKAGE.test(name)) return /\d+\.\d+/.exec(version)?.[0] ?? [];
    return /(?<=\.el)\d+_\d+/.exec(kernel)?.[0].replace('_', '.') ?? [];
  });
  return releases.find((release) => compareRpmVersions(release, currentRelease) > 0);
}

const OBSOLETES = /^Obsoleting packages/im;

function hasObsoletes({ lines }: Captured): boolean {
  return OBSOLETES.test(lines.join('\n'));
}

/** `kernel-core.x86_64  5.14.0-687.24.1.el9_8  baseos`. dnf may break such a line after a long name. */
function parseUpdates({ lines }: Captured): PendingUpdate[] {
  const [updates = ''] = lines.join('\n').split(OBSOLETES);
  return [...updates.matchAll(/^(\S+)\.(\w+)\s+(\S+-\S+)\s+\S+ *$/gm)]
    .filter(([, , arch]) => arch !== 'src')
    .map(([, name = '', arch = '', version = '']) => ({
      name,
      version,
      arch,
      kernel: KERNEL_IMAGE.test(name) ? `${version}.${arch}` : undefined,
    }));
}

function parseOffer(line: string): (readonly [string, string])[] {
  const [, name, version = ''] = /^(\S+) (\S+-\S+)$/.exec(line) ?? [];
  if (name === undefined) return [];
  return [[KERNEL_IMAGE.test(name) ? 'kernel' : name, version]];
}
