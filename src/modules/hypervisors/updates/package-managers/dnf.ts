/** dnf and RPM, on Red Hat Enterprise Linux and its relatives. */

import { asTyped } from '../../../../common/text/shell-quote.ts';
import { parseLines } from '../../machine/probes/host-boot.ts';
import { compareRpmVersions } from '../../names/versions.ts';
import { LIST_KEPT_FILES, OLDER_RPM_KERNELS, VERIFY_FILES } from './dnf-kept-kernels.ts';
import { HAS_UPDATES, parseRepositories, toKernelRelease } from './dnf-repositories.ts';
import type { InstalledPackage, PendingUpdate } from './host-packages.ts';
import type { ManagerAnswer, PackageManager, Transaction } from './package-manager.ts';
import { addSourcesToWanted, captureInShell, readCaptured } from './probe-output.ts';

/** Oracle's kernel, those of ELRepo, and the variants that Red Hat builds. */
const FLAVOUR = '(?:-(?:uek|ml|lt|rt|64k|debug))*';

const KERNEL_IMAGE = new RegExp(`^kernel${FLAVOUR}-core$`);

const ROLES = {
  kernel: new RegExp(
    `^kernel${FLAVOUR}(?:-core|-devel|-devel-matched|-modules.*)?$|^kmod-(?!libs|devel)|-dkms$`,
  ),
  qemu: /^qemu(?!-guest-agent)(?:-|$)/,
  libvirt: /^libvirt(?:-|$)/,
  // The microcode for AMD processors is a part of linux-firmware.
  microcode: /^(?:microcode_ctl|amd-ucode-firmware|linux-firmware)$/,
};

/** dnf would otherwise leave out a repository that it cannot read, and report that there are no updates. */
const STRICT = '--setopt=*.skip_if_unavailable=False';

/** With this, a repository that cannot be read costs only its own packages. */
const LENIENT = '--setopt=*.skip_if_unavailable=True';

const SOLVE = ['--cacheonly', LENIENT, '--setopt=best=False', 'upgrade', '--assumeno'];

/**
 * dnf 5 applies `--refresh` while it reads its arguments, and only to the cache that it knows of by then. Another cache,
 * such as the private one or that of dnf.conf, would keep its old lists.
 */
export const FRESH_LISTS = ['--refresh', '--setopt=*.metadata_expire=0'];

const REFRESH = ['makecache', ...FRESH_LISTS];

const PRIVATE = ['cachedir', 'system_cachedir'].map((name) => `--setopt=${name}=/var/cache/nightshift`);

/**
 * Reads root's copy of the metadata, so that no user downloads another. `PROBE` sets the variables. Without `$no_wait`,
 * dnf 5 would wait for a running installation.
 */
const ASK = '$dnf --quiet --cacheonly $no_wait $strict';

/**
 * Also shows what version locks and `exclude` hide. `includepkgs` stays in force, because it chooses between
 * repositories. Only dnf 5 cannot ignore its locks without ignoring that too, which `$no_locks` does if there are any.
 */
const NO_EXCLUDES = `--disableplugin=versionlock --setopt=excludepkgs= '--setopt=*.excludepkgs=' $no_locks`;
const ASK_UNLOCKED = `${ASK} ${NO_EXCLUDES}`;

/**
 * `$1` has the package names to ask about, `$wanted` is a regular expression for the installed packages to list, and
 * `$refresh_exit` is set if the lists were just refreshed. Each `capture` prints a section for `parse`, and sets
 * `$answer` and `$SECTION_exit`:
 *
 * - `readable`: the error if a repository cannot be read.
 * - `updated`: the dates of the repositories, if the user cannot read them from the cache.
 * - `sources`: the source packages of the names. They are added to `$wanted`.
 * - `installed` and `offered`: the installed and the available versions of the wanted packages.
 * - `suppliers` and `refreshed`, after a failed refresh: the repositories that have such versions by the host's own lists,
 *   and a refresh of only those.
 * - `unlocked`, `pending` and `security`: all updates, those that no version lock hides, and the security updates.
 *
 * dnf is asked through sudo where a rule allows that, because other users cannot read root's metadata if it is signed
 * or if root has a strict umask. They still see the age of its folders. If a repository cannot be read, dnf is asked
 * again without it.
 */
