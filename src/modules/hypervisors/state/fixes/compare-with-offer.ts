/**
 * The one judgement of "patched": a host runs the newest version on offer of its kernel, drivers, QEMU, libvirt and
 * microcode, compared as source versions. Security marks, pins and holds change nothing about that. A required fix asks
 * the same question, with the version of its advisory in place of the newest one.
 */

import { DAY_MS } from '../../../../common/time/duration.ts';
import { KERNEL, plainVersions } from '../../options/required-fixes.ts';
import type { HostPackages, InstalledPackage, PendingUpdate } from '../../probe/packages/host-packages.ts';
import { isDriver, PACKAGE_MANAGERS, roleOn } from '../../probe/packages/package-managers.ts';
import { type CompareVersions, withoutRebuild } from '../../probe/packages/versions.ts';
import type { UpdateStage } from '../../tables/security-updates.ts';
import type { PackageRole } from '../../tables/updates.ts';
import { nameSeries } from './fixed-versions.ts';
import { listOfferedVersions } from './missing-fix.ts';

/** Distributions publish something every few days, so a mirror without newer content than this has been frozen. */
const STALE_CONTENT_MS = 45 * DAY_MS;

/** Whether repositories are too old to show that a host is patched. A site's own period may allow for older ones. */
export function isStale(contentAgeMs: number, periodMs = 0): boolean {
  return contentAgeMs > Math.max(STALE_CONTENT_MS, periodMs);
}

/** How far a host could get. */
export interface VersionChoices {
  readonly installed: string | undefined;
  /** The version that the host would have after an upgrade. */
  readonly installable: string | undefined;
  /** The newest version that is on offer or installed. */
  readonly newest: string | undefined;
}

/** The kernel, a driver, or the packages that were built from one source. Its versions are those of the source. */
export interface Component extends VersionChoices {
  readonly name: string;
  readonly role: PackageRole;
  /** The names of its installed packages. Empty for the kernel, whose packages are named after their versions. */
  readonly packages: readonly string[];
  /** The version that is in effect, if that is known. */
  readonly running: string | undefined;
  readonly compare: CompareVersions;
}

export function listComponents(host: HostPackages): Component[] {
  const drivers = host.installed.filter(({ name }) => isDriver(name));
  const others = host.installed.filter(({ name }) => (roleOn(host, name) ?? 'kernel') !== 'kernel');
  return [
    kernelComponent(host),
    ...Array.from(
      Map.groupBy(drivers, ({ name }) => name),
      ([name, copies]) => driverComponent(name, copies, host),
    ),
    ...Array.from(Map.groupBy(others, sourceName), ([name, packages]) =>
      sourceComponent(name, packages, host),
    ),
  ];
}

/** The versions that the host is not running yet, with the oldest first. Empty if the component is patched. */
export function listUpdates(
  component: Component,
): { readonly version: string; readonly stage: UpdateStage }[] {
  const { name, running, installed, installable, newest, compare } = component;
  // It cannot be told whether a kernel that the distribution did not build is older than the installed one.
  const baseline = name === KERNEL ? (running ?? installed) : running;
  const versions = [installed, installable, newest]
    .filter((version) => version !== undefined)
    .filter((version) => hasVersion(newest, version, component) && !hasVersion(baseline, version, component));
  return versions
    .filter((version, i) => versions.findIndex((other) => compare(other, version) === 0) === i)
    .map((version) => ({ version, stage: findStage(version, component) }));
}

/** How far an update has come that `isEnough` accepts. Of several packages, the one that is furthest behind decides. */
export function findCommonStage(
  packages: readonly VersionChoices[],
  isEnough: (version: string) => boolean,
): UpdateStage {
  const haveIt = (field: keyof VersionChoices): boolean =>
    packages.length > 0 &&
    packages.every(({ [field]: version }) => version !== undefined && isEnough(version));
  if (haveIt('installed')) return 'installed';
  if (haveIt('installable')) return 'pending';
  return haveIt('newest') ? 'held' : 'missing';
}

/** An optional update, such as a backport, can be installed, but does not count as being on offer. */
export function findStage(version: string, component: Component): UpdateStage {
  if (!hasVersion(component.newest, version, component)) return 'missing';
  return findCommonStage([component], (candidate) => hasVersion(candidate, version, component));
}

/** Whether `candidate` is that version or a later one. */
export function hasVersion(
  candidate: string | undefined,
  version: string,
  { compare }: Pick<Component, 'compare'>,
): boolean {
  return candidate !== undefined && compare(candidate, version) >= 0;
}

/** A package that is numbered apart from its source cannot be compared with its siblings. */
function sourceName({ name, version, source, sourceVersion }: InstalledPackage): string {
  return version.startsWith(sourceVersion) ? source : name;
}

/** Sorts the known versions, with the oldest first. */
function inOrder(versions: readonly (string | undefined)[], compare: CompareVersions): string[] {
  return versions.filter((version) => version !== undefined).toSorted(compare);
}

/** The same, as versions of the source. */
function sourcesInOrder(versions: readonly (string | undefined)[], compare: CompareVersions): string[] {
  return inOrder(versions, compare).map(withoutRebuild);
}

