/** The one command that asks a host about its packages, its pending updates and its mitigations. */
import { shellQuote } from '../../../../common/text/shell-quote.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { BOOT_PROBE, linesAfter, parseBoot, parseLines } from '../host-boot.ts';
import { LIBVIRT_PLACES } from '../libvirt-places.ts';
import type { HostPackages, InstalledPackage } from './host-packages.ts';
import { CONTAINER_PROBE, parseContainer } from './libvirt-container.ts';
import { isLocked, lockProbe } from './package-lock.ts';
import { capture, readCaptured, readSystem } from './package-manager.ts';
import {
  isPackageManager,
  PACKAGE_MANAGERS,
  packageCommandAsRoot,
  packageRole,
  virtualisationRole,
} from './package-managers.ts';

export interface PackageQuestion {
  /** The packages whose versions are wanted, besides those with a role. `kernel` asks for the kernels on offer. */
  readonly names: readonly string[];
  /** Shell commands whose exit codes are wanted. */
  readonly checks: readonly string[];
  /** Refresh the package lists first, which needs root. */
  readonly refresh: boolean;
}

export type PackageAnswer =
  | { readonly kind: 'known'; readonly packages: HostPackages }
  | {
      readonly kind: 'unknown';
      readonly why: string;
      readonly checks?: HostPackages['checks'];
      /** The host has answered, and has neither apt nor dnf. */
      readonly hasNoManager?: true;
    };

/** This pattern matches the beginning of the name of every package that has a role. */
const ROLE_PREFIXES =
  'linux-|kernel|qemu|libvirt|microcode|intel-microcode|amd64-microcode|amd-ucode|kmod-|[^ ]*-dkms';

const { host: _, ...CONTAINER_PLACES } = LIBVIRT_PLACES;