const PROBE = `
if [ -e /run/ostree-booted ]; then echo "image=yes"; fi
${LIST_KEPT_FILES}
if command -v dnf5 >/dev/null 2>&1; then
  no_wait=--setopt=skip_system_repo_lock=True
  if cat /etc/dnf/versionlock.toml 2>/dev/null | grep -q '^ *name'; then no_locks='--setopt=disable_excludes=all,*'; fi
fi
dnf=dnf; cache="/var/cache/*dnf*"
if { sudo -n -l dnf && sudo -n dnf --version; } >/dev/null 2>&1; then dnf='sudo -n dnf'; fi
own_dnf=$dnf
if [ -z "$private" ]; then
  if [ -n "$refresh_exit" ] && [ "$refresh_exit" != 0 ]; then $dnf ${asTyped([...REFRESH, LENIENT])} >/dev/null 2>&1; fi
elif [ "$refresh_exit" = 0 ] || $dnf ${PRIVATE.join(' ')} --assumeyes ${asTyped([...REFRESH, LENIENT])} >/dev/null 2>&1; then
  echo lists=private; echo "lists:$(date +%s)"; dnf="$dnf ${PRIVATE.join(' ')}"; cache="/var/cache/nightshift"
fi
stat -c 'lists:%Y' $cache/*/repodata/*primary* 2>/dev/null || stat -c 'lists:%Y' $cache/*-*/ 2>/dev/null
strict='${STRICT}'
${captureInShell('readable', `${ASK_UNLOCKED} repoquery kernel`, `grep -E '^Error|[Cc]ache' | head -n 1`)}
if [ "$readable_exit" != 0 ]; then strict='${LENIENT}'; fi
if ! cat $cache/*/repodata/repomd.xml 2>/dev/null | sed -n 's/.*<timestamp>\\([0-9]*\\).*/published:\\1/p' | grep .; then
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
if [ -n "$refresh_exit" ] && [ "$refresh_exit" != 0 ]; then
  ${captureInShell('suppliers', `$own_dnf --quiet --cacheonly $no_wait '${STRICT}' ${NO_EXCLUDES} repoquery --qf 'repo=%{repoid}\\n' $1 $binaries`)}
  only=$(printf '%s\\n' "$answer" | sed -n 's/^repo=/--repo=/p' | sort -u)
  if [ "$suppliers_exit" = 0 ] && [ -n "$only" ]; then
    ${captureInShell('refreshed', `$dnf $only ${asTyped([...REFRESH, STRICT])}`)}
  fi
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
  hasRefreshedSuppliers: (stdout) => readCaptured('refreshed', stdout).exit === 0,
  solver: {
    withLocks: SOLVE,
    withoutLocks: ['--disableplugin=versionlock', '--setopt=disable_excludes=all,*', ...SOLVE],
    listSkipped,
  },
  ownerQuery: 'rpm -qf',
  locks: '/var/lib/rpm/.rpm.lock /usr/lib/sysimage/rpm/.rpm.lock',
  kernelVersion,
  compare: compareRpmVersions,
  branch,
  olderKernels: OLDER_RPM_KERNELS,
  roles: ROLES,
  refresh: [...REFRESH, STRICT],
  // Each cache has its own copy of the keys of signed metadata, which dnf asks to import.
  privateLists: { options: PRIVATE, refresh: ['--assumeyes'] },
  download: (updates) => ['upgrade', '--assumeyes', '--downloadonly', LENIENT, ...nameWithVersions(updates)],
  blames,
  install: (updates) => ['upgrade', '--assumeyes', LENIENT, ...nameWithVersions(updates)],
  simulation: {
    needsRoot: true,
    adapt: (args) => ['--cacheonly', ...args.map((arg) => (arg === '--assumeyes' ? '--assumeno' : arg))],
    parse: parseTransaction,
  },
  program: 'dnf',
  environment: [],
  repair: 'dnf remove --duplicates',
};

function nameWithVersions(updates: readonly PendingUpdate[]): string[] {
  const names = updates.map(({ name, version, arch, file }) => file ?? `${name}-${version}.${arch}`);
  return updates.some(({ file }) => file !== undefined) ? [VERIFY_FILES, ...names] : names;
}

function blames(line: string, { name, version = '', arch }: PendingUpdate): boolean {
  const isError = /^Error|^\[FAILED\]|^No match for argument|Cannot download/.test(line);
  const words = line.replaceAll(/-\d+:/g, '-').split(/\.rpm|[\s/:]/);
  return isError && words.includes(`${name}-${withoutEpoch(version)}.${arch}`);
}

/** The table lists what would be installed before what is skipped. dnf may break a line after a long name. */
function listSkipped(updates: readonly PendingUpdate[], lines: readonly string[]): PendingUpdate[] {
  const [table = '', skipped] = lines.join('\n').split(/^Skipping packages/m);
  if (skipped === undefined) return [];
  const rows = table.matchAll(/^ (\S+)\s+\w+\s+(?:\d+:)?(\S+)/gm);
  const resolved = new Set(rows.map(([, name, version]) => `${name} ${version}`));
  return updates.filter(({ name, version = '' }) => !resolved.has(`${name} ${withoutEpoch(version)}`));
}

function withoutEpoch(version: string): string {
  return version.replace(/^\d+:/, '');
}

/**
 * The exit code says nothing: dnf fails when it is answered with no, and succeeds if the site lets it skip broken
 * packages. Its table has a line for each package, such as ` kernel-core  x86_64  5.14.0-687.24.1.el9_8  baseos  17 M`.
 */
function parseTransaction(_exit: number, lines: readonly string[]): Transaction {
  const problem =
    lines.find((line) => /^ +- nothing provides /.test(line)) ??
    lines.find((line) => /^ *Problem( \d+)?: |^No match for argument/.test(line));
  if (problem !== undefined) return { kind: 'unresolvable', why: problem.replace(/^[ -]+/, '') };
  if (!lines.some((line) => line.startsWith('Transaction Summary'))) return { kind: 'unknown' };
  return { kind: 'resolved', packages: lines.flatMap((line) => /^ (\S+)/.exec(line)?.[1] ?? []) };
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
    (image) => toKernelRelease(image) === running,
  );
  // Another flavour may be installed too, but its versions say nothing about the one that the host boots.
  const flavour = runningImage?.name ?? 'kernel-core';
  return {
    runningKernel: runningImage?.version,
    kernels: (runningImage === undefined ? images : rows.filter(({ name }) => name === flavour)).map(
      (image) => ({ release: toKernelRelease(image), version: image.version }),
    ),
    installed: rows,
    unfinished: findUnfinished(rows),
    repositories: parseRepositories(stdout, flavour, rows),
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
