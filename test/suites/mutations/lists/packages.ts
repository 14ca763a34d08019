/** Bugs in the guards that decide what a boot would achieve, what is installed, and what counts as protected. */

import { mutantsOf } from '../mutant.ts';

const INSTALL = 'src/modules/hypervisors/updates/install';
const NEXT_BOOT = 'test/modules/hypervisors/updates/reboot-need/next-boot.test.ts';
const SITE_PACKAGES = 'test/modules/hypervisors/updates/package-managers/site-packages.test.ts';
const LEFT_OUT = 'test/modules/hypervisors/updates/install/left-out.test.ts';
const CLOCKS = 'test/modules/hypervisors/updates/clocks/update-clocks.test.ts';

export const PACKAGES = [
  ...mutantsOf(
    `${INSTALL}/install-order.ts`,
    ['test/modules/hypervisors/updates/install/install-order.test.ts'],
    [['Ceph is updated under running servers', ' && !transaction.packages.some(isDeployedService)', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/reboot/steps/hypervisor-machine.ts',
    ['test/modules/hypervisors/jobs/install-first.system.test.ts'],
    [
      [
        'a resumed run installs without the precautions',
        'whyNotPrepared(downtime, scope)',
        'Promise.resolve(undefined)',
      ],
    ],
  ),
  ...mutantsOf(
    `${INSTALL}/old-kernels.ts`,
    ['test/modules/hypervisors/updates/install/old-kernels.test.ts'],
    [
      [
        'the kernel before our pin goes although there is room',
        'return needsItsPlace ?',
        'return hasOurPin ?',
      ],
      ['the previous kernel is removed', 'kernel !== kept', 'true'],
      [
        'a host with a pinned boot loader loses kernels',
        'if (bootsOlderKernel(host) && !hasOurPin) return [];',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    `${INSTALL}/steps/foresee-update.ts`,
    ['test/modules/hypervisors/jobs/required-fixes.test.ts'],
    [
      ['a host gets a kernel for which nothing builds its driver', '(settings.bootFiles ?', '(false ?'],
      [
        'a driver that one host has missed is missed by the next',
        'other !== name && getsSameKernel',
        'false',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/rolling-updates/steps/check-member-needs.ts',
    ['test/modules/rolling-updates/jobs/controller-fixes.test.ts'],
    [['a controller gets an update that is bound to fail', ' ?? whyUpdateFails', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/patched/package-versions.ts',
    [CLOCKS],
    [
      ['a held update counts as installable', '({ isHeld }) => !isHeld', '() => true'],
      ['a pinned kernel is invisible', 'inRepositories: listFollowedKernels(host)', 'inRepositories: []'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/patched/compare-with-offer.ts',
    [CLOCKS, 'test/modules/hypervisors/updates/patched/compare-with-offer.test.ts'],
    [
      ['a kernel that the boot loader passes over comes with a reboot', 'installed, true)', 'installed)'],
      [
        'a frozen mirror proves a host patched',
        'contentAgeMs > Math.max(STALE_CONTENT_MS, periodMs)',
        'false',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/clocks/update-clocks.ts',
    [CLOCKS],
    [
      ['an older mirror ends a deadline', ' && publishedAt > firstSeen', ''],
      ['a switch of the snapshot restarts the clock', 'snapshots.map(({ firstSeen }) => firstSeen)', '[]'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/outlook/standing-rule/rule-status.ts',
    [CLOCKS],
    [
      ['servers are restarted for a kernel that would not boot', 'if (isSkippedByBootLoader ||', 'if ('],
      ['servers are restarted for a forbidden kernel', '!isKernelAllowed(pendingKernel, rules)', 'false'],
      ['servers are restarted for a release that is not installed', ' && !refusesRelease', ''],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/reboot-need/next-boot.ts',
    [NEXT_BOOT],
    [
      ['a host is rebooted during an installation', 'if (host.isInstalling)', 'if (false)'],
      ['a host is rebooted with a half-configured package', 'host.unfinished.length > 0', 'false'],
      ['a reboot undoes a fix', 'undone.length > 0', 'false'],
      ['a reboot does not bring its fix', 'missed.length > 0', 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/reboot-need/steps/add-updates.ts',
    [NEXT_BOOT],
    [['a host is drained for a boot that falls short', 'whyNotReady !== undefined', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/reboot-need/steps/check-next-boot.ts',
    [NEXT_BOOT],
    [
      [
        'the packages are not checked again before the reboot',
        'problem && describeNextBootProblem(problem)',
        'undefined',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/install/steps/finish-update.ts',
    [NEXT_BOOT],
    [['a host that keeps its old kernel fails', 'kernel !== next && host.nextKernel === next', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/machine/next-boot/boot-files.ts',
    ['test/modules/hypervisors/machine/next-boot/steps/check-kernel.test.ts'],
    [
      ['a host boots without its drivers', 'drivers.length > 0', 'false'],
      ['only out-of-tree drivers are checked', '=== seriesOf(next)', "=== ''"],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/required-fixes/advisory-packages.ts',
    [SITE_PACKAGES],
    [['a missing metapackage counts as protection', ' || isSibling(pkg, name, host)', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/required-fixes/judge-package.ts',
    [SITE_PACKAGES],
    [['missing microcode counts as protection', 'if (lacksMicrocode(name, host))', 'if (false)']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/required-fixes/advisory-packages.ts',
    ['test/modules/hypervisors/updates/required-fixes/judge-fix.test.ts'],
    [['a QEMU from another source counts as protected', 'isVirtualisationProgram(name) &&', 'false &&']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/required-fixes/judge-fix.ts',
    [SITE_PACKAGES],
    [['a check vouches for the guests of an earlier container', ' || overlooksGuests(fix, host)', '']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/required-fixes/fixed-versions.ts',
    [SITE_PACKAGES],
    [
      [
        'another series proves a fix',
        'nameSeries(manager, listedVersion) === nameSeries(manager, version)',
        'true',
      ],
      [
        'a version without its epoch makes every host fixed',
        '.map((listedVersion) => addEpoch(version, listedVersion))',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/package-managers/libvirt-container.ts',
    [SITE_PACKAGES],
    [
      ['a new container protects old guests', 'firstGuestStart >= Math.max(...daemonStarts)', 'true'],
      [
        'a guest of unknown version counts as new',
        'if (version === undefined) return undefined;',
        'if (version === undefined) continue;',
      ],
      ['hidden guests count as none', 'daemonStarts.length === 0', 'false'],
    ],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/patched/update-rules.ts',
    [SITE_PACKAGES],
    [['a host gets half of a new release', 'isNewRelease(host) && !mayUpgradeRelease(rules)', 'false']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/patched/update-rules.ts',
    [LEFT_OUT],
    [
      ['a new release lacks what cannot be resolved', "skippedFor !== 'lock'", 'false'],
      ['Docker and Ceph are updated with everything else', 'deployed.includes(name)', 'false'],
      ['a new release lacks what cannot be fetched', ' && !isNewRelease(host)', ''],
      ['a new release lacks a whole repository', ' ?? repositories.otherFailure', ''],
    ],
  ),
  ...mutantsOf(
    `${INSTALL}/steps/fetch-updates.ts`,
    [LEFT_OUT],
    [['a host is drained although its kernel cannot be fetched', 'await tryFetching(required)', 'undefined']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/package-managers/apt-archives.ts',
    [LEFT_OUT],
    [['a host counts as patched without the archive of its kernel', 'errors.every(', 'errors.some(']],
  ),
  ...mutantsOf(
    'src/modules/hypervisors/updates/reboot-need/steps/check-next-boot.ts',
    ['test/modules/hypervisors/jobs/reboot-second-looks.test.ts'],
    [
      [
        'a host whose packages cannot be listed is rebooted',
        'return checked.hasNoManager ? undefined : checked.why;',
        'return undefined;',
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/backend-ai/revisions.ts',
    ['test/modules/backend-ai/revisions.test.ts'],
    [
      ['a graph with a hole is accepted', 'if (absent !== undefined)', 'if (absent === null)'],
      ['one of several current revisions is taken for the only one', 'ids.length === 1', 'ids.length >= 1'],
    ],
  ),
  ...mutantsOf(
    'src/modules/osism/checks.ts',
    ['test/modules/osism/checks.test.ts'],
    [['an upgrade starts with a wrong vault password', "kind === 'rejected'", 'kind === undefined']],
  ),
  ...mutantsOf(
    'src/modules/osism/images.ts',
    ['test/modules/osism/images.test.ts'],
    [
      [
        'a node that cannot be inspected counts as updated',
        "['unknown', earlier.filter(({ host }) => !runningHosts.has(host))],",
        "['unknown', running.length === 0 ? earlier : []],",
      ],
    ],
  ),
  ...mutantsOf(
    'src/modules/ai-factory/bundles/verify-bundle.ts',
    ['test/modules/ai-factory/bundles/verify-bundle.test.ts'],
    [['an unsigned checksum verifies a bundle at every site', ' && sums.trustedHost !== undefined', '']],
  ),
  ...mutantsOf(
    'src/modules/ai-factory/steps/verify-update.ts',
    ['test/modules/ai-factory/steps/verify-update.test.ts'],
    [
      [
        'a component whose versions cannot be read counts as updated',
        "return (effect === 'changed' || hadNothingNew) && !needsPerson",
        "return (effect !== 'unchanged' || hadNothingNew) && !needsPerson",
      ],
    ],
  ),
];
