/** Reads a host's answer to the command in `package-probe.ts`. */

import type { CommandResult } from '../../../../core/hosts/host.ts';
import { linesAfter, parseBoot, parseLines } from '../../machine/probes/host-boot.ts';
import type { HostPackages, InstalledPackage } from './host-packages.ts';
import { parseContainer } from './libvirt-container.ts';
import { isLocked } from './package-lock.ts';
import { isPackageManager, PACKAGE_MANAGERS } from './package-managers.ts';
import type { PackageQuestion } from './package-probe.ts';
import { packageRole, virtualisationRole } from './package-roles.ts';
import { readCaptured, readSystem } from './probe-output.ts';

export type PackageAnswer =
  | { readonly kind: 'known'; readonly packages: HostPackages }
  | {
      readonly kind: 'unknown';
      readonly why: string;
      readonly checks?: HostPackages['checks'];
      /** The host has answered, and has neither apt nor dnf. */
      readonly hasNoManager?: true;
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
  const { repositories } = answer;
  const containers = fields.get('containers');
  const bootSpace = parseBootSpace(fields.get('boot_df') ?? '', linesAfter('boot_file:', stdout));
  const refreshFailure = parseRefreshFailure(stdout);
  const container =
    containers === 'libvirt' && names.some(virtualisationRole) ? parseContainer(stdout, bootedAt) : undefined;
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
