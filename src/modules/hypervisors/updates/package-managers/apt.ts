/** apt and dpkg, on Debian and Ubuntu. */

import { linesAfter, parseLines } from '../../machine/probes/host-boot.ts';
import { compareDebVersions } from '../../names/versions.ts';
import { hasRefreshedSuppliers } from './apt-archives.ts';
import { KERNEL_METAPACKAGE, parseKernelRelease, readOffers } from './apt-offers.ts';
import type { InstalledPackage, PendingUpdate, Repositories } from './host-packages.ts';
import type { ManagerAnswer, PackageManager, Transaction } from './package-manager.ts';
import {
  addSourcesToWanted,
  captureInShell,
  dateRepositories,
  readCaptured,
  readListAges,
} from './probe-output.ts';

const FIELDS = 'db:Status-Abbrev Package Version source:Package source:Version db-fsys:Last-Modified';
/** dpkg-query prints a line such as `ii  libvirt0 9.0.0-4 libvirt 9.0.0-4 1700000000` for each package. */
const FORMAT = FIELDS.replaceAll(/\S+/g, (field) => `\${${field}}`);

/** The second letter of dpkg's status says that the package is installed, or is only waiting for a trigger. */
const COMPLETE = /^.[iWt] /;
/** The package is unpacked (`iU`), half configured (`iF`), half installed (`iH`), or must be reinstalled (`iHR`). */
const UNFINISHED = '^.[UFH]|^..R';

/** apt creates this folder beside its own. Its binary cache belongs to one set of lists. */
const PRIVATE = [
  'Dir::State::lists=nightshift-lists/',
  'Dir::Cache::pkgcache=nightshift-pkgcache.bin',
  'Dir::Cache::srcpkgcache=',
].flatMap((setting) => ['-o', setting]);

/**
 * `$1` has the package names to ask about, and `$wanted` is a regular expression for the installed packages to list.
 * Each `capture` prints a section for `parse`, and leaves the unfiltered output of its command in `$answer`:
 *
 * - `sources`: the source packages of the names. They are added to `$wanted`.
 * - `installed`: the packages that are wanted or unfinished.
 * - `offered`: the available versions of the names, of the wanted packages, and of kernels of the running flavour.
 * - `archives` and `suppliers`, after a failed refresh: all archives in the host's own lists, and those with such versions.
 * - `pending`: a simulated upgrade.
 *
 * A plain `upgrade` would keep every new kernel back, because it is a new package, and `dist-upgrade` may remove
 * packages. A kernel is also kept back if the mirror lacks a package that it only recommends. apt sets the change time
 * of a list whenever it has checked it, even if the list is the same.
 */
const PROBE = `
echo "kernel_build=$(uname -v)"
echo "kernel_signature=$(cat /proc/version_signature 2>/dev/null)"
lists="/var/lib/apt/lists"
if [ -n "$private" ] && ls /var/lib/apt/nightshift-lists/*Release >/dev/null 2>&1; then
  echo lists=private; lists="/var/lib/apt/nightshift-lists"; options='${PRIVATE.join(' ')}'
fi
stat -c 'lists:%Z' $lists/*Release 2>/dev/null
cat $lists/*Release 2>/dev/null | sed -n 's/^Date: /published:/p'
if [ -n "$1" ]; then
  ${captureInShell('sources', 'apt-cache show --no-all-versions $1 $options', `grep -E '^(Package|Source): '`)}
  ${addSourcesToWanted('s/^Source: \\([^ ]*\\).*/\\1/p')}
fi
${captureInShell('installed', `dpkg-query -W -f '${FORMAT}\\n'`, `grep -E "${UNFINISHED}| ($wanted)"`)}
binaries=$(printf '%s\\n' "$answer" | grep -E " ($wanted)" | sed 's/^... \\([^ ]*\\) .*/\\1/')
flavour=$(uname -r | sed 's/^[^-]*[-0-9]*-//')
images=$(apt-cache pkgnames linux-image- $options | grep -E "^linux-image-[0-9][^-]*[-0-9]*-$flavour\\$")
${captureInShell('offered', 'apt-cache policy $1 $binaries $images $options')}
if [ -n "$refresh_exit" ] && [ "$refresh_exit" != 0 ]; then
  ${captureInShell('archives', 'apt-cache policy')}
  ${captureInShell('suppliers', 'apt-cache policy $1 $binaries $images')}
fi
${captureInShell('pending', 'apt-get --simulate upgrade --with-new-pkgs --no-install-recommends $options', `grep -v '^Conf '`)}`;

