/** What happens in the distribution's archive and in the package managers of the hosts. */
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { KernelFault } from '../../../../src/simulation/cloud/faults.ts';
import { HostPackageState, kernelVersion } from '../../../../src/simulation/cloud/hosts/packages.ts';
import { powerOn } from '../../../../src/simulation/cloud/power.ts';
import { drawInt, pick } from '../../../../src/simulation/cloud/random.ts';
import type { SimulatedPackages } from '../../../../src/simulation/cloud/state.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { logged } from '../checker/check.ts';
import { QEMU, qemuVersion, type Versions } from '../site/archive.ts';
import { kernelRelease } from '../site/layout.ts';
import type { Site } from '../site/site.ts';
import { type Begun, chooseFrom, type EventKind, typedDay } from './event-kind.ts';

const MOST_QUICK_DEATHS = 300;
const SLOW_DEATH_MS = 6 * HOUR_MS;

export const LATE_HANG_MS = 6 * HOUR_MS;
export const HANG_AFTER_TRIAL_MS = 30 * HOUR_MS;

const NO_NESTING = {
  check: 'cat /sys/module/kvm_*/parameters/nested | grep -q N',
  apply: 'sudo disable-nested-kvm',
};

export const PACKAGE_EVENTS = {
  kernel: {
    beginsRound: true,
    async begin(site) {
      return { subject: await publishKernel(site) };
    },
  },
  'QEMU update': {
    beginsRound: true,
    async begin(site) {
      await site.publish({ qemu: site.archive.newest.qemu + 1, isQemuRebuilt: false });
      return {};
    },
  },
  'rebuilt QEMU update': {
    beginsRound: true,
    async begin(site) {
      await site.publish({ qemu: site.archive.newest.qemu + 1, isQemuRebuilt: true });
      return {};
    },
  },
  'security marks missing': {
    begin({ machines }) {
      for (const host of machines()) host.packages = { ...host.packages, unmarked: ['kernel', QEMU] };
      return {};
    },
  },
  'required fix': {
    beginsRound: true,
    async begin(site, { dice }) {
      const { archive } = site;
      const qemu = archive.newest.qemu + drawInt(dice, 2);
      await site.publish({ kernel: archive.nextKernel, qemu });
      return { subject: await requireFix(site, archive.newest, { hasMitigation: false }) };
    },
  },
  'required fix before its packages': {
    beginsRound: true,
    hours: [24, 100],
    async begin(site, { dice }) {
      const wanted = { kernel: site.archive.nextKernel, qemu: 0 };
      const subject = await requireFix(site, wanted, { hasMitigation: drawInt(dice, 2) === 0 });
      return { subject, end: () => publishKernel(site) };
    },
  },
  'unattended upgrade': {
    begin({ machines, world }, { dice }) {
      const host = chooseFrom(dice, machines())!;
      const packages = new HostPackageState(world, host);
      const updates = packages.pending().filter(({ isHeld }) => !isHeld);
      if (updates.length === 0 || host.power !== 'on' || host.packages?.fault) return undefined;
      packages.install(updates);
      return { subject: host.name };
    },
  },
  'kernel withdrawn': {
    async begin(site) {
      const { archive, settings, layout } = site;
      const { kernel } = archive.newest;
      const earlier = archive.offers.findLast((offer) => offer.kernel < kernel)?.kernel;
      const isBad = (abi: number): boolean => kernelRelease(abi) in (site.world.state.faults.kernels ?? {});
      // A snapshot keeps its content, and a fix that the site requires is not taken back.
      if (earlier === undefined || isBad(earlier) || layout.choices?.usesSnapshots || settings.fixes)
        return undefined;
      await site.publish({ kernel: earlier });
      return { subject: kernelRelease(kernel) };
    },
  },
  'kernel crashes hosts': {
    beginsRound: true,
    hours: [96, 200],
    begin: (site, { dice }) =>
      publishBadKernel(site, {
        what: pick(dice, ['host freezes', 'host reboots'] as const),
        seconds: pick(dice, [2, 40, 120, 19 * 60]) * 60,
      }),
  },
  'kernel kills guests': {
    beginsRound: true,
    hours: [96, 200],
    begin: (site, { dice }) =>
      publishBadKernel(site, killGuests(site, drawInt(dice, pick(dice, [46, 300, 1800])))),
  },
  'kernel kills some guests': {
    beginsRound: true,
    hours: [96, 200],
    async begin(site, { dice }) {
      const when = { probability: 0.4 };
      site.world.state.faults.rules.push({ what: 'guest dies', seconds: drawInt(dice, 300), when });
      return {
        subject: await publishKernel(site),
        async end() {
          when.probability = 0;
          await publishKernel(site);
        },
      };
    },
  },
  'QEMU kills guests': {
    beginsRound: true,
    hours: [96, 200],
    begin: (site, { dice }) =>
      mayHaveBadQemu(site)
        ? publishBadQemu(site, killGuests(site, drawInt(dice, pick(dice, [46, 1800]))))
        : undefined,
  },
  'update hangs guests': hangGuests(0),
  'update hangs guests later': hangGuests(LATE_HANG_MS),
  'update hangs guests after its trial': hangGuests(HANG_AFTER_TRIAL_MS),
  'kernel lacks a driver': {
    beginsRound: true,
    hours: [96, 200],
    begin: (site) => publishBadKernel(site, { what: 'lacks driver', driver: 'igc' }),
  },
  hold: keepBack('held'),
  pin: keepBack('pinned'),
  'stale mirror': {
    hours: [100, 400],
    begin({ machines, world, archive, layout }, { dice }) {
      const host = chooseFrom(dice, machines())!;
      if (layout.choices?.usesSnapshots) return undefined;
      host.packages = { ...host.packages, contentAt: world.now - 60 * DAY_MS };
      return {
        subject: host.name,
        end() {
          host.packages = { ...host.packages, contentAt: undefined };
          archive.serve(host);
        },
      };
    },
  },
  'installation fails': packageFault('installation fails'),
  'mirror down': packageFault('mirror down'),
} satisfies Record<string, EventKind>;

