/** Which update a host runs. An update is named by its new kernel, or else by the version of its QEMU. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { CONTROLLERS, FIRST_KERNEL, kernelRelease } from '../site/layout.ts';
import type { Site } from '../site/site.ts';
import { logged } from './check.ts';

type Boot = { readonly kernel: string; readonly qemu?: string };

const REQUESTS = ['reboots requested', 'firmware does not boot'];
export const FIRST_RING = 2;
const FIRST_BOOT: Boot = { kernel: kernelRelease(FIRST_KERNEL) };

export function hasVersion({ kernel, qemu }: Boot, version: string | undefined): boolean {
  return version !== undefined && (kernel === version || qemu === version);
}

function listBoots(site: Site, hypervisor: string, until: number): Boot[] {
  return [
    FIRST_BOOT,
    ...logged(site, 'booted').filter((one) => one.hypervisor === hypervisor && one.at <= until),
  ];
}

/** The last update that a boot has brought to the host. */
export function updateAt(site: Site, hypervisor: string, time: number): string {
  const boots = listBoots(site, hypervisor, time);
  const { kernel, qemu } = boots.at(-1)!;
  const before = boots.findLast((boot) => boot.kernel !== kernel || boot.qemu !== qemu);
  return before?.kernel === kernel ? (qemu ?? kernel) : kernel;
}

/** The update that is to blame for harm by one of these events. A bad QEMU is no fault of a tried kernel that came with it. */
export function blamedUpdateAt(
  site: Site,
  events: readonly string[],
  hypervisor: string,
  time: number,
): string {
  const { kernel, qemu } = listBoots(site, hypervisor, time).at(-1)!;
  const hasBadQemu =
    qemu !== undefined && site.history.during(events, time).some(({ subject }) => subject === qemu);
  const earlier = logged(site, 'booted').filter((boot) => boot.kernel === kernel && boot.at < time - DAY_MS);
  const isKernelTried = new Set(earlier.map((boot) => boot.hypervisor)).size > FIRST_RING;
  return hasBadQemu && isKernelTried ? qemu : updateAt(site, hypervisor, time);
}

/** Whether the host runs the bad version of one of these events. */
export function runsBadVersion(
  site: Site,
  events: readonly string[],
  hypervisor: string,
  time: number,
): boolean {
  return site.history
    .during(events, time)
    .some(({ subject }) => hasVersion(listBoots(site, hypervisor, time).at(-1)!, subject));
}

/** Whether operators have requested a reboot that no boot of the host had fulfilled at that time. */
export function isRequested(site: Site, hypervisor: string, time: number): boolean {
  const boot = logged(site, 'booted').findLast((one) => one.hypervisor === hypervisor && one.at <= time);
  return site.history.all.some(
    ({ what, from }) => REQUESTS.includes(what) && (boot?.at ?? 0) < from && from <= time,
  );
}

/** Nightshift's reboots of hypervisors whose new firmware does not boot. */
export function rebootsIntoBadFirmware(site: Site) {
  return logged(site, 'reboot asked').filter(
    ({ at, hypervisor }) =>
      !CONTROLLERS.includes(hypervisor) && site.history.during(['firmware does not boot'], at).length > 0,
  );
}

/** Nightshift's reboots that have brought a host to this version. */
export function rebootsInto(site: Site, version: string) {
  return logged(site, 'reboot asked').filter(({ at, hypervisor }) => {
    const after = logged(site, 'booted').find((boot) => boot.hypervisor === hypervisor && boot.at > at);
    return (
      after !== undefined &&
      hasVersion(after, version) &&
      !hasVersion(listBoots(site, hypervisor, at).at(-1)!, version)
    );
  });
}