/** These settings make apt wait for another installation to end, and keep the site's configuration files. */
const SETTINGS = [
  'DPkg::Lock::Timeout=600',
  'Dpkg::Use-Pty=0',
  'Dpkg::Options::=--force-confdef',
  'Dpkg::Options::=--force-confold',
];
const OPTIONS = SETTINGS.flatMap((setting) => ['-o', setting]);
const INSTALL = [
  'install',
  '--yes',
  '--quiet',
  '--only-upgrade',
  // It leaves the marks of installed packages alone. Without it, every named one would count as manually installed.
  '--mark-auto',
  '--no-remove',
  '--no-auto-remove',
  '--no-install-recommends',
  ...OPTIONS,
];

export const apt: PackageManager = {
  isThere: '[ -e /etc/debian_version ]',
  probe: PROBE,
  parse,
  hasRefreshedSuppliers,
  ownerQuery: 'dpkg-query -S',
  locks: '/var/lib/dpkg/lock-frontend /var/lib/dpkg/lock',
  // A release such as `6.1.0-28-amd64` does not show the version of its package, which is `6.1.119-1`.
  kernelVersion: () => undefined,
  compare: compareDebVersions,
  branch,
  kernelMetapackage: KERNEL_METAPACKAGE,
  olderKernels: {
    list: ({ images = [] }) => images,
    // The image, the modules and the headers are named after their release. Metapackages stay as they are.
    packagesOf: ({ release, version }, { newest, ofKernel }) =>
      ofKernel
        .filter(({ name }) => name.includes(newest.release))
        .map(({ name, kernel }) => ({
          name: name.replace(newest.release, release),
          // Modules and headers may be numbered apart from the signed image.
          ...(kernel !== undefined && { version, kernel: release }),
          isSuperseded: true,
        })),
  },
  roles: {
    kernel:
      /^linux-(?:image|modules|headers|generic|virtual|lowlatency|nvidia|oem|realtime|kvm)(?:-|$)|-dkms(?:-|$)/,
    qemu: /^qemu(?!-guest-agent)(?:-|$)/,
    libvirt: /^libvirt(?:0|-|$)/,
    microcode: /^(?:intel|amd64)-microcode$/,
  },
  // Without --error-on, apt-get succeeds although a mirror is down.
  refresh: ['update', '--quiet', '--error-on=any'],
  privateLists: {
    options: PRIVATE,
    // These hooks would tell apt's timer and Ansible that the host's own lists are fresh. Only a file can clear them.
    refresh: ['--config-file=/dev/stdin'],
    input: '#clear APT::Update::Post-Invoke; #clear APT::Update::Post-Invoke-Success;',
  },
  download: (updates) => [...installOf(updates), '--download-only', ...nameWithVersions(updates)],
  blames: (line, { name }) => line.startsWith('E: Failed to fetch ') && line.includes(`/${name}_`),
  install: (updates) => [...installOf(updates), ...nameWithVersions(updates)],
  removal: {
    ofUnneeded: ['autoremove'],
    // A site may have told apt to remove all unneeded packages along with any other.
    of: (names) => ['purge', '--yes', '--quiet', '--no-auto-remove', ...OPTIONS, ...names],
  },
  simulation: { needsRoot: false, adapt: (args) => ['--simulate', ...args], parse: parseTransaction },
  program: 'apt-get',
  // needrestart would otherwise restart services by itself.
  environment: ['DEBIAN_FRONTEND=noninteractive', 'NEEDRESTART_SUSPEND=1'],
  repair: 'dpkg --configure -a',
};

/** With `--only-upgrade`, apt would skip a kernel that is named, and report success. */
function installOf(updates: readonly PendingUpdate[]): string[] {
  const namesKernel = updates.some(({ isSuperseded }) => isSuperseded);
  return INSTALL.filter((arg) => !namesKernel || arg !== '--only-upgrade');
}

/** New packages are left to apt, which then marks them as automatically installed. */
function nameWithVersions(updates: readonly PendingUpdate[]): string[] {
  return updates
    .filter(({ isNew }) => !isNew)
    .map(({ name, version }) => (version === undefined ? name : `${name}=${version}`));
}

/** The line after `The following packages have unmet dependencies:` says more than the error itself. */
function parseTransaction(exit: number, lines: readonly string[]): Transaction {
  if (exit === 0)
    return {
      kind: 'resolved',
      packages: lines.flatMap((line) => /^(?:Inst|Remv|Purg) ([^\s:]+)/.exec(line)?.[1] ?? []),
    };
  const error =
    lines.find((line) => /^ \S+ : \w+: /.test(line)) ?? lines.find((line) => line.startsWith('E: '));
  return error === undefined ? { kind: 'unknown' } : { kind: 'unresolvable', why: error.trim() };
}

