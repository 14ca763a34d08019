/** Reads which versions of a package a host runs, has installed and could get. Nothing else reads what is on offer. */

import { KERNEL, plainVersions } from '../../options/required-fixes.ts';
import type {
  HostPackages,
  InstalledKernel,
  InstalledPackage,
  PendingUpdate,
} from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import { type CompareVersions, withoutRebuild } from '../package-managers/versions.ts';
import { nameSeries } from '../required-fixes/fixed-versions.ts';
import { isKernelPinned, nextKernelVersion, updatedKernel } from './boot-kernel.ts';

/** The versions are those of the binary package, because an advisory may name a rebuild. Lists have the oldest first. */
export interface PackageVersions {
  /** The version that is in effect, if that is known. */
  readonly running: string | undefined;
  /** Kernels and drivers are installed in several versions. */
  readonly installed: readonly string[];
  /** What an upgrade would install. */
  readonly installable: readonly string[];
  /** What is on offer, whatever is pinned or held. */
  readonly offered: readonly string[];
  /** Only for the kernel. Any other package takes effect in its newest version. */
  readonly bootLoader?: BootLoader;
}

interface BootLoader {
  readonly isPinned: boolean;
  /** The version that it starts next, and the one that it would start after an upgrade. */
  readonly next: string | undefined;
  readonly afterUpgrade: string | undefined;
}

/** `nextKernel` is absent if the boot loader has not been asked. */
export type ComparedHost = HostPackages & { readonly nextKernel?: string };

/** `copies` are the installed versions of one package. The newest that the host has booted with counts as running. */
export function readPackageVersions(
  copies: readonly [InstalledPackage, ...InstalledPackage[]],
  host: HostPackages,
): PackageVersions {
  const [{ name }] = copies;
  const { compare } = PACKAGE_MANAGERS[host.manager];
  const pending = listPending(host).filter((update) => update.name === name);
  const atBoot = copies.flatMap((copy) => copy.atBoot?.version ?? []);
  return {
    running: atBoot.toSorted(compare).at(-1),
    installed: copies.map(({ version }) => version).toSorted(compare),
    ...readUpdates({ inRepositories: listInRepositories(host, name), pending }, compare),
  };
}

export function readKernelVersions(host: ComparedHost): PackageVersions {
  const { runningKernel, kernels, nextKernel } = host;
  const compare = compareKernels(host);
  const pending = listPending(host).filter(({ kernel }) => kernel !== undefined);
  const { rejected = [], withdrawn = [] } = host.history ?? {};
  // A kernel that its distribution has withdrawn is no update that the host lacks.
  const wanted = kernels.filter(
    (kernel) => ![...rejected, ...withdrawn].includes(kernel.release) || !isAheadOfOffer(host, kernel),
  );
  return {
    running: runningKernel,
    installed: wanted.map(({ version }) => version).toSorted(compare),
    ...readUpdates({ inRepositories: listFollowedKernels(host), pending }, compare),
    bootLoader: nextKernel === undefined ? undefined : readBootLoader({ ...host, nextKernel }),
  };
}

/** Whether the repositories have kernels for the host, but only older ones than this. */
export function isAheadOfOffer(host: HostPackages, { version }: InstalledKernel): boolean {
  const offered = listFollowedKernels(host);
  return offered.length > 0 && offered.every((other) => compareKernels(host)(other, version) < 0);
}

export function isKernelOnOffer(host: HostPackages, { version }: InstalledKernel): boolean {
  return listFollowedKernels(host).some((other) => compareKernels(host)(other, version) === 0);
}

/** Compares the versions of sources, so a rebuild is no newer than the package that it repeats. */
export function compareSources({ manager }: Pick<HostPackages, 'manager'>): CompareVersions {
  return (a, b) => PACKAGE_MANAGERS[manager].compare(withoutRebuild(a), withoutRebuild(b));
}

export function compareKernels(host: HostPackages): CompareVersions {
  return (a, b) => compareSources(host)(plainKernel(a), plainKernel(b));
}

export function isInRepositories(host: HostPackages, name: string): boolean {
  return listInRepositories(host, name).length > 0;
}

function readBootLoader(host: Required<Pick<ComparedHost, 'nextKernel'>> & HostPackages): BootLoader {
  return {
    isPinned: isKernelPinned(host),
    next: nextKernelVersion(host),
    afterUpgrade: updatedKernel(host)?.version,
  };
}

/** An optional update, such as a backport, can be installed, but does not count as being on offer. */
function readUpdates(
  {
    inRepositories,
    pending,
  }: { readonly inRepositories: readonly string[]; readonly pending: readonly PendingUpdate[] },
  compare: CompareVersions,
): Pick<PackageVersions, 'installable' | 'offered'> {
  const versionsOf = (updates: readonly PendingUpdate[]) => updates.flatMap(({ version }) => version ?? []);
  const regular = pending.filter(({ isOptional }) => !isOptional);
  return {
    installable: versionsOf(pending.filter(({ isHeld }) => !isHeld)).toSorted(compare),
    offered: [...inRepositories, ...versionsOf(regular)].toSorted(compare),
  };
}

function listPending({ repositories }: HostPackages): readonly PendingUpdate[] {
  return repositories.kind === 'known' ? repositories.pending : [];
}

function listInRepositories({ repositories }: HostPackages, name: string): readonly string[] {
  if (repositories.kind === 'unknown' || !Object.hasOwn(repositories.offered, name)) return [];
  return repositories.offered[name] ?? [];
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
  const offered = listInRepositories(host, KERNEL);
  const { kernelMetapackage } = PACKAGE_MANAGERS[manager];
  if (runningKernel === undefined) return [];
  if (kernelMetapackage === undefined) return offered;
  const ofMetapackages = installed
    .filter(({ name }) => kernelMetapackage.test(name))
    .flatMap(({ name }) => listInRepositories(host, name));
  const toSeries = (version: string): string => nameSeries(manager, plainKernel(version));
  const followed = new Set([runningKernel, ...ofMetapackages].map(toSeries));
  return offered.filter((version) => followed.has(toSeries(version)));
}
