/** Reads from the output of dnf which updates are pending, and which versions are on offer. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { linesAfter, parseLines } from '../../machine/probes/host-boot.ts';
import { compareRpmVersions } from '../../names/versions.ts';
import { parseKeptFiles } from './dnf-kept-kernels.ts';
import type { PendingUpdate, Repositories } from './host-packages.ts';
import {
  type CapturedOutput,
  dateRepositories,
  groupVersions,
  readCaptured,
  readListAges,
  readSystem,
} from './probe-output.ts';

/** The exit code of `check-update` if there are updates. */
export const HAS_UPDATES = 100;

const RELEASE_PACKAGE = /^(?:almalinux|oraclelinux|redhat|rocky)-release$/;

const OBSOLETES = /^Obsoleting packages/im;

type Versioned = Pick<PendingUpdate, 'name' | 'version'>;

/** `flavour` is the package of the running kernel, such as `kernel-core` or `kernel-rt-core`. */
export function parseRepositories(
  stdout: string,
  flavour: string,
  installed: readonly Versioned[],
): Repositories {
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
  const isIncomplete = [readable, readCaptured('refresh', stdout)].some(({ exit = 0 }) => exit !== 0);
  const sources = readCaptured('sources', stdout).lines.map((line) => line.split(' '));
  return {
    kind: 'known',
    pending: [...installable, ...held.map((update) => ({ ...update, isHeld: true as const }))].map(
      (update) => (securityUpdateNames.has(update.name) ? { ...update, isSecurity: true } : update),
    ),
    offered: parseOffers(offered, flavour, [...installed, ...includingHeld]),
    keptFiles: parseKeptFiles(stdout),
    sources: Object.fromEntries(sources.filter(({ length }) => length === 2)),
    newRelease: findNewRelease(installable, readSystem('os:', stdout), { isIncomplete }),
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

/**
 * Finds a later minor release of the distribution in the version of its release package or of its kernel. If the lists are
 * incomplete, they may lack just those two, so any package counts.
 */
function findNewRelease(
  updates: readonly PendingUpdate[],
  system: string,
  { isIncomplete }: { readonly isIncomplete: boolean },
): string | undefined {
  const currentRelease = / (\d+\.\d+)$/.exec(system)?.[1];
  if (currentRelease === undefined) return undefined;
  const releases = updates.flatMap(({ name, version = '', kernel = '' }) => {
    if (RELEASE_PACKAGE.test(name)) return /\d+\.\d+/.exec(version)?.[0] ?? [];
    return /(?<=\.el)\d+_\d+/.exec(isIncomplete ? version : kernel)?.[0].replace('_', '.') ?? [];
  });
  return releases.find((release) => compareRpmVersions(release, currentRelease) > 0);
}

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
      kernel: name === flavour ? toKernelRelease({ name, version, arch }) : undefined,
    }));
}

/**
 * `repoquery` ignores the priorities of repositories. A version of an installed package is therefore on offer only up to
 * the newest one that is `reachable`, which means installed, or listed as an update.
 */
function parseOffers({ lines }: CapturedOutput, flavour: string, reachable: readonly Versioned[]) {
  const reachableByName = Map.groupBy(reachable, ({ name }) => name);
  const offers = lines.flatMap((line) => {
    const [, name, version = ''] = /^(\S+) (\S+-\S+)$/.exec(line) ?? [];
    // The metapackage `kernel` belongs to the standard flavour, which may not be the running one.
    if (name === undefined || name === 'kernel') return [];
    const isOutranked = reachableByName
      .get(name)
      ?.every((one) => compareRpmVersions(version, one.version ?? '') > 0);
    return isOutranked ? [] : [[name === flavour ? 'kernel' : name, version] as const];
  });
  return groupVersions(offers);
}

/** What `uname -r` prints for an image. Red Hat's variants add their name, unless the version has it already. */
export function toKernelRelease({
  name,
  version,
  arch,
}: {
  name: string;
  version: string;
  arch: string;
}): string {
  const variant = /^kernel-((?:rt|64k|debug).*)-core$/.exec(name)?.[1];
  const hasSuffix = variant !== undefined && !version.includes(`.${variant}`);
  return `${version}.${arch}${hasSuffix ? `+${variant}` : ''}`;
}
