/** Reads a host's answer to the command in `package-probe.ts`. */

import type { CommandResult } from '../../../../core/hosts/host.ts';
import { linesAfter, parseBoot, parseLines } from '../../machine/probes/host-boot.ts';
import type {
  HostPackages,
  InstalledPackage,
  LibvirtContainer,
  PackageManagerName,
  Repositories,
} from './host-packages.ts';
import { nameInContainer, parseContainer } from './libvirt-container.ts';
import { isLocked } from './package-lock.ts';
import { isPackageManager, PACKAGE_MANAGERS } from './package-managers.ts';
import { LOCAL_FAULT, type PackageQuestion } from './package-probe.ts';
import { packageRole } from './package-roles.ts';
import { readCaptured, readSystem } from './probe-output.ts';

export type PackageAnswer =
  | { readonly kind: 'known'; readonly packages: HostPackages }
  | {
      readonly kind: 'unknown';
      readonly why: string;
      readonly checks?: HostPackages['checks'];
      /** The host has answered, and has neither apt nor dnf. */
      readonly hasNoManager?: true;
      /** The host did not answer, so a later try may succeed. */
      readonly isUnanswered?: boolean;
    };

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
  const containers = fields.get('containers');
  const bootSpace = parseBootSpace(fields.get('boot_df') ?? '', linesAfter('boot_file:', stdout));
  const container = containers === 'libvirt' ? parseContainer(stdout, bootedAt) : undefined;
  const installed = listWanted(answer, { names, manager }).map((hostPackage) =>
    withVersionAtBoot(hostPackage, bootedAt),
  );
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
    libvirtContainer: container && {
      ...container.libvirtContainer,
      qemu: compareQemu(container.installed),
    },
    cpuVendor: fields.get('cpu'),
    checks,
    repositories: withRefresh(answer.repositories, { stdout, manager, refresh: query.refresh }),
    containers: containers === 'libvirt' || containers === 'other' ? containers : undefined,
    bootSpace,
    outOfTreeDrivers: linesAfter('out_of_tree:', stdout),
  };
  return { kind: 'known', packages };
}

/** The installed packages that were asked about, that share a source with one of those, or that have a role. */
function listWanted(
  { installed, repositories }: Pick<HostPackages, 'installed' | 'repositories'>,
  { names, manager }: Pick<PackageQuestion, 'names'> & Pick<HostPackages, 'manager'>,
): InstalledPackage[] {
  const { sources = {} } = repositories.kind === 'known' ? repositories : {};
  const wantedSources = [...names, ...Object.values(sources)];
  return installed.filter(
    ({ name, source }) =>
      names.includes(name) || wantedSources.includes(source) || packageRole(manager, name) !== undefined,
  );
}

function compareQemu(inContainer: readonly InstalledPackage[]): LibvirtContainer['qemu'] {
  const qemu = inContainer.find(({ name }) => name === nameInContainer('qemu'));
  return qemu?.atBoot && { installed: qemu.version, running: qemu.atBoot.version };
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

/** Adds what has become of the refresh. */
function withRefresh(
  repositories: Repositories,
  {
    stdout,
    manager,
    refresh,
  }: Pick<PackageQuestion, 'refresh'> & { stdout: string; manager: PackageManagerName },
): Repositories {
  const { exit, lines } = readCaptured('refresh', stdout);
  if (repositories.kind === 'unknown') return repositories;
  const isPrivate = parseLines(stdout).get('lists') === 'private' || undefined;
  const localFault =
    refresh === 'private' ? lines.find((line) => new RegExp(LOCAL_FAULT).test(line)) : undefined;
  if (localFault !== undefined)
    return { ...repositories, notRefreshed: `the refresh failed with "${localFault}"` };
  if (exit !== undefined && exit !== 0) {
    const failure = PACKAGE_MANAGERS[manager].hasRefreshedSuppliers(stdout)
      ? { refreshFailure: undefined, otherFailure: firstError(lines), listsAge: 0 }
      : { refreshFailure: firstError(lines) };
    return { ...repositories, isPrivate, ...failure };
  }
  if (refresh !== 'private' || isPrivate) return { ...repositories, isPrivate };
  const lacks =
    exit === undefined
      ? `may not run ${PACKAGE_MANAGERS[manager].program} as root`
      : 'cannot read the new lists';
  return { ...repositories, notRefreshed: `the SSH user ${lacks}` };
}

/** The line of a package manager's output that best says why it failed. */
export function firstError(lines: readonly string[]): string {
  const printed = lines.map((line) => line.trim()).filter((line) => line !== '');
  return (printed.find((line) => /^(?:E|Error|sudo): /.test(line)) ?? printed.at(-1) ?? 'no output').slice(
    0,
    300,
  );
}
