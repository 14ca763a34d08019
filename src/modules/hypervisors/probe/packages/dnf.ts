/** dnf and RPM, on Red Hat Enterprise Linux and its relatives. */

import { type EpochMs } from '../../../../common/time/instant.ts';
import { linesAfter, parseLines } from '../host-boot.ts';
import type { InstalledPackage, PendingUpdate, Repositories } from './host-packages.ts';
import {
  addSourcesToWanted,
  type CapturedOutput,
  captureInShell,
  dateRepositories,
  groupVersions,
  type ManagerAnswer,
  type PackageManager,
  readCaptured,
  readListAges,
  readSystem,
} from './package-manager.ts';
import { compareRpmVersions } from './versions.ts';

/** The exit code of `check-update` if there are updates. */
const HAS_UPDATES = 100;
/** Oracle's kernel, those of ELRepo, and the variants that Red Hat builds. */
const FLAVOUR = '(?:-(?:uek|ml|lt|rt|64k|debug))*';
const KERNEL_IMAGE = new RegExp(`^kernel${FLAVOUR}-core$`);
const RELEASE_PACKAGE = /^(?:almalinux|oraclelinux|redhat|rocky)-release$/;
const ROLES = {
  kernel: new RegExp(`^kernel${FLAVOUR}(?:-core|-devel|-modules.*)?$|^kmod-(?!libs|devel)|-dkms$`),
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
 * - `readable`: the error if a repository cannot be read.
 * - `updated`: the dates of the repositories, if the user cannot read them from the cache.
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
${captureInShell('readable', `${ASK_UNLOCKED} repoquery kernel`, `grep -E '^Error|[Cc]ache' | head -n 1`)}
if [ "$readable_exit" != 0 ]; then strict=; fi
if ! cat /var/cache/*dnf*/*/repodata/repomd.xml 2>/dev/null | sed -n 's/.*<timestamp>\\([0-9]*\\).*/published:\\1/p' | grep .; then
  ${captureInShell('updated', `${ASK} repoinfo`, `sed -n 's/^[ a-zA-Z-]*[Uu]pdated *: //p'`)}
fi
if [ -n "$1" ] && [ "$1" != kernel ]; then
  ${captureInShell('sources', `${ASK_UNLOCKED} repoquery --qf '%{name} %{source_name}\\n' $1`)}
  ${addSourcesToWanted('s/^[^ ]* \\([^ ]*\\)$/\\1/p')}
fi
${captureInShell('installed', `rpm -qa --qf ' %{NAME} %{EVR} %{ARCH} %{SOURCERPM} %{INSTALLTIME}\\n'`, 'grep -E " ($wanted)"')}
binaries=$(printf '%s\\n' "$answer" | grep -E " ($wanted)" | sed 's/^ \\([^ ]*\\) .*/\\1/')
if [ -n "$1$binaries" ]; then
  ${captureInShell('offered', `${ASK_UNLOCKED} repoquery --qf '%{name} %{evr}\\n' $1 $binaries`)}
fi
${captureInShell('unlocked', `${ASK_UNLOCKED} check-update`)}
if [ "$unlocked_exit" = ${HAS_UPDATES} ]; then
  ${captureInShell('pending', `${ASK} check-update`)}
  ${captureInShell('security', `${ASK_UNLOCKED} check-update --security`)}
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
  return /^(\d\S*-\S+)\.(?:x86_64|aarch64|ppc64le|s390x)(?:\+[\w-]+)?$/.exec(release)?.[1];
}

function parse(stdout: string): ManagerAnswer | undefined {
  const { exit, lines } = readCaptured('installed', stdout);
  if (exit !== 0) return undefined;
  const rows = lines.filter((line) => line.startsWith(' ')).map(parseInstalled);
  const running = parseLines(stdout).get('running');
  const images = rows.filter(({ name }) => KERNEL_IMAGE.test(name));
  // Older kernels of Oracle have no package `-core`.
  const runningImage = [...images, ...rows.filter(({ name }) => name === 'kernel-uek')].find(
    (image) => releaseOf(image) === running,
  );
  // Another flavour may be installed too, but its versions say nothing about the one that the host boots.
  const flavour = runningImage?.name ?? 'kernel-core';
  return {
    runningKernel: runningImage?.version,
    kernels: (runningImage === undefined ? images : rows.filter(({ name }) => name === flavour)).map(
      (image) => ({ release: releaseOf(image), version: image.version }),
    ),
    installed: rows,
    unfinished: findUnfinished(rows),
    repositories: parseRepositories(stdout, flavour),
  };
}