async function publishKernel(site: Site): Promise<string> {
  const kernel = site.archive.nextKernel;
  await site.publish({ kernel });
  return kernelRelease(kernel);
}

/** Returns the name of the fix. */
export async function requireFix(site: Site, wanted: Versions, { hasMitigation = false, days = 8 }) {
  const { settings, world, history } = site;
  const name = `CVE-2027-${1000 + history.fixes.length}`;
  const by = typedDay(world.now + days * DAY_MS);
  const kernel = kernelVersion(kernelRelease(wanted.kernel));
  const fixedIn = { 'debian 12': { kernel, ...(wanted.qemu > 0 && { qemu: qemuVersion(wanted.qemu) }) } };
  settings.fixes = {
    ...settings.fixes,
    [name]: { by, fixedIn, ...(hasMitigation && { mitigation: NO_NESTING }) },
  };
  history.fixes.push({ name, from: world.now, dueAt: Date.parse(by) + DAY_MS, wanted, hasMitigation });
  await site.reload();
  return name;
}

/** It ends when the distribution publishes a corrected kernel, and the dead hosts have been switched on again. */
/**
 * Masakari restarts a guest however often it dies. A week of that is half a million deaths, which the checker cannot
 * compare with each other, so guests go on dying at longer intervals after the first few hundred.
 */
function killGuests(site: Site, seconds: number): KernelFault {
  const deathsBefore = logged(site, 'guest died').length;
  return {
    what: 'guests die',
    get seconds() {
      const deaths = logged(site, 'guest died').length - deathsBefore;
      return deaths < MOST_QUICK_DEATHS ? seconds : SLOW_DEATH_MS / 1000;
    },
  };
}

async function publishBadKernel(site: Site, fault: KernelFault): Promise<Begun> {
  const { world } = site;
  const release = await publishKernel(site);
  const { faults } = world.state;
  faults.kernels = { ...faults.kernels, [release]: fault };
  return {
    subject: release,
    async end() {
      // A kernel that has been installed without its driver stays that way.
      if (fault.what !== 'lacks driver') delete faults.kernels?.[release];
      for (const host of site.machines()) if (host.boot.kernel === release) powerOn(world, host);
      await publishKernel(site);
    },
  };
}

/** The checks tell an update by the boots that have brought it, so bad images are left to the table of harms. */
function mayHaveBadQemu({ layout }: Site): boolean {
  return !layout.choices?.usesContainers;
}

async function publishBadQemu(site: Site, fault: KernelFault): Promise<Begun> {
  const publishNext = () => site.publish({ qemu: site.archive.newest.qemu + 1, isQemuRebuilt: false });
  await publishNext();
  const version = qemuVersion(site.archive.newest.qemu);
  const qemus = (site.world.state.faults.qemus ??= {});
  qemus[version] = fault;
  return {
    subject: version,
    end() {
      delete qemus[version];
      return publishNext();
    },
  };
}

/** It is a kernel or QEMU. At its end, the owners restart their hung guests. */
function hangGuests(afterMs: number): EventKind {
  return {
    beginsRound: true,
    hours: [96, 200],
    async begin(site, { dice }) {
      const publishBad = mayHaveBadQemu(site)
        ? pick(dice, [publishBadKernel, publishBadQemu])
        : publishBadKernel;
      const begun = await publishBad(site, { what: 'guests hang', seconds: afterMs / 1000 });
      return {
        subject: begun.subject,
        async end() {
          await begun.end?.();
          for (const { id, domain } of site.servers())
            if (domain?.ailment) actAsOwner(site.world, id, 'reboot');
        },
      };
    },
  };
}

/** It lasts until operators are told to remove it. */
function keepBack(how: 'held' | 'pinned'): EventKind {
  return {
    begin(site, { dice }) {
      const host = chooseFrom(dice, site.machines())!;
      host.packages = { ...host.packages, [how]: [pick(dice, ['kernel', QEMU])] };
      return { subject: host.name };
    },
  };
}

function packageFault(fault: SimulatedPackages['fault']): EventKind {
  return {
    hours: [24, 150],
    begin(site, { dice }) {
      // The servers of a GPU node are restarted in place, so a fault costs most there.
      const host = chooseFrom(dice, [...site.machines(), ...site.hosts().slice(-2)])!;
      host.packages = { ...host.packages, fault };
      return { subject: host.name, end: () => Object.assign(host.packages!, { fault: undefined }) };
    },
  };
}
