/** The packages of a simulated hypervisor: what is installed, what its mirror offers, and what an installation changes. */

import { byName } from '../../../common/names.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { SimulatedHypervisor, SimulatedPackages } from '../state.ts';
import { runKernelHooks, updateGrub } from './boot-loader.ts';

export interface SimulatedPackage {
  readonly name: string;
  readonly version: string;
  readonly source: string;
  /** In ms since 1970. */
  readonly at: number;
}

export interface SimulatedUpdate {
  readonly name: string;
  /** Absent for a package that is not installed yet. */
  readonly from?: string;
  readonly to: string;
  readonly isHeld: boolean;
  readonly isPinned: boolean;
  readonly isSecurity: boolean;
  /** For the image of a kernel that is not the newest on offer: its release. */
  readonly olderKernel?: string;
}

const DEBIAN = {
  'qemu-system-x86': '1:7.2+dfsg-7+deb12u18',
  libvirt0: '9.0.0-4+deb12u2',
  libssl3: '3.0.17-1~deb12u2',
};
const ALMALINUX = {
  'qemu-kvm-core': '17:10.1.0-17.el9_8',
  'libvirt-libs': '11.10.0-12.el9_8',
  'openssl-libs': '1:3.5.5-2.el9_8',
};
const QEMU_DATA = 'qemu-system-data';
const VIRTUALISATION = /^(?:qemu|libvirt)/;
const SOURCES: Readonly<Record<string, string>> = {
  'qemu-system-x86': 'qemu',
  [QEMU_DATA]: 'qemu',
  libvirt0: 'libvirt',
  libssl3: 'openssl',
  'qemu-kvm-core': 'qemu-kvm',
  'libvirt-libs': 'libvirt',
  'openssl-libs': 'openssl',
  'intel-microcode': 'intel-microcode',
  'zfs-dkms': 'zfs-linux',
};
/** Debian 12's kernel 6.1.0-ABI has the version 6.1.PATCH-1. Versions between these are interpolated. */
const DEBIAN_KERNELS = [
  [0, 0],
  [18, 76],
  [28, 119],
  [50, 176],
  [1050, 1176],
] as const;

/** A hypervisor runs AlmaLinux if its kernel is named like one of that family, and otherwise Debian. */
function usesRpm({ boot }: SimulatedHypervisor): boolean {
  return /\.el\d/.test(boot.kernel);
}

/** What the program of a guest says about itself that was started before libvirt's container was replaced. */
export function previousQemuBanner(hypervisor: SimulatedHypervisor, previous: string | undefined): string {
  return usesRpm(hypervisor)
    ? `QEMU emulator version 10.1.0 (qemu-kvm-${(previous ?? ALMALINUX['qemu-kvm-core']).replace(/^\d+:/, '')})`
    : `QEMU emulator version 7.2.22 (Debian ${previous ?? DEBIAN['qemu-system-x86']})`;
}

/** The version of its QEMU's package, if that has ever been updated. */
export function updatedQemuOf(hypervisor: SimulatedHypervisor): string | undefined {
  return hypervisor.packages?.updated?.[usesRpm(hypervisor) ? 'qemu-kvm-core' : 'qemu-system-x86']?.version;
}

/** Debian marks a package that was only built again with a suffix, which its source does not have. */
export function sourceVersionOf(version: string): string {
  return version.replace(/\+b\d+$/, '');
}

/** The version of the package that contains the kernel with this release. */
export function kernelVersion(release: string): string {
  const abi = Number(/^6\.1\.0-(\d+)-/.exec(release)?.[1]);
  const nextIndex = DEBIAN_KERNELS.findIndex(([known]) => known > abi);
  const [from, to] = [DEBIAN_KERNELS[nextIndex - 1], DEBIAN_KERNELS[nextIndex]];
  if (from === undefined || to === undefined) return release.replace(/\.x86_64$|(?:-[a-z]\w*)+$/, '');
  const [fromAbi, fromPatch] = from;
  const [toAbi, toPatch] = to;
  return `6.1.${Math.round(fromPatch + ((abi - fromAbi) * (toPatch - fromPatch)) / (toAbi - fromAbi))}-1`;
}