function bySource({ manager }: HostPackages): CompareVersions {
  return (a, b) => PACKAGE_MANAGERS[manager].compare(withoutRebuild(a), withoutRebuild(b));
}

function listPending({ repositories }: HostPackages): readonly PendingUpdate[] {
  return repositories.kind === 'known' ? repositories.pending : [];
}

/** What an upgrade would bring, and what is on offer, if the host has `installed`. */
function findVersionChoices(
  installed: readonly string[],
  { offered, pending }: { readonly offered: readonly string[]; readonly pending: readonly PendingUpdate[] },
  compare: CompareVersions,
): VersionChoices {
  const newestWith = (versions: readonly (string | undefined)[]) =>
    inOrder([...installed, ...versions], compare).at(-1);
  return {
    installed: newestWith([]),
    installable: newestWith(pending.map(({ version, isHeld }) => (isHeld ? undefined : version))),
    newest: newestWith([
      ...offered,
      ...pending.map(({ version, isOptional }) => (isOptional ? undefined : version)),
    ]),
  };
}

/** The versions are those of the binary package, because an advisory may name a rebuild. */
export function versionChoicesOf(
  name: string,
  installed: readonly string[],
  host: HostPackages,
): VersionChoices {
  const pending = listPending(host).filter((update) => update.name === name);
  const offered = listOfferedVersions(host, name);
  return findVersionChoices(installed, { offered, pending }, PACKAGE_MANAGERS[host.manager].compare);
}

function asSource(choices: VersionChoices): VersionChoices {
  const [installed, installable, newest] = [choices.installed, choices.installable, choices.newest].map(
    (version) => version && withoutRebuild(version),
  );
  return { installed, installable, newest };
}

/** A source is only as far as the oldest of its packages. */
function sourceComponent(name: string, packages: readonly InstalledPackage[], host: HostPackages): Component {
  const compare = bySource(host);
  const role = roleOn(host, packages[0]!.name)!;
  const all = packages.map((pkg) => ({
    ...versionChoicesOf(pkg.name, [pkg.version], host),
    // libvirt restarts when it is updated. Guests keep their QEMU, and microcode is loaded during the boot.
    running: roleOn(host, pkg.name) === 'libvirt' ? pkg.version : pkg.atBoot?.version,
  }));
  const newest = sourcesInOrder(
    all.map((pkg) => pkg.newest),
    compare,
  ).at(-1)!;
  // A package that its source no longer builds stays installed, but can never catch up.
  const isListed = host.repositories.kind === 'known';
  const current = all.filter((pkg) => !isListed || hasVersion(pkg.newest, newest, { compare }));
  const oldest = (field: 'running' | 'installed' | 'installable') => {
    const versions = current.map((pkg) => pkg[field]);
    return versions.includes(undefined) ? undefined : sourcesInOrder(versions, compare)[0];
  };
  return {
    name,
    role,
    packages: packages.map((pkg) => pkg.name),
    running: oldest('running'),
    installed: oldest('installed'),
    installable: oldest('installable'),
    newest,
    compare,
  };
}

/** Older versions of a driver may stay installed for older kernels, so only the newest one counts. */
function driverComponent(name: string, copies: readonly InstalledPackage[], host: HostPackages): Component {
  const compare = bySource(host);
  const running = sourcesInOrder(
    copies.map(({ atBoot }) => atBoot?.version),
    compare,
  ).at(-1);
  const choices = versionChoicesOf(
    name,
    copies.map(({ version }) => version),
    host,
  );
  return { name, role: 'kernel', packages: [name], running, ...asSource(choices), compare };
}

export function kernelComponent(host: HostPackages): Component {
  const compare: CompareVersions = (a, b) => bySource(host)(plainKernel(a), plainKernel(b));
  const pending = listPending(host).filter(({ kernel }) => kernel !== undefined);
  const installed = host.kernels.map(({ version }) => version);
  const choices = findVersionChoices(installed, { offered: listFollowedKernels(host), pending }, compare);
  return {
    name: KERNEL,
    role: 'kernel',
    packages: [],
    running: host.runningKernel,
    ...asSource(choices),
    compare,
  };
}

function plainKernel(version: string): string {
  return plainVersions(KERNEL, version).join();
}

/**
 * Debian and Ubuntu offer several series of a flavour side by side. A host follows the series that it runs, and those to
 * which its metapackages lead.
 */
function listFollowedKernels(host: HostPackages): readonly string[] {
  const { manager, runningKernel, installed } = host;
  const offered = listOfferedVersions(host, KERNEL);
  const { kernelMetapackage } = PACKAGE_MANAGERS[manager];
  if (runningKernel === undefined) return [];
  if (kernelMetapackage === undefined) return offered;
  const ofMetapackages = installed
    .filter(({ name }) => kernelMetapackage.test(name))
    .flatMap(({ name }) => listOfferedVersions(host, name));
  const toSeries = (version: string): string => nameSeries(manager, plainKernel(version));
  const followed = new Set([runningKernel, ...ofMetapackages].map(toSeries));
  return offered.filter((version) => followed.has(toSeries(version)));
}