/** What `uname -r` prints for an image. Red Hat's variants add their name, unless the version has it already. */
function releaseOf({ name, version, arch }: { name: string; version: string; arch: string }): string {
  const variant = /^kernel-((?:rt|64k|debug).*)-core$/.exec(name)?.[1];
  const hasSuffix = variant !== undefined && !version.includes(`.${variant}`);
  return `${version}.${arch}${hasSuffix ? `+${variant}` : ''}`;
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

/** `flavour` is the package of the running kernel. */
function parseRepositories(stdout: string, flavour: string): Repositories {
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

  const installable = parseUpdates(allowed, flavour);
  const includingHeld = parseUpdates(unlocked, flavour);
  const hasListedUpdates = unlocked.exit === HAS_UPDATES && unlocked.lines.length > 0;
  if (hasListedUpdates && includingHeld.length === 0 && !hasObsoletes(unlocked))
    return { kind: 'unknown', why: `dnf listed its updates in an unknown form: "${unlocked.lines[0]}"` };
  const held = includingHeld.filter(({ name }) => !installable.some((update) => update.name === name));
  const securityUpdateNames = new Set(parseUpdates(security, flavour).map(({ name }) => name));
  const readable = readCaptured('readable', stdout);
  const sources = readCaptured('sources', stdout).lines.map((line) => line.split(' '));
  return {
    kind: 'known',
    pending: [...installable, ...held.map((update) => ({ ...update, isHeld: true as const }))].map(
      (update) => (securityUpdateNames.has(update.name) ? { ...update, isSecurity: true } : update),
    ),
    offered: groupVersions(offered.lines.flatMap((line) => parseOffer(line, flavour))),
    sources: Object.fromEntries(sources.filter(({ length }) => length === 2)),
    newRelease: findNewRelease(installable, readSystem('os:', stdout)),
    refreshFailure: readable.exit === 0 ? undefined : (readable.lines[0] ?? 'no error output'),
    // The cache also keeps the lists of repositories that are no longer enabled.
    listsAge: Math.min(...ages),
    ...dateRepositories(parseContentDates(stdout), stdout),
  };
}

/** The revision of a repository may be a name, so its timestamps count. dnf's own dates are exact to within a day. */
function parseContentDates(stdout: string): EpochMs[] {
  const timestamps = linesAfter('published:', stdout).map((seconds) => Number(seconds) * 1000);
  return [...timestamps, ...readCaptured('updated', stdout).lines.map((date) => Date.parse(`${date} UTC`))];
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

function hasObsoletes({ lines }: CapturedOutput): boolean {
  return OBSOLETES.test(lines.join('\n'));
}

/** `kernel-core.x86_64  5.14.0-687.24.1.el9_8  baseos`. dnf may break such a line after a long name. */
function parseUpdates({ lines }: CapturedOutput, flavour: string): PendingUpdate[] {
  const [updates = ''] = lines.join('\n').split(OBSOLETES);
  return [...updates.matchAll(/^(\S+)\.(\w+)\s+(\S+-\S+)\s+\S+ *$/gm)]
    .filter(([, , arch]) => arch !== 'src')
    .map(([, name = '', arch = '', version = '']) => ({
      name,
      version,
      arch,
      kernel: name === flavour ? releaseOf({ name, version, arch }) : undefined,
    }));
}

function parseOffer(line: string, flavour: string): (readonly [string, string])[] {
  const [, name, version = ''] = /^(\S+) (\S+-\S+)$/.exec(line) ?? [];
  // The metapackage `kernel` belongs to the standard flavour, which may not be the running one.
  if (name === undefined || name === 'kernel') return [];
  return [[name === flavour ? 'kernel' : name, version]];
}