type ListsKey = 'lists' | 'privateLists';

export class HostPackageState {
  readonly #lists: ListsKey;
  readonly #hypervisor: SimulatedHypervisor;
  readonly #world: { readonly now: number; changed(): void };

  constructor(
    world: { readonly now: number; changed(): void },
    hypervisor: SimulatedHypervisor,
    lists: ListsKey = 'lists',
  ) {
    this.#world = world;
    this.#hypervisor = hypervisor;
    this.#lists = lists;
  }

  /** The packages as a command sees them whose arguments may name the private lists. */
  seenWith(args: readonly string[]): HostPackageState {
    const isPrivate = args.some((arg) => /nightshift-lists|\/var\/cache\/nightshift/.test(arg));
    return isPrivate ? new HostPackageState(this.#world, this.#hypervisor, 'privateLists') : this;
  }

  get state(): Readonly<SimulatedPackages> {
    return this.#hypervisor.packages ?? {};
  }

  get usesRpm(): boolean {
    return usesRpm(this.#hypervisor);
  }

  get isLocked(): boolean {
    return this.#world.now < (this.state.lockedUntil ?? 0);
  }

  /** The package that brings new kernels. */
  get #kernelPackage(): string {
    return this.usesRpm ? 'kernel-core' : 'linux-image-amd64';
  }

  get #base(): Readonly<Record<string, string>> {
    return this.usesRpm ? ALMALINUX : this.#withQemuData(DEBIAN);
  }

