/** Whatever makes a host due is part of its update, and so gets a trial and can be stopped. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import {
  bringsNothing,
  listNewVersions,
  packageNameIn,
  withImage,
} from '../../../../../src/modules/hypervisors/names/update.ts';
import type { JudgedHost } from '../../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import {
  findBootVersions,
  findImage,
} from '../../../../../src/modules/hypervisors/updates/patched/boot-versions.ts';
import {
  listComponents,
  listUpdates,
} from '../../../../../src/modules/hypervisors/updates/patched/components.ts';
import { planUpdates } from '../../../../../src/modules/hypervisors/updates/reboot-need/plan-updates.ts';
import { upTo } from '../../../../support/property-runs.ts';
import { hostRunning } from '../../support/stored-facts.ts';

const [OLD, NEW] = ['6.1.1-1', '6.1.2-1'];
const PACKAGES = ['qemu-system-x86', 'libvirt-daemon', 'intel-microcode', 'zfs-dkms'];
const STAGE = fc.constantFrom('current', 'pending', 'installed');
const STATES = fc.record({
  kernel: STAGE,
  keepsRelease: fc.boolean(),
  packages: fc.tuple(...PACKAGES.map(() => STAGE)),
  container: fc.constantFrom(undefined, 'current', 'installed'),
});

type States = typeof STATES extends fc.Arbitrary<infer Value> ? Value : never;

function hostOf({ kernel, keepsRelease, packages, container }: States): JudgedHost {
  const versions = (version: string) => ({ version, sourceVersion: version });
  const row = (name: string, stage: string) => ({
    name,
    source: name,
    installedAt: 0,
    ...versions(stage === 'installed' ? NEW : OLD),
    atBoot: versions(OLD),
  });
  const release = keepsRelease ? OLD : NEW;
  const installedKernels = [
    ...(keepsRelease ? [] : [{ release: OLD, version: OLD }]),
    { release, version: NEW },
  ];
  const pending = [
    ...(kernel === 'pending' ? [{ name: 'linux-image-6.1', kernel: release, version: NEW }] : []),
    ...PACKAGES.filter((_, i) => packages[i] === 'pending').map((name) => ({ name, version: NEW })),
  ];
  return {
    ...hostRunning(OLD),
    runningRelease: OLD,
    ...(kernel === 'installed' && { kernels: installedKernels, nextKernel: release }),
    installed: [
      ...PACKAGES.map((name, i) => row(name, packages[i]!)),
      ...(container ? [row('container/qemu', container)] : []),
    ],
    repositories: { kind: 'known', pending, offered: {}, listsAge: 0 },
    libvirtContainer: container && {
      image: { manager: 'apt', system: 'debian 12' },
      hasStartedAllGuests: container === 'current',
      qemu: { installed: container === 'installed' ? NEW : OLD, running: OLD },
    },
  };
}

function updateOn(host: JudgedHost) {
  const { kernel = host.nextKernel, selected } = planUpdates(host, {
    install: 'needed',
    patchWithinMs: DAY_MS,
  });
  return withImage(
    { kernel, brings: { previousKernel: OLD, ...findBootVersions(host, selected) } },
    findImage(host),
  );
}

it('names every component that is due in the update of its host, and brings nothing only if nothing has changed', async () => {
  await fc.assert(
    fc.property(STATES, (states) => {
      const host = hostOf(states);
      const due = listComponents(host).flatMap((one) => (listUpdates(one).length > 0 ? one.name : []));
      const update = updateOn(host);

      expect(listNewVersions(update).map(packageNameIn)).toEqual(expect.arrayContaining(due));
      const stages = [states.kernel, ...states.packages, states.container ?? 'current'];
      expect(bringsNothing(update)).toBe(stages.every((stage) => stage === 'current'));
    }),
    {
      numRuns: upTo(1000),
      examples: [
        [
          {
            kernel: 'current',
            keepsRelease: true,
            packages: PACKAGES.map(() => 'current' as const),
            container: 'current',
          },
        ],
      ],
    },
  );
});

it.for([
  [{ install: 'needed' }, [], { containerQemu: NEW }],
  [{}, [], { containerQemu: NEW }],
  [{ patchWithinMs: DAY_MS }, ['inactive:qemu'], { inactive: ['qemu'] }],
] as const)(
  'with the rules %j, guests on an older QEMU than their container cause the reboots %j',
  ([rules, codes, lack]) => {
    const packages = PACKAGES.map(() => 'current' as const);
    const host = hostOf({ kernel: 'current', keepsRelease: true, packages, container: 'installed' });

    const { signs, status } = planUpdates(host, rules);

    expect(signs.map(({ code }) => code)).toEqual(codes);
    expect(status).toMatchObject({ kind: 'pending', ...lack });
  },
);

it.for([
  [[], []],
  [[`container/qemu ${NEW}`], [OLD]],
])(
  'with the stopped versions %j, a guest on a newer QEMU than its container lacks %j',
  ([stoppedImages, lacking]) => {
    const host = hostOf({
      kernel: 'current',
      keepsRelease: true,
      packages: PACKAGES.map(() => 'current'),
      container: 'current',
    });
    const components = listComponents({
      ...host,
      libvirtContainer: { ...host.libvirtContainer!, qemusInUse: [OLD, NEW] },
      history: { bad: [], rejected: [], stoppedImages },
    });

    expect(components.flatMap(listUpdates).map(({ version }) => version)).toEqual(lacking);
  },
);
