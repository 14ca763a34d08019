/**
 * No server is shut down for an update that no hypervisor has booted, while an emptied one could boot it first. If the
 * update does not boot, such servers would stay off.
 */

import { isOfKind } from '../../../openstack/fleet/failure-domains.ts';
import { asKernelVersion, isImage, listNewVersions, listVersions } from '../../names/update.ts';
import { Verdict } from '../../names/verdict.ts';
import { updateOf } from '../../tables/reboot-need.ts';
import type { RebootRecords } from '../../tables/reboots.ts';
import { hasFailedDrain, type PlannedReboot, type RebootPlanInput } from '../reboot-plan.ts';

type FindVersion = (hypervisor: string) => string | undefined;

/** The function returns the weightiest version that a hypervisor's reboot brings and that none has booted, if any. */
export function findUnbootedVersions(needs: RebootPlanInput['needs'], records: RebootRecords): FindVersion {
  const booted = new Set([
    ...Object.values(records).flatMap((record) =>
      record.verdict === Verdict.rebooted ? listVersions(record) : [],
    ),
    ...Object.values(needs).flatMap((need) => (need.need === 'unclear' ? [] : asKernelVersion(need.running))),
  ]);
  return (name) => {
    const need = needs[name];
    if (need?.need !== 'yes' || need.goesBack) return undefined;
    return listNewVersions(updateOf(need)).find((version) => !isImage(version) && !booted.has(version));
  };
}

interface Tonight {
  /** It has to wait for the date of a restart in a later night. */
  readonly isPostponed: (reboot: PlannedReboot) => boolean;
  /** It has room, and the site's rules would let it begin the night. */
  readonly mayGoFirst: (reboot: PlannedReboot) => boolean;
}

type Marks = Pick<PlannedReboot, 'bootsFirst' | 'keepsDate' | 'awaitsBootOf'>;

/** Returns what changes for the hypervisors that are to boot an update first, and for those that wait for that. */
export function chooseFirstBoots(
  { needs, exclusions }: RebootPlanInput,
  queue: readonly PlannedReboot[],
  { isPostponed, mayGoFirst }: Tonight,
): Map<string, Marks> {
  const versionOf = findUnbootedVersions(needs, exclusions.records);
  const firstBoots = new Map<string, Marks>();
  for (const [version, alike] of Map.groupBy(queue, ({ name }) => versionOf(name))) {
    const stopping = alike.filter(({ stopsServers }) => stopsServers);
    if (version === undefined || stopping.length === 0) continue;
    const emptied = alike.filter((reboot) => !reboot.stopsServers && !hasFailedDrain(reboot));
    const isBootedInTime = stopping.every(isPostponed) && !emptied.every(isPostponed);
    // The servers of the oldest CPUs take the least of the room that a restart counts on.
    const byCpu = emptied.toSorted((a, b) => (a.cpuFeatures ?? 0) - (b.cpuFeatures ?? 0));
    const first = isBootedInTime ? undefined : byCpu.find(mayGoFirst);
    if (first === undefined) continue;
    for (const { name } of stopping) firstBoots.set(name, { awaitsBootOf: first.name });
    firstBoots.set(first.name, { bootsFirst: true, keepsDate: true });
    // A second one can move its servers to the first. The first ring then passes during the notice period.
    const second = stopping.every(isPostponed)
      ? byCpu.find((other) => other !== first && isInSameZone(other, first) && mayGoFirst(other))
      : undefined;
    if (second !== undefined) firstBoots.set(second.name, { bootsFirst: true });
  }
  return firstBoots;
}

function isInSameZone(one: PlannedReboot, other: PlannedReboot): boolean {
  return one.domains.every((domain) => !isOfKind(domain, 'zone') || other.domains.includes(domain));
}

/** Where servers are shut down only for lack of room, no hypervisor goes first that would cost more of them their room. */
export function onlyAddsRestarts(before: readonly PlannedReboot[], after: readonly PlannedReboot[]): boolean {
  const count = (queue: readonly PlannedReboot[]) => queue.flatMap(({ restarts = [] }) => restarts).length;
  return (
    before.every(({ stopsServers, restartsForRoom }) => !stopsServers || restartsForRoom) &&
    count(after) > count(before)
  );
}