  #withQemuData(versions: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    const qemu = versions['qemu-system-x86'];
    if (!this.state.hasQemuData || qemu === undefined) return versions;
    return { ...versions, [QEMU_DATA]: sourceVersionOf(qemu) };
  }

  /** The versions in libvirt's container, by package. It has the distribution of its host. */
  inContainer(): Readonly<Record<string, string>> {
    const qemu = this.usesRpm ? 'qemu-kvm-core' : 'qemu-system-x86';
    return this.state.image === undefined ? this.#base : { ...this.#base, [qemu]: this.state.image.qemu };
  }

  installed(): SimulatedPackage[] {
    const { kernels, boot, setup: { libvirt = 'host' } = {} } = this.#hypervisor;
    const others = Object.entries({ ...this.#base, ...this.state.extras })
      .filter(([name]) => libvirt === 'host' || !VIRTUALISATION.test(name))
      .map(([name, version]) => ({
        name,
        source: SOURCES[name] ?? name,
        ...(this.state.updated?.[name] ?? { version, at: 1000 }),
      }));
    const images = (kernels.includes(boot.kernel) ? kernels : [boot.kernel, ...kernels]).map((release) =>
      this.#kernel(release),
    );
    const ofMetapackage = kernels.findLast((release) => !this.state.installedByName?.includes(release));
    const newest = this.#kernel(ofMetapackage ?? boot.kernel);
    return [...others, ...images, ...(this.usesRpm ? [] : [{ ...newest, name: this.#kernelPackage }])];
  }

  #kernel(release: string): SimulatedPackage {
    const version = kernelVersion(release);
    if (this.usesRpm) return { name: 'kernel-core', version, source: 'kernel', at: 1000 };
    return { name: `linux-image-${release}`, version, source: 'linux-signed-amd64', at: 1000 };
  }

  /** apt keeps the running kernel and the latest one, or the two latest if those are the same. */
  unneeded(): SimulatedPackage[] {
    const { kernels, boot } = this.#hypervisor;
    const others = kernels.filter((release) => release !== boot.kernel);
    return others.slice(0, -1).map((release) => this.#kernel(release));
  }

  removeKernels(names: readonly string[]): void {
    const { kernels } = this.#hypervisor;
    this.#hypervisor.kernels = kernels.filter((release) => !names.includes(this.#kernel(release).name));
    updateGrub(this.#hypervisor);
    this.#world.changed();
  }

  /** What the host knows of its mirror. */
  get #listed(): Readonly<Record<string, string>> {
    return this.#withQemuData(this.state[this.#lists]?.offers ?? this.state.mirror ?? {});
  }

  /** When the lists were refreshed. Without stored lists, the host keeps them fresh by itself. */
  get listsAt(): number {
    return this.state[this.#lists]?.at ?? this.#world.now;
  }

  /** When the content of its lists was published. A current mirror is published every midnight. */
  get contentAt(): number {
    return Math.min(this.state.contentAt ?? Infinity, this.listsAt - (this.listsAt % DAY_MS));
  }

  /** Everything in the package lists, which also have the installed versions and a package that no host installs. */
  offered(): Pick<SimulatedPackage, 'name' | 'version'>[] {
    const updates = this.pending().map(({ name, to }) => ({ name, version: to }));
    // A mirror that offers an older kernel has withdrawn the newer ones.
    const { kernel } = this.#listed;
    const isWithdrawn = ({ name, version }: SimulatedPackage) =>
      kernel !== undefined && !(name in SOURCES) && byName(version, kernelVersion(kernel)) > 0;
    const listed = [...updates, ...this.installed().filter((one) => !isWithdrawn(one))];
    // That kernel is on offer even if the host has skipped it for a newer one.
    const skipped = (kernel === undefined ? [] : [kernel, ...(this.state.superseded ?? [])])
      .map((release) => this.#kernel(release))
      .filter(
        (image) => !listed.some(({ name, version }) => name === image.name && version === image.version),
      );
    return [...listed, ...skipped, { name: 'nginx', version: '1.22.1-9' }];
  }

  pending(): SimulatedUpdate[] {
    const installed = this.installed();
    return Object.entries(this.#listed).flatMap(([offer, wanted]): SimulatedUpdate[] => {
      const name = offer === 'kernel' ? this.#kernelPackage : offer;
      const to = offer === 'kernel' ? kernelVersion(wanted) : wanted;
      const from = installed.findLast((candidate) => candidate.name === name)?.version;
      if (from === undefined || from.localeCompare(to, 'en', { numeric: true }) >= 0) return [];
      const isAmong = (keys: readonly string[] = []) =>
        keys.includes(offer === QEMU_DATA ? 'qemu-system-x86' : offer);
      const { held, pinned, unmarked } = this.state;
      const isPinned = isAmong(pinned);
      const update = { to, isHeld: isPinned || isAmong(held), isPinned, isSecurity: !isAmong(unmarked) };
      const image = offer === 'kernel' && !this.usesRpm ? [{ name: `linux-image-${wanted}`, ...update }] : [];
      return [...image, { name, from, ...update }];
    });
  }

  /** The images of older kernels, which only their own names install. */
  superseded(releases = this.state.superseded ?? []): SimulatedUpdate[] {
    return releases
      .filter((release) => !this.#hypervisor.kernels.includes(release))
      .map((release) => {
        const { name, version } = this.#kernel(release);
        return { name, to: version, isHeld: false, isPinned: false, isSecurity: true, olderKernel: release };
      });
  }

  /** Returns false if the mirror is down. */
  refresh(): boolean {
    if (this.state.fault === 'mirror down') return false;
    if (this.state.lists !== undefined)
      this.#change({ [this.#lists]: { at: this.#world.now, offers: { ...this.state.mirror } } });
    return true;
  }

  /** Returns false if the installation has failed halfway. That leaves a package unfinished, and a kernel without a usable initramfs. */
  install(updates: readonly SimulatedUpdate[]): boolean {
    const older = updates.find(({ olderKernel }) => olderKernel !== undefined)?.olderKernel;
    const hasNewest = updates.some(({ name }) => name === this.#kernelPackage);
    const kernel = older ?? (hasNewest ? this.#listed.kernel : undefined);
    const others = updates.filter(({ name }) => name in SOURCES);
    const updated = others.map(({ name, to }) => [name, { version: to, at: this.#world.now }] as const);
    if (this.state.fault === 'default kernel kept')
      this.#hypervisor.pinnedKernel = this.#hypervisor.boot.kernel;
    if (older !== undefined && !hasNewest)
      this.#change({ installedByName: [...(this.state.installedByName ?? []), older] });
    if (kernel !== undefined) {
      this.#hypervisor.kernels = [...this.#hypervisor.kernels, kernel];
      runKernelHooks(this.#hypervisor);
    }
    this.#change({ updated: { ...this.state.updated, ...Object.fromEntries(updated) } });
    const { fault } = this.state;
    if (kernel !== undefined && (fault === 'installation fails' || fault === 'initramfs cut off'))
      this.#hypervisor.truncatedInitramfs = kernel;
    const last = kernel === undefined ? others.at(-1) : this.#kernel(kernel);
    if (fault !== 'installation fails' || last === undefined) return true;
    this.#change({ unfinished: last.name });
    return false;
  }

  /** Returns false if there is no such snapshot. */
  selectSnapshot(name: string): boolean {
    const snapshot = this.state.snapshots?.[name];
    if (snapshot !== undefined)
      this.#change({ snapshot: name, mirror: snapshot.mirror, contentAt: snapshot.contentAt });
    return snapshot !== undefined;
  }

  disableNesting(): void {
    this.#change({ nestingDisabledAt: this.#world.now });
  }

  #change(change: SimulatedPackages): void {
    this.#hypervisor.packages = { ...this.state, ...change };
    this.#world.changed();
  }
}

/** The files that show the distribution, its repositories, and whether KVM was loaded with nested virtualisation. */
export function systemFiles(
  hypervisor: SimulatedHypervisor,
  packages: HostPackageState,
): (readonly [string, string])[] {
  const {
    packages: { nestingDisabledAt = Number.POSITIVE_INFINITY, snapshot } = {},
    boot,
    installations = 0,
  } = hypervisor;
  const common = [
    [
      '/etc/machine-id',
      `${hypervisor.id.replaceAll('-', '').slice(0, 28)}${installations.toString(16).padStart(4, '0')}\n`,
    ] as const,
    ['/sys/module/kvm_intel/parameters/nested', nestingDisabledAt < boot.at ? 'N\n' : 'Y\n'] as const,
    ...(snapshot === undefined ? [] : [['/etc/snapshot', `${snapshot}\n`] as const]),
  ];
  const [system, ownLists, privateLists] = usesRpm(hypervisor)
    ? [
        [
          ['/etc/os-release', `ID="almalinux"\nVERSION_ID="${installations > 0 ? '10.1' : '9.8'}"\n`],
        ] as const,
        '/var/cache/dnf',
        '/var/cache/nightshift',
      ]
    : [
        [
          ['/etc/os-release', `VERSION_ID="${installations > 0 ? 13 : 12}"\nID=debian\n`],
          ['/etc/debian_version', installations > 0 ? '13.1\n' : '12.15\n'],
        ] as const,
        '/var/lib/apt/lists',
        '/var/lib/apt/nightshift-lists',
      ];
  const hasPrivateLists = packages.state.lists === undefined || packages.state.privateLists !== undefined;
  const folders = hasPrivateLists ? [ownLists, privateLists] : [ownLists];
  return [
    ...common,
    ...system,
    ...folders.flatMap((folder) => listFiles(folder, packages.seenWith([folder]))),
  ];
}

function listFiles(
  folder: string,
  { usesRpm: isDnf, contentAt }: HostPackageState,
): (readonly [string, string])[] {
  if (isDnf)
    return [
      [`${folder}/baseos-5e194c13/repodata/b2b34e5f-primary.xml.gz`, ''],
      [
        `${folder}/baseos-5e194c13/repodata/repomd.xml`,
        `  <data type="primary">\n    <timestamp>${Math.floor(contentAt / 1000)}</timestamp>\n  </data>\n`,
      ],
    ];
  const date = new Date(contentAt).toUTCString().replace('GMT', 'UTC');
  return [
    [
      `${folder}/mirror.example.org_dists_bookworm-security_InRelease`,
      `Label: Debian-Security\nDate: ${date}\n`,
    ],
  ];
}
