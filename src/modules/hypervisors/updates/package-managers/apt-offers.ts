/** Reads from `apt-cache policy` which versions are on offer to a host, whatever apt itself would choose. */

import type { PendingUpdate } from './host-packages.ts';
import { groupVersions } from './probe-output.ts';

const KERNEL_IMAGE = /^linux-image-(?:unsigned-)?(\d+\.\d+\.\d+.*?)(?:-unsigned)?$/;
export const KERNEL_METAPACKAGE = /^linux-image-(?!unsigned-|\d+\.\d+\.\d)/;

/** The suites that a site enables for single packages, as in `bookworm-backports/main` and `noble-proposed/main`. */
const OPTIONAL_SUITE = /\b(backports|proposed|experimental)\b/;

interface ListedVersion {
  readonly name: string;
  readonly version: string;
  readonly isInstalled: boolean;
  /** apt would install this version if the package were named. */
  readonly isCandidate: boolean;
  /** Ubuntu is still rolling it out to a share of all machines. */
  readonly isPhased: boolean;
  /** Empty if no repository has it. */
  readonly suites: string[];
}

export function parseKernelRelease(name: string): string | undefined {
  return /-dbg(?:sym)?$/.test(name) ? undefined : KERNEL_IMAGE.exec(name)?.[1];
}

/** Returns the versions on offer, and the updates of a simulated upgrade with what the policy says about them. */
export function readOffers(policy: readonly string[], upgrade: readonly PendingUpdate[]) {
  const listed = parsePolicy(policy);
  const optionalVersions = findOptional(listed);
  const notYetPhasedIn = findNotYetPhasedIn(listed, upgrade);
  const onOffer = listed.filter(
    (row) => row.suites.length > 0 && !optionalVersions.has(row) && !notYetPhasedIn.has(row),
  );
  const pending = upgrade.flatMap((update): PendingUpdate[] => {
    const versions = listed.filter(({ name }) => name === update.name);
    // apt 2.6 reports a phased update as kept back.
    if (update.isHeld) return versions.some((row) => notYetPhasedIn.has(row)) ? [] : [update];
    const isOptional = versions.some((row) => row.version === update.version && optionalVersions.has(row));
    return [isOptional ? { ...update, isOptional } : update];
  });
  const images = onOffer.flatMap(({ name, version, isCandidate }) => {
    const release = parseKernelRelease(name);
    return release !== undefined && isCandidate ? { release, version } : [];
  });
  return { pending, images, offered: groupVersions(onOffer.map((row) => [offerName(row), row.version])) };
}

/** All kernel images are listed under the name `kernel`. */
function offerName({ name }: ListedVersion): string {
  return parseKernelRelease(name) === undefined ? name : 'kernel';
}

/**
 *     libvirt0:
 *       Version table:
 *          10.0.0-2ubuntu8.9 500 (phased 30%)
 *             500 http://mirror.example.org/ubuntu noble-updates/main amd64 Packages
 *      *** 10.0.0-2ubuntu8.8 100
 *             100 /var/lib/dpkg/status
 */
function parsePolicy(lines: readonly string[]): ListedVersion[] {
  const listed: ListedVersion[] = [];
  let name = '';
  let candidate = '';
  for (const line of lines) {
    name = /^([^\s:]+)\S*:$/.exec(line)?.[1] ?? name;
    candidate = /^ {2}Candidate: (\S+)/.exec(line)?.[1] ?? candidate;
    const [, mark, version, phased] = /^ (\*{3}| {3}) (\S+) -?\d+( \(phased)?/.exec(line) ?? [];
    if (version !== undefined)
      listed.push({
        name,
        version,
        isInstalled: mark === '***',
        isCandidate: version === candidate,
        isPhased: phased !== undefined,
        suites: [],
      });
    const suite = /^ {6,}-?\d+ \S+ (.*)Packages$/.exec(line)?.[1];
    if (suite !== undefined) listed.at(-1)?.suites.push(suite);
  }
  return listed;
}

/** The versions that only an optional suite has, unless the installed version came from that suite too. */
function findOptional(listed: readonly ListedVersion[]): Set<ListedVersion> {
  const optionalVersions = [...Map.groupBy(listed, offerName).values()].flatMap((versions) => {
    const suitesInUse = versions.filter(({ isInstalled }) => isInstalled).map(optionalSuiteOf);
    if (suitesInUse.length === 0) return [];
    return versions.filter(
      (row) => optionalSuiteOf(row) !== undefined && !suitesInUse.includes(optionalSuiteOf(row)),
    );
  });
  return new Set(optionalVersions);
}

function optionalSuiteOf({ version, suites }: ListedVersion): string | undefined {
  // An archive forgets its earlier backports, but their versions still show what they are.
  if (suites.length === 0) return version.includes('~bpo') ? 'backports' : undefined;
  const matches = suites.map((suite) => OPTIONAL_SUITE.exec(suite)?.[1]);
  const isInRegularSuite = matches.includes(undefined);
  return isInRegularSuite ? undefined : matches[0];
}

/** The phased versions whose turn has not come for this host. A kernel waits as long as its metapackage does. */
function findNotYetPhasedIn(
  listed: readonly ListedVersion[],
  upgrade: readonly PendingUpdate[],
): Set<ListedVersion> {
  const isInstalledOrPending = (row: ListedVersion): boolean =>
    row.isInstalled || upgrade.some(({ name, version }) => name === row.name && version === row.version);
  const waiting = listed.filter((row) => !isInstalledOrPending(row));
  const waitingAbis = waiting.filter((row) => row.isPhased && KERNEL_METAPACKAGE.test(row.name)).map(abiOf);
  return new Set(
    waiting.filter(
      (row) => row.isPhased || (offerName(row) === 'kernel' && waitingAbis.includes(abiOf(row))),
    ),
  );
}

/** Ubuntu numbers an image `5.15.0-112.122`, and its metapackage `5.15.0.112.112`. */
function abiOf({ version }: ListedVersion): string {
  return version.split(/[.-]/, 4).join('.');
}
