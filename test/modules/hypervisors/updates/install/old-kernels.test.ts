/** Which kernels may be removed, and whether a new one has room. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  listOldKernels,
  listPackagesOfKernel,
  whyNoRoomForKernel,
} from '../../../../../src/modules/hypervisors/updates/install/old-kernels.ts';

const release = (abi: number, flavour = 'generic') => `6.8.0-${abi}-${flavour}`;

function hostWith(releases: readonly string[], runningRelease: string, nextKernel: string) {
  const kernels = releases.map((one) => ({ release: one, version: one.replace(/-[a-z]+$/, '.1') }));
  return { manager: 'apt', kernels, runningRelease, nextKernel } as const;
}

describe('listOldKernels', () => {
  it.each([
    { what: 'runs its newest kernel', running: 100, next: 100, old: [9, 31] },
    { what: 'has not booted its newest kernel yet', running: 35, next: 100, old: [9] },
    { what: 'runs its oldest kernel', running: 9, next: 100, old: [] },
    { what: 'has a pinned boot loader', running: 100, next: 35, old: [] },
    { what: 'runs a kernel of no package', running: 200, next: 100, old: [] },
  ])('finds $old on a host that $what', ({ running, next, old }) => {
    const host = hostWith(
      [100, 9, 35, 31].map((abi) => release(abi)),
      release(running),
      release(next),
    );

    expect(listOldKernels(host)).toEqual(old.map((abi) => release(abi)));
  });

  it.each([
    { running: 35, freeMb: 200, old: [9] },
    { running: 35, freeMb: 0, old: [9, 31] },
    { running: 100, freeMb: 0, old: [9, 31] },
    { running: 31, freeMb: 0, old: [9] },
  ])('finds $old under our pin to 35, on $running with $freeMb MiB free', ({ running, freeMb, old }) => {
    const [kernel, rejected] = [release(35), release(100)];
    const pin = { kernel, insteadOf: rejected, newest: rejected };
    const host = {
      ...hostWith([release(9), release(31), kernel, rejected], release(running), kernel),
      history: { bad: [rejected], rejected: [rejected], pin },
      bootSpace: { freeMb, kernelMb: 100 },
    };

    expect(listOldKernels(host, { bootFreeMb: 10 })).toEqual(old.map((abi) => release(abi)));
  });

  it('does not take a kernel of another flavour for the previous one', () => {
    const releases = [release(31), release(35, 'lowlatency'), release(40)];

    expect(listOldKernels(hostWith(releases, release(40), release(40)))).toEqual([]);
  });

  it('always leaves the running kernel, the next one, and the newest of the older ones', async () => {
    const abis = fc.uniqueArray(fc.integer({ min: 1, max: 150 }), { minLength: 1 });
    await fc.assert(
      fc.property(abis, fc.nat(), fc.nat(), (all, a, b) => {
        const [running, next] = [all[a % all.length]!, all[b % all.length]!];
        const previous = Math.max(0, ...all.filter((abi) => abi < running));

        const old = listOldKernels(
          hostWith(
            all.map((abi) => release(abi)),
            release(running),
            release(next),
          ),
        );

        expect([running, next, previous].filter((abi) => old.includes(release(abi)))).toEqual([]);
      }),
    );
  });
});

describe('listPackagesOfKernel', () => {
  const others = ['libllvm17', 'linux-image-6.8.0-310-generic', 'linux-image-6.8.0-31-lowlatency'];

  it.each([
    [
      '6.8.0-31-generic',
      ['linux-image-6.8.0-31-generic', 'linux-modules-extra-6.8.0-31-generic', 'linux-headers-6.8.0-31'],
    ],
    ['6.1.0-50-amd64', ['linux-image-6.1.0-50-amd64-unsigned', 'linux-headers-6.1.0-50-common']],
    ['6.12.38+deb13-cloud-amd64', ['linux-image-6.12.38+deb13-cloud-amd64', 'linux-kbuild-6.12.38+deb13']],
  ])('finds the packages of %s, and no others', (kernel, names) => {
    expect(listPackagesOfKernel(kernel, [...others, ...names])).toEqual(names);
  });

  it('leaves the headers of a kernel whose image is needed', () => {
    expect(listPackagesOfKernel('6.8.0-31-generic', ['linux-headers-6.8.0-31-generic'])).toEqual([]);
  });
});

describe('whyNoRoomForKernel', () => {
  const FULL = '/boot has 68 MiB free, but a new kernel needs about 114 MiB. Remove an old kernel';

  it.each([
    ['apt', 114, false, 0, undefined],
    ['apt', 68, false, 0, `${FULL}, or set the option removeOldKernels`],
    ['apt', 68, true, 0, FULL],
    ['apt', 68, true, 1, undefined],
    ['dnf', 68, false, 0, FULL],
  ] as const)(
    'judges a host with %s, %i MiB, the option %s and %i removable kernels',
    (manager, freeMb, removeOldKernels, removed, why) => {
      const host = { manager, bootSpace: { freeMb, kernelMb: 98 } };

      expect(whyNoRoomForKernel(host, { bootFreeMb: 16, removeOldKernels }, removed)).toBe(why);
    },
  );
});
