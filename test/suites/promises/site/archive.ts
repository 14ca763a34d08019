/** What the distribution offers over time, and how that reaches the hosts: through a mirror, or in snapshots. */
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { CONTROLLERS, FIRST_KERNEL, kernelAbi, kernelRelease } from './layout.ts';

/** The newest versions: the kernel's ABI number, and the number of QEMU's update to Debian 12. */
export interface Versions {
  readonly kernel: number;
  readonly qemu: number;
}

export interface Offer extends Versions {
  readonly at: number;
  /** The name of the snapshot with this content. */
  readonly snapshot: string;
  /** Some of QEMU's packages were built again, which adds a suffix to their versions. */
  readonly isQemuRebuilt?: boolean;
}

export const QEMU = 'qemu-system-x86';
const FIRST_QEMU = 18;

export class Archive {
  readonly offers: Offer[];
  usesSnapshots: boolean;
  readonly #usesContainers: boolean;

  constructor(at: number, { usesSnapshots = false, usesContainers = false } = {}) {
    this.offers = [{ at, kernel: FIRST_KERNEL, qemu: FIRST_QEMU, snapshot: snapshotName(at, 0) }];
    this.usesSnapshots = usesSnapshots;
    this.#usesContainers = usesContainers;
  }

  get newest(): Offer {
    return this.offers.at(-1)!;
  }

  /** A number that no kernel has had, not even a withdrawn one. */
  get nextKernel(): number {
    return Math.max(...this.offers.map(({ kernel }) => kernel)) + 1;
  }

  offerAt(time: number): Offer {
    return this.offers.findLast(({ at }) => at <= time) ?? this.offers[0]!;
  }

  add(at: number, change: Partial<Offer>): Offer {
    this.offers.push({ ...this.newest, ...change, at, snapshot: snapshotName(at, this.offers.length) });
    return this.newest;
  }

  /** Makes the present content available to the host, unless its mirror has stopped. It stays on its snapshot. */
  serve(host: SimulatedHypervisor): void {
    if (this.#usesContainers) this.#deployImage(host);
    const packages = { hasQemuData: true, ...host.packages };
    const older = new Set(
      this.offers.map(({ kernel }) => kernel).filter((kernel) => kernel < this.newest.kernel),
    );
    const superseded = [...older].map(kernelRelease);
    // Controllers use the mirror at every site.
    if (!this.usesSnapshots || CONTROLLERS.includes(host.name)) {
      host.packages = packages.contentAt
        ? packages
        : { ...packages, mirror: mirrorOf(this.newest), superseded };
      return;
    }
    const snapshots = Object.fromEntries(
      this.offers.map((offer) => [offer.snapshot, { mirror: mirrorOf(offer), contentAt: offer.at }]),
    );
    const { snapshot } = this.offers[0]!;
    host.packages = { snapshot, ...snapshots[snapshot], ...packages, snapshots };
  }

  #deployImage(host: SimulatedHypervisor): void {
    const isController = CONTROLLERS.includes(host.name);
    host.setup = { ...host.setup, libvirt: isController ? 'host' : 'docker' };
    const { qemu, at } = this.offers.find((offer) => offer.qemu === this.newest.qemu)!;
    if (!isController && qemu > FIRST_QEMU)
      host.packages = { ...host.packages, image: { qemu: qemuVersion(qemu), at } };
  }
}

export function installedQemu({ packages }: SimulatedHypervisor): { number: number; at: number } {
  if (packages?.image) return { number: qemuNumber(packages.image.qemu), at: packages.image.at };
  const { version, at = 0 } = packages?.updated?.[QEMU] ?? {};
  return { number: qemuNumber(version), at };
}

function qemuNumber(version = `u${FIRST_QEMU}`): number {
  return Number(/u(\d+)(?:\+b\d+)?$/.exec(version)![1]);
}

/** Whether this boot from the cloud's log has the versions, or newer ones. */
export function hasBooted(
  boot: { kernel: string; qemu?: string },
  { kernel = 0, qemu = 0 }: Partial<Versions>,
): boolean {
  return kernelAbi(boot.kernel) >= kernel && qemuNumber(boot.qemu) >= qemu;
}

export function qemuVersion(number: number): string {
  return `1:7.2+dfsg-7+deb12u${number}`;
}

function mirrorOf({ kernel, qemu, isQemuRebuilt }: Offer): Record<string, string> {
  return { kernel: kernelRelease(kernel), [QEMU]: qemuVersion(qemu) + (isQemuRebuilt ? '+b3' : '') };
}

function snapshotName(at: number, serial: number): string {
  return new Date(at).toISOString().slice(0, 10).replaceAll('-', '') + String(serial).padStart(2, '0');
}
