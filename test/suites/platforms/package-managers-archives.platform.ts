/** Whether a host counts as patched, with the real apt and dnf and with archives that are laid out like the real ones. */
import { cpSync, existsSync, globSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { readConfiguredSite } from '../../../src/modules/hypervisors/options/site.ts';
import { ruleStatus } from '../../../src/modules/hypervisors/outlook/standing-rule/rule-status.ts';
import type { OpenUpdate } from '../../../src/modules/hypervisors/tables/security-updates.ts';
import { advanceClocks } from '../../../src/modules/hypervisors/updates/clocks/update-clocks.ts';
import { PACKAGE_MANAGERS } from '../../../src/modules/hypervisors/updates/package-managers/package-managers.ts';
import { packageProbe } from '../../../src/modules/hypervisors/updates/package-managers/package-probe.ts';
import { parsePackages } from '../../../src/modules/hypervisors/updates/package-managers/parse-packages.ts';
import { checkedHost } from '../../../src/modules/hypervisors/updates/patched/kept-evidence.ts';
import {
  buildPackageQuestion,
  planUpdates,
} from '../../../src/modules/hypervisors/updates/reboot-need/plan-updates.ts';
import { askSnapshotStatus } from '../../../src/modules/hypervisors/updates/snapshots/steps/ask-snapshot.ts';
import { AptRoot, type Built, DnfRoot } from '../../support/package-roots.ts';

/** Judges a host as a survey does. Every host must get the same answer from the rule and from its list of updates. */
async function judge(root: AptRoot | DnfRoot, { options = {}, before = [] as readonly OpenUpdate[] } = {}) {
  const question = buildPackageQuestion();
  const answer = parsePackages(await root.run(packageProbe(question)), question);
  if (answer.kind === 'unknown') throw new Error(answer.why);
  const { kernels, manager } = answer.packages;
  const newest = kernels.toSorted((a, b) => PACKAGE_MANAGERS[manager].compare(a.version, b.version)).at(-1);
  const snapshot = await askSnapshotStatus(root, options, new AbortController().signal);
  const host = { ...answer.packages, nextKernel: newest?.release ?? '', snapshot };
  const now = Date.now();
  const { clocks, stopped } = advanceClocks(before, host, now);
  const checked = checkedHost(host, { fixes: {}, verdicts: {}, earlier: undefined, now });
  const machine = {
    name: 'hv1',
    isController: false,
    isOutOfService: false,
    obstacles: [],
    estimate: undefined,
  };
  const evidence = { answer: { ...checked, updates: clocks } };
  const { state, doubt } = ruleStatus(
    [{ ...machine, evidence }],
    readConfiguredSite({ patchWithin: '14d' }),
    now,
  )!.machines[0]!;
  const { status, signs } = planUpdates(host, { install: 'needed', patchWithinMs: 14 * DAY_MS });

  expect(status.kind).toBe({ 'up-to-date': 'none', due: 'pending', unknown: 'unknown' }[state as string]);
  const open = clocks.open.map((update) => `${update.package} ${update.version} ${update.stage}`);
  return { state, doubt, open, isDrained: signs.length > 0, clocks, stopped };
}

const PATCHED = { state: 'up-to-date', open: [], isDrained: false };
const STALE = { state: 'unknown', doubt: 'old-content', isDrained: false };
const due = (update: string) => ({ state: 'due', open: [`${update} pending`], isDrained: true });
const held = (update: string) => ({ state: 'due', open: [`${update} held`], isDrained: false });

describe.skipIf(!existsSync('/usr/bin/apt-get'))('with the real apt, a host', () => {
  const SECURITY = { suite: 'noble-security' };
  const UPDATES = { suite: 'noble-updates' };
  const BACKPORTS = {
    suite: 'bookworm-backports',
    release: 'NotAutomatic: yes\\nButAutomaticUpgrades: yes\\n',
  };
  const PHASED = 'Phased-Update-Percentage: 0\\n';

  const kernel = (release: string, version: string, metapackage: string): Built[] => [
    { name: `linux-image-${release}`, version },
    { name: metapackage, version, depends: `linux-image-${release}` },
  ];
  const generic = (abi: string, metapackage = 'linux-image-generic') =>
    kernel(`${abi}-generic`, `${abi}.1`, metapackage);
  const amd64 = (release: string, version: string) =>
    kernel(`${release}-amd64`, version, 'linux-image-amd64');
  const qemu = (release: string): Built => ({
    name: 'qemu-system-x86',
    source: 'qemu',
    version: `1:8.2.2+ds-${release}`,
  });

  /** Installs the packages from the release's own suite, and boots the first of them. */
  function open(packages: readonly Built[], { daysOld = 0, suite = 'release' } = {}): AptRoot {
    const host = new AptRoot();
    const { name, version } = packages[0]!;
    host.put('/etc/machine-id', '0123456789abcdef0123456789abcdef\n');
    host.publishIn({ suite, daysOld }, ...packages);
    host.refresh();
    host.install(...packages.map((one) => one.name));
    host.boot(name.replace('linux-image-', ''));
    if (name.endsWith('-generic')) {
      host.put('/etc/os-release', 'VERSION_ID="24.04"\nID=ubuntu\n');
      host.put('/proc/version_signature', `Ubuntu ${version}-generic 6.8.12\n`);
      host.shell("sed -i 's/Debian [^ ]*/Ubuntu/' bin/uname");
    }
    return host;
  }

  const UBUNTU = [...generic('6.8.0-60'), qemu('0ubuntu1.9')];
  const DEBIAN = amd64('6.1.0-50', '6.1.176-1');
  const BACKPORT = amd64('6.12.30+bpo', '6.12.30-1~bpo12+1');
  const pin = (host: AptRoot, name: string, version: string) =>
    host.put('/etc/apt/preferences.d/pin', `Package: ${name}\nPin: version ${version}\nPin-Priority: 1001\n`);

  it.each<[string, Built[], (host: AptRoot) => void, object]>([
    ['runs all that is on offer', UBUNTU, () => {}, PATCHED],
    [
      'lacks a fix of QEMU that a later update has overtaken',
      UBUNTU,
      (host) => {
        host.publishIn(SECURITY, qemu('0ubuntu1.10'));
        host.publishIn(UPDATES, qemu('0ubuntu1.11'));
      },
      due('qemu 1:8.2.2+ds-0ubuntu1.11'),
    ],
    [
      'lacks a kernel that a later update has overtaken',
      UBUNTU,
      (host) => {
        host.publishIn(SECURITY, ...generic('6.8.0-62'));
        host.publishIn(UPDATES, ...generic('6.8.0-63'));
      },
      due('kernel 6.8.0-63.1'),
    ],
    [
      'lacks a kernel of both pockets',
      UBUNTU,
      (host) => [SECURITY, UPDATES].map((pocket) => host.publishIn(pocket, ...generic('6.8.0-62'))),
      due('kernel 6.8.0-62.1'),
    ],
    [
      'lacks a kernel of ESM',
      UBUNTU,
      (host) => host.publishIn({ suite: 'noble-infra-security' }, ...generic('6.8.0-62')),
      due('kernel 6.8.0-62.1'),
    ],
    [
      'lacks a kernel of a mirror without pockets',
      UBUNTU,
      (host) => host.publishIn({ suite: 'merged' }, ...generic('6.8.0-62')),
      due('kernel 6.8.0-62.1'),
    ],
    [
      'lacks the next series of its HWE kernel',
      generic('6.11.0-29', 'linux-image-generic-hwe-24.04'),
      (host) => host.publishIn(SECURITY, ...generic('6.14.0-24', 'linux-image-generic-hwe-24.04')),
      due('kernel 6.14.0-24.1'),
    ],
    [
      'does not follow HWE, or another flavour',
      UBUNTU,
      (host) =>
        host.publishIn(
          SECURITY,
          ...generic('6.14.0-24', 'linux-image-generic-hwe-24.04'),
          ...kernel('6.8.0-62-lowlatency', '6.8.0-62.1', 'linux-image-lowlatency'),
        ),
      PATCHED,
    ],
    [
      "lacks a driver of NVIDIA's repository",
      [...UBUNTU, { name: 'nvidia-dkms-570', version: '570.86.15-0ubuntu1' }],
      (host) => {
        host.publishIn(SECURITY);
        const driver = { name: 'nvidia-dkms-570', version: '570.172.08-0ubuntu1' };
        host.publishIn({ suite: 'cuda', release: 'Label: NVIDIA CUDA\\n' }, driver);
      },
      due('nvidia-dkms-570 570.172.08-0ubuntu1'),
    ],
    [
      'lacks a build of the Cloud Archive',
      [
        ...generic('6.8.0-60'),
        qemu('0ubuntu1.9~cloud0'),
        { name: 'libvirt0', source: 'libvirt', version: '10.0.0-2ubuntu8~cloud0' },
      ],
      (host) => {
        host.publishIn(SECURITY);
        const libvirt = { name: 'libvirt0', source: 'libvirt', version: '10.0.0-2ubuntu8.1~cloud0' };
        host.publishIn({ suite: 'caracal' }, qemu('0ubuntu1.10~cloud0'), libvirt);
      },
      {
        state: 'due',
        open: ['libvirt 10.0.0-2ubuntu8.1~cloud0 pending', 'qemu 1:8.2.2+ds-0ubuntu1.10~cloud0 pending'],
      },
    ],
    [
      'has pinned its kernel',
      UBUNTU,
      (host) => {
        pin(host, 'linux-image-generic', '6.8.0-60.1');
        host.publishIn(SECURITY, ...generic('6.8.0-62'));
      },
      held('kernel 6.8.0-62.1'),
    ],
    [
      'has pinned its HWE kernel to an old series',
      generic('6.11.0-29', 'linux-image-generic-hwe-24.04'),
      (host) => {
        pin(host, 'linux-image-generic-hwe-24.04', '6.11.0-29.1');
        host.publishIn(SECURITY, ...generic('6.14.0-24', 'linux-image-generic-hwe-24.04'));
      },
      held('kernel 6.14.0-24.1'),
    ],
    [
      'has pinned QEMU',
      UBUNTU,
      (host) => {
        pin(host, 'qemu*', '1:8.2.2+ds-0ubuntu1.9');
        host.publishIn(SECURITY, qemu('0ubuntu1.10'));
      },
      held('qemu 1:8.2.2+ds-0ubuntu1.10'),
    ],
    [
      'holds its kernel',
      UBUNTU,
      (host) => {
        host.hold('linux-image-generic');
        host.publishIn(SECURITY, ...generic('6.8.0-62'));
      },
      held('kernel 6.8.0-62.1'),
    ],
    [
      'has a kernel without its metapackage',
      UBUNTU.slice(0, 1),
      (host) => host.publishIn(SECURITY, ...generic('6.8.0-62')),
      held('kernel 6.8.0-62.1'),
    ],
    [
      'has not been reached by a phased update',
      UBUNTU,
      (host) => {
        const [image, metapackage] = generic('6.8.0-62');
        host.publishIn(
          UPDATES,
          image!,
          { ...metapackage!, indexed: PHASED },
          { ...qemu('0ubuntu1.10'), indexed: PHASED },
        );
      },
      PATCHED,
    ],
    [
      'lacks a fix behind a phased update',
      UBUNTU,
      (host) => {
        host.publishIn(SECURITY, qemu('0ubuntu1.10'));
        host.publishIn(UPDATES, { ...qemu('0ubuntu1.11'), indexed: PHASED });
      },
      due('qemu 1:8.2.2+ds-0ubuntu1.11'),
    ],
    [
      'has enabled -proposed, but runs nothing from it',
      UBUNTU,
      (host) => host.publishIn({ suite: 'noble-proposed' }, ...generic('6.8.0-64'), qemu('0ubuntu1.12')),
      PATCHED,
    ],
    [
      'has enabled backports, but runs nothing from them',
      DEBIAN,
      (host) => host.publishIn(BACKPORTS, ...BACKPORT),
      PATCHED,
    ],
    [
      'lacks a later kernel of backports',
      BACKPORT,
      (host) => {
        host.publishIn({ suite: 'release' }, ...DEBIAN);
        host.publishIn(BACKPORTS, ...amd64('6.12.95+deb12', '6.12.95-1~bpo12+1'));
      },
      due('kernel 6.12.95-1~bpo12+1'),
    ],
    ['lacks only a rebuild', UBUNTU, (host) => host.publishIn(UPDATES, qemu('0ubuntu1.9+b1')), PATCHED],
  ])('%s', async (_, packages, change, expected) => {
    using host = open(packages);
    change(host);
    host.refresh();

    expect(await judge(host)).toMatchObject(expected);
  });

  it('is patched after an update of QEMU of which some packages were rebuilt, and has one record of it', async () => {
    const source = (version: string) => `1:7.2+dfsg-7+deb12${version}`;
    const packages = (version: string, rebuild: string): Built[] => [
      { name: 'qemu-system-x86', source: `qemu (${source(version)})`, version: source(version) + rebuild },
      { name: 'qemu-system-data', source: 'qemu', version: source(version) },
    ];
    using host = open([...DEBIAN, ...packages('u14', '')]);
    host.publishIn({ suite: 'snapshot' }, ...packages('u18', '+b3'));
    host.refresh();
    const offered = await judge(host);
    host.shell('apt-get upgrade -y');
    host.boot('6.1.0-50-amd64');

    expect(offered).toMatchObject(due(`qemu ${source('u18')}`));
    const rebooted = await judge(host, { before: offered.clocks.open });
    expect(rebooted).toMatchObject({ ...PATCHED, stopped: [{ package: 'qemu', version: source('u18') }] });
  });

  it('is unknown if its mirror is 400 days old', async () => {
    using host = open(UBUNTU, { daysOld: 400 });

    expect(await judge(host)).toMatchObject(STALE);
  });

  it('is due if it is behind the selected snapshot, however old its own is', async () => {
    using host = open(UBUNTU, { daysOld: 400 });
    host.put('/etc/snapshot', '20251101\n');
    const before = [{ on: '{{ machine }}', run: ['select', '{{ snapshot }}'] }];
    const options = { before, snapshot: 20261201, snapshotProbe: 'cat /etc/snapshot' };

    expect(await judge(host, { options })).toMatchObject({
      state: 'due',
      open: ['snapshot 20261201 pending'],
    });
  });

  const hasDebianLists = globSync('/var/lib/apt/lists/*_bookworm-security_main_*Packages*').length > 0;

  it.skipIf(!hasDebianLists)("lacks QEMU's fixes in the real lists of Debian 12", async () => {
    using host = open([
      ...DEBIAN,
      { name: 'qemu-system-data', source: 'qemu', version: '1:7.2+dfsg-7+deb12u14' },
    ]);
    for (const path of ['/var/lib/apt/lists', ...globSync('/etc/apt/sources.list*')])
      cpSync(path, host.path(path), { recursive: true });

    const { state, open: updates, clocks } = await judge(host);

    expect([state, clocks.contentAt]).toEqual(['due', expect.any(Number)]);
    expect(updates).toContainEqual(expect.stringMatching(/^qemu 1:7\.2\+dfsg-7\+deb12u\d+ pending$/));
    // The archive also has the series 6.12, which this host does not follow.
    expect(updates.filter((update) => update.startsWith('kernel 6.12'))).toEqual([]);
  });
});

describe.skipIf(!DnfRoot.isInstalled)('with the real dnf, a host', () => {
  const [OLD, NEW] = ['5.14.0-687.20.1.el9_8', '5.14.0-687.24.1.el9_8'];
  const kernel = (version: string, name = 'kernel-core'): Built => ({
    name,
    version,
    source: name.replace('-core', ''),
  });
  const qemu = (release: string): Built => ({
    name: 'qemu-kvm-core',
    source: 'qemu-kvm',
    version: `17:10.1.0-${release}`,
  });

  function open(packages: readonly Built[], suffix = ''): DnfRoot {
    const host = new DnfRoot();
    host.publish(...packages);
    host.install(...packages.map(({ name }) => name));
    host.boot(`${packages[0]!.version}.x86_64${suffix}`);
    return host;
  }

  const age = (host: DnfRoot) =>
    host.shell(
      `sed -i -E 's/<(timestamp|revision)>[0-9]+/<\\1>'$(date -d '400 days ago' +%s)/ srv/repository/repodata/repomd.xml`,
    );

  it.each<[string, Built[], (host: DnfRoot) => void, object]>([
    ['runs all that is on offer', [kernel(OLD)], () => {}, PATCHED],
    [
      'lacks a kernel of a repository without advisories',
      [kernel(OLD)],
      (host) => host.publish(kernel(NEW)),
      due(`kernel ${NEW}`),
    ],
    [
      'lacks a kernel whose advisory is missing',
      [kernel(OLD)],
      (host) => {
        host.publish(kernel(NEW));
        host.advise(kernel(OLD));
      },
      due(`kernel ${NEW}`),
    ],
    [
      'lacks the only kernel of its mirror, whose advisory names an earlier one',
      [kernel(OLD)],
      (host) => {
        host.shell('rm srv/repository/x86_64/*');
        host.publish(kernel(NEW));
        host.advise(kernel('5.14.0-687.22.1.el9_8'));
      },
      due(`kernel ${NEW}`),
    ],
    [
      'lacks QEMU of a repository without advisories, beside one that has them',
      [kernel(OLD), qemu('17.el9_8')],
      (host) => {
        host.advise(kernel(OLD));
        host.publishIn('extras', qemu('17.el9_8.4'));
      },
      due('qemu-kvm 17:10.1.0-17.el9_8.4'),
    ],
    [
      'excludes its kernel',
      [kernel(OLD)],
      (host) => {
        host.publish(kernel(NEW));
        host.shell("echo 'exclude=kernel*' >>etc/dnf/dnf.conf");
      },
      held(`kernel ${NEW}`),
    ],
    [
      "lacks ELRepo's next kernel",
      [kernel('6.15.4-1.el9.elrepo', 'kernel-ml-core'), kernel(OLD)],
      (host) => host.publishIn('elrepo', kernel('6.18.9-1.el9.elrepo', 'kernel-ml-core')),
      due('kernel 6.18.9-1.el9.elrepo'),
    ],
    [
      'does not follow another flavour',
      [kernel(OLD)],
      (host) => host.publish(kernel('6.18.9-1.el9.elrepo', 'kernel-ml-core'), kernel(NEW, 'kernel-rt-core')),
      PATCHED,
    ],
    [
      'runs a kernel that no known package owns',
      [kernel(OLD)],
      (host) => host.boot('6.6.1-1.el9.x86_64'),
      { state: 'unknown', doubt: 'incomplete' },
    ],
    ['has a mirror that is 400 days old', [kernel(OLD)], age, STALE],
  ])('%s', async (_, packages, change, expected) => {
    using host = open(packages);
    change(host);
    host.refresh();

    expect(await judge(host)).toMatchObject(expected);
  });

  it('lacks a real-time kernel', async () => {
    using host = open([kernel(OLD, 'kernel-rt-core')], '+rt');
    host.publish(kernel(NEW, 'kernel-rt-core'));
    host.advise(kernel(NEW, 'kernel-rt-core'));
    host.refresh();

    expect(await judge(host)).toMatchObject(due(`kernel ${NEW}`));
  });

  it("has an old mirror, and a user who cannot read root's cache", async () => {
    using host = open([kernel(OLD)]);
    age(host);
    host.refresh();
    host.put(
      '/bin/cat',
      '#!/bin/sh\ncase "$1" in */repomd.xml) exit 1;; esac\nexec /usr/bin/cat "$@"\n',
      0o755,
    );

    expect(await judge(host)).toMatchObject(STALE);
  });
});
