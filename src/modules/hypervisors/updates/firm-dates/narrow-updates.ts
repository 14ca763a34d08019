/** Turns the pending updates of a host into those of the versions that were chosen for its date. */

import { formatList } from '../../../../common/format.ts';
import type { ChosenVersions } from '../../names/chosen-versions.ts';
import { shortRelease } from '../../names/update.ts';
import type { InstalledKernel, JudgedHost, PendingUpdate } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import { isDriver, roleOn } from '../package-managers/package-roles.ts';
import { nextKernelVersion, updatedKernel } from '../patched/boot-kernel.ts';
import { listComponents } from '../patched/components.ts';
import { compareKernels } from '../patched/package-versions.ts';

/** The kernels that can be had, between the one that boots next and the one that an upgrade would bring. Newest first. */
export function listOlderKernels(host: JudgedHost): InstalledKernel[] {
  const [next, newest, compare] = [nextKernelVersion(host), updatedKernel(host), compareKernels(host)];
  if (host.repositories.kind === 'unknown' || next === undefined || newest === undefined) return [];
  return (
    PACKAGE_MANAGERS[host.manager].olderKernels
      .list(host.repositories)
      .filter(({ version }) => compare(version, next) > 0 && compare(version, newest.version) < 0)
      // Its packages are named after those of the newest kernel, and another series is split into other packages.
      .filter(({ release }) => seriesOf(release) === seriesOf(newest.release))
      .toSorted((a, b) => compare(b.version, a.version))
  );
}

function seriesOf(release: string): string | undefined {
  return /^\d+\.\d+/.exec(release)?.[0];
}

/** Undefined if those versions cannot be had. */
export function narrowUpdates(host: JudgedHost, chosen: ChosenVersions): JudgedHost | undefined {
  const { repositories } = host;
  // A new minor release is installed as a whole.
  if (repositories.kind === 'unknown' || repositories.newRelease !== undefined) return undefined;
  const leftOut = listComponents(host).flatMap(({ name, packageNames }) =>
    chosen.without.includes(name) ? packageNames : [],
  );
  // The package manager adds those of the new packages that the remaining updates depend on.
  const wanted = repositories.pending.filter(({ name, isNew }) =>
    isNew ? roleOn(host, name) === 'kernel' : !leftOut.includes(name),
  );
  const withPending = (pending: PendingUpdate[]) => ({ ...host, repositories: { ...repositories, pending } });
  const newest = updatedKernel(host);
  if (newest?.release === chosen.kernel) return withPending(wanted);

  const ofKernel = wanted.filter(({ name }) => roleOn(host, name) === 'kernel' && !isDriver(name));
  const others = wanted.filter((update) => !ofKernel.includes(update));
  if (host.kernels.some(({ release }) => release === chosen.kernel)) return withPending(others);
  const older = listOlderKernels(host).find(({ release }) => release === chosen.kernel);
  if (newest === undefined || older === undefined) return undefined;
  const { olderKernels } = PACKAGE_MANAGERS[host.manager];
  return withPending([...others, ...olderKernels.packagesOf(older, { newest, ofKernel, repositories })]);
}

/** For example: `kernel 6.1.0-52 and qemu are left for a later reboot, so that the announced date holds`. */
export function describeLeftForLater(host: JudgedHost, { kernel, without }: ChosenVersions): string {
  const newest = updatedKernel(host)?.release ?? kernel;
  const left = [...(newest === kernel ? [] : [`kernel ${shortRelease(newest)}`]), ...without];
  return `${formatList(left)} ${left.length === 1 ? 'is' : 'are'} left for a later reboot, so that the announced date holds`;
}
