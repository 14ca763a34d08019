/** Room for kernels in /boot: how much a new one needs, and which old ones may be removed. */
import { splitRelease } from '../../names/kernel-releases.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import { bootsOlderKernel } from '../patched/boot-kernel.ts';

type Kernels = Pick<
  JudgedHost,
  'manager' | 'kernels' | 'runningRelease' | 'nextKernel' | 'history' | 'bootSpace'
>;

interface RoomRules {
  readonly bootFreeMb?: number;
  readonly removeOldKernels?: boolean;
}

/** `removed` is the number of kernels that go first. Each is taken to be as large as the running one. */
export function whyNoRoomForKernel(
  { manager, bootSpace }: Pick<JudgedHost, 'manager' | 'bootSpace'>,
  { bootFreeMb = 0, removeOldKernels }: RoomRules,
  removed = 0,
): string | undefined {
  if (bootSpace === undefined) return undefined;
  const { freeMb, kernelMb } = bootSpace;
  const neededMb = kernelMb + bootFreeMb;
  if (freeMb + removed * kernelMb >= neededMb) return undefined;
  const wouldOptionHelp = !removeOldKernels && PACKAGE_MANAGERS[manager].removal !== undefined;
  const advice = `Remove an old kernel${wouldOptionHelp ? ', or set the option removeOldKernels' : ''}`;
  return `/boot has ${freeMb} MiB free, but a new kernel needs about ${neededMb} MiB. ${advice}`;
}

/**
 * The releases of the kernels that are older than the running one, except the last good one. A host with a pinned boot
 * loader keeps all, because a pin may be a position in the menu, but our own pin names its kernel.
 */
export function listOldKernels(host: Kernels, rules: RoomRules = {}): string[] {
  const { manager, kernels, runningRelease, nextKernel } = host;
  const hasOurPin = host.history?.pin?.kernel === nextKernel;
  if (bootsOlderKernel(host) && !hasOurPin) return [];
  const oldestFirst = kernels.toSorted((a, b) => PACKAGE_MANAGERS[manager].compare(a.version, b.version));
  // The previous kernel must have the flavour of the running one.
  const [runningAbi, flavour] = splitRelease(runningRelease ?? '');
  const abis = oldestFirst.map(({ release }) => splitRelease(release)).filter(([, own]) => own === flavour);
  const older = abis
    .slice(
      0,
      Math.max(
        0,
        abis.findIndex(([abi]) => abi === runningAbi),
      ),
    )
    .map((parts) => parts.join('-'));
  const good = older.filter((kernel) => !host.history?.bad.includes(kernel));
  const kept =
    good.findLast((kernel) => host.history?.booted?.includes(kernel)) ?? good.at(-1) ?? older.at(-1);
  const old = older.filter((kernel) => kernel !== kept && kernel !== nextKernel);
  // Our pin needs the kernel that it avoids, so the correction may have to take the place of the one before the pinned one.
  const needsItsPlace = hasOurPin && whyNoRoomForKernel(host, rules, old.length) !== undefined;
  return needsItsPlace ? older.filter((kernel) => kernel !== nextKernel) : old;
}

/** The packages of this kernel among those that the package manager calls unneeded. Empty unless its image is one. */
export function listPackagesOfKernel(release: string, unneeded: readonly string[]): string[] {
  const [abi] = splitRelease(release);
  const images = ['', 'unsigned-'].map((signing) => `linux-image-${signing}${release}`);
  if (!unneeded.some((name) => images.includes(name.replace(/-unsigned$/, '')))) return [];
  // Headers and tools have a part that all flavours share.
  const endings = [release, `${release}-unsigned`, abi, `${abi}-common`].map((ending) => `-${ending}`);
  return unneeded.filter((name) => endings.some((ending) => name.endsWith(ending)));
}