function branch(version: string): string | undefined {
  // Ubuntu numbers its kernels for clouds and OEMs from 1000, so `6.8.0-1021.23` is on the branch `1xxx`.
  const thousands = /^\d+\.\d+\.0-(\d+)\d{3}(?:\.|$)/.exec(version)?.[1];
  if (thousands !== undefined) return `${thousands}xxx`;
  // Builds for the Ubuntu Cloud Archive or a PPA have a suffix, as in `3:29.0.1-0ubuntu1~cloud0`.
  return /(?<=~)(?:cloud|ppa)/.exec(version)?.[0];
}

function parse(stdout: string): ManagerAnswer | undefined {
  const { exit, lines } = readCaptured('installed', stdout);
  if (exit !== 0) return undefined;
  const installed = lines.filter((line) => COMPLETE.test(line)).map(parseInstalled);
  const unfinished = lines.filter((line) => new RegExp(UNFINISHED).test(line)).map(parseInstalled);
  return {
    runningKernel: parseRunningKernel(parseLines(stdout)),
    kernels: installed.flatMap(({ name, version }) => {
      const release = parseKernelRelease(name);
      return release === undefined ? [] : [{ release, version }];
    }),
    installed: [...installed, ...unfinished],
    unfinished: unfinished.map(({ name }) => name),
    repositories: parseRepositories(stdout),
  };
}

function parseInstalled(line: string): InstalledPackage {
  const [name = '', version = '', source = '', sourceVersion = '', time] = line.slice(4).split(' ');
  // Without a time, the package never counts as older than the boot.
  return { name, version, source, sourceVersion, installedAt: Number(time) || Number.MAX_SAFE_INTEGER };
}

/** The kernel itself is asked, because its package may have been replaced since the boot. */
function parseRunningKernel(fields: ReadonlyMap<string, string>): string | undefined {
  const debian = / Debian (\d\S+) /.exec(fields.get('kernel_build') ?? '');
  const ubuntu = /^Ubuntu (\d[^-\s]*-\d[^-\s]*)-/.exec(fields.get('kernel_signature') ?? '');
  return (debian ?? ubuntu)?.[1];
}

function parseRepositories(stdout: string): Repositories {
  const ages = readListAges(stdout);
  if (ages.length === 0) return { kind: 'unknown', why: 'apt has no package lists' };
  const { exit, lines } = readCaptured('pending', stdout);
  const offered = readCaptured('offered', stdout);
  if (exit !== 0 || (offered.exit ?? 0) !== 0) {
    const complaint = [...lines, ...offered.lines].find((line) => line.startsWith('E: '));
    return { kind: 'unknown', why: `apt failed with "${complaint ?? 'no error output'}"` };
  }
  return {
    kind: 'known',
    ...readOffers(offered.lines, [...lines.flatMap(parseUpdate), ...parseKeptBack(lines)]),
    sources: parseSources(readCaptured('sources', stdout).lines),
    listsAge: Math.max(...ages),
    ...dateRepositories(linesAfter('published:', stdout).map(Date.parse), stdout),
  };
}

/** A package that is named like its source has no line `Source`. */
function parseSources(lines: readonly string[]): Record<string, string> {
  const pairs = lines.join('\n').matchAll(/^Package: (\S+)\nSource: (\S+)/gm);
  return Object.fromEntries(pairs.map(([, name = '', source = '']) => [name, source] as const));
}

/** `Inst bsdutils [1:2.38.1-5] (1:2.38.1-5+deb12u4 Debian-Security:12/oldstable-security [amd64])` */
function parseUpdate(line: string): PendingUpdate[] {
  const [, name, old, version = '', origins = ''] = /^Inst (\S+) (\[\S+\] )?\((\S+) (.*)\)/.exec(line) ?? [];
  if (name === undefined) return [];
  const isNew = old === undefined ? true : undefined;
  const isSecurity = /-security\b/i.test(origins) ? true : undefined;
  return [{ name, version, isNew, isSecurity, kernel: parseKernelRelease(name) }];
}

function parseKeptBack(lines: readonly string[]): PendingUpdate[] {
  const [, names = ''] =
    /^The following packages have been kept back:((?:\n .*)+)/m.exec(lines.join('\n')) ?? [];
  return (names.match(/\S+/g) ?? []).map((name) => ({ name, isHeld: true }));
}