/** One branch of a shell `if` for each package manager, without the leading `if` or `elif`. */
const MANAGER_BRANCHES = Object.entries(PACKAGE_MANAGERS).map(([name, manager]) => {
  const refresh = capture(
    'refresh',
    packageCommandAsRoot(manager, manager.refresh).map(shellQuote).join(' '),
  );
  // The lock is read twice, because an installation may begin or end while the packages are being listed.
  return `${manager.isThere}; then
echo manager=${name}
if [ -n "$3" ]; then
${refresh}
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
 * - `$3`: not empty if the package lists are to be refreshed first.
 * - `$4`: shell code that runs the checks of the question, and asks libvirt's container.
 */
export const PACKAGE_PROBE = `${BOOT_PROBE}
cat /etc/os-release | sed 's/^/os:/'
wanted=$2
if ${MANAGER_BRANCHES.join('elif ')}fi
echo "now=$(date +%s)"
if grep -sH . /proc/[0-9]*/comm | grep -aqE '/comm:(conmon|containerd-shim)'; then echo containers=other; fi
${Object.values(CONTAINER_PLACES)
  .map(({ isThere }) => `if ${isThere}; then echo containers=libvirt; fi`)
  .join('\n')}
cat /proc/cpuinfo 2>/dev/null | sed -n 's/^vendor_id.*: /cpu=/p' | head -n 1
echo "boot_df=$(df -Pk /boot 2>/dev/null | tail -n 1)"
stat -c 'boot_file:%s' /boot/*-"$(uname -r)"* 2>/dev/null
sh -c "$4"
echo packages=listed`;

export function packageProbe({ names, checks, refresh }: PackageQuestion): readonly string[] {
  const pattern = [ROLE_PREFIXES, ...names.map((name) => name.replaceAll(/[.+]/g, '[$&]'))].join('|');
  const runChecks = checks.map((check) => `sh -c ${shellQuote(check)} >/dev/null 2>&1; echo "check:$?"`);
  const askContainer = names.some(virtualisationRole) ? [CONTAINER_PROBE] : [];
  const args = [
    names.join(' '),
    pattern,
    refresh ? 'refresh' : '',
    [...runChecks, ...askContainer].join('\n'),
  ];
  return ['sh', '-c', PACKAGE_PROBE, 'packages', ...args];
}

export function parsePackages(result: CommandResult, query: PackageQuestion): PackageAnswer {
  const { stdout } = result;
  const { names } = query;
  const fields = parseLines(stdout);
  const boot = parseBoot(result);
  const hasRunToEnd = fields.has('packages');
  if (boot === undefined || !hasRunToEnd)
    return { kind: 'unknown', why: `the host returned unexpected output (exit ${result.exit})` };
  const exits = linesAfter('check:', stdout);
  const checks = Object.fromEntries(exits.map((exit, i) => [query.checks[i] ?? '', Number(exit)]));
  const manager = fields.get('manager');
  if (!isPackageManager(manager))
    return { kind: 'unknown', why: 'the host has neither apt nor dnf', checks, hasNoManager: true };
  const answer = PACKAGE_MANAGERS[manager].parse(stdout);
  if (answer === undefined)
    return { kind: 'unknown', why: 'the installed packages could not be listed', checks };

  const bootedAt = Number(fields.get('booted')) || 0;
  const { repositories } = answer;
  const { sources = {} } = repositories.kind === 'known' ? repositories : {};
  const wantedSources = [...names, ...Object.values(sources)];
  const isWanted = ({ name, source }: InstalledPackage): boolean =>
    names.includes(name) || wantedSources.includes(source) || packageRole(manager, name) !== undefined;
  const containers = fields.get('containers');
  const bootSpace = parseBootSpace(fields.get('boot_df') ?? '', linesAfter('boot_file:', stdout));
  const refreshFailure = parseRefreshFailure(stdout);
  const container =
    containers === 'libvirt' && names.some(virtualisationRole) ? parseContainer(stdout, bootedAt) : undefined;
  const installed = answer.installed
    .filter(isWanted)
    .map((hostPackage) => withVersionAtBoot(hostPackage, bootedAt));
  const packages: HostPackages = {
    ...answer,
    manager,
    system: readSystem('os:', stdout),
    bootId: boot.bootId,
    bootedAt,
    runningRelease: boot.running,
    isInstalling: isLocked(stdout),
    asked: names,
    installed: [...installed, ...(container?.installed ?? [])],
    libvirtContainer: container?.libvirtContainer,
    cpuVendor: fields.get('cpu'),
    checks,
    repositories:
      refreshFailure && repositories.kind === 'known' ? { ...repositories, refreshFailure } : repositories,
    containers: containers === 'libvirt' || containers === 'other' ? containers : undefined,
    bootSpace,
  };
  return { kind: 'known', packages };
}

function withVersionAtBoot(installed: InstalledPackage, bootedAt: number): InstalledPackage {
  const { version, sourceVersion, installedAt } = installed;
  return installedAt < bootedAt ? { ...installed, atBoot: { version, sourceVersion } } : installed;
}

function parseBootSpace(df: string, sizes: readonly string[]): HostPackages['bootSpace'] {
  const [, , , freeKib = ''] = df.split(/\s+/);
  if (!/^\d+$/.test(freeKib) || sizes.length === 0) return undefined;
  const bytes = sizes.reduce((sum, size) => sum + Number(size), 0);
  return { freeMb: Math.floor(Number(freeKib) / 1024), kernelMb: Math.ceil(bytes / 2 ** 20) };
}

function parseRefreshFailure(stdout: string): string | undefined {
  const { exit = 0, lines } = readCaptured('refresh', stdout);
  return exit === 0 ? undefined : firstError(lines);
}

/** The line of a package manager's output that best says why it failed. */
export function firstError(lines: readonly string[]): string {
  const printed = lines.map((line) => line.trim()).filter((line) => line !== '');
  return (printed.find((line) => /^(?:E|Error|sudo): /.test(line)) ?? printed.at(-1) ?? 'no output').slice(
    0,
    300,
  );
}
