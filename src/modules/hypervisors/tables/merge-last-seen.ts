/** Merges new observations of hypervisors with the stored ones, so that an older one never replaces a newer one. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Fleet } from '../../openstack/fleet/cloud.ts';
import { kindOf, withKinds } from '../../openstack/fleet/host-kinds.ts';
import type { SeenHypervisor, SeenMachine } from './last-seen.ts';
import { isDueForNewSystem, type RebootNeed } from './reboot-need.ts';

export interface FleetCheck {
  readonly fleet: Pick<Fleet, 'hypervisors' | 'servers'>;
  /** The answers of those hosts that the fleet check has asked. */
  readonly needs: Readonly<Record<string, RebootNeed>>;
  /** When the fleet check began. */
  readonly at: EpochMs;
}

/** The rows after a fleet check. Asking the hosts takes a while, and what others have observed in the meantime is kept. */
export function mergeFleetCheck(
  before: ReadonlyMap<string, SeenHypervisor>,
  { fleet, needs, at }: FleetCheck,
  endedAt = at,
): Map<string, SeenHypervisor> {
  const serversOn = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  // A time after the end comes from a wrong clock, and must not keep its row from being updated.
  const isDuringCheck = (time: EpochMs | undefined): boolean =>
    time !== undefined && at < time && time <= endedAt;
  const after = new Map<string, SeenHypervisor>();
  for (const host of withKinds(fleet, before).hypervisors) {
    const { name, up, disabled, zone, aggregates, hardware } = host;
    const stored = before.get(name);
    const servers = serversOn.get(name)?.length ?? 0;
    const inNova = { at, up, disabled, zone, aggregates, kind: kindOf(host), hardware, servers };
    const seen = stored !== undefined && isDuringCheck(stored.at) ? stored : mergeWithStored(inNova, stored);
    const need = needs[name];
    const hasNewestAnswer = need !== undefined && !isDuringCheck(stored?.answer?.at);
    after.set(name, hasNewestAnswer ? withAnswer(seen, need, at) : seen);
  }
  return after;
}

export function withAnswer(seen: SeenHypervisor, need: RebootNeed, at: EpochMs): SeenHypervisor {
  // The host may have been rebooted after it gave this answer.
  const wasSwitchedSince = (seen.switchedAt ?? 0) > at;
  return {
    ...seen,
    answer: { ...need, at },
    roles: need.need === 'unclear' ? seen.roles : need.roles,
    system: (need.need === 'unclear' ? undefined : need.system) ?? seen.system,
    unpatched: nextUnpatchedSince(seen, need, at),
    updatesAfterReboot: wasSwitchedSince ? seen.updatesAfterReboot : undefined,
  };
}

/** Keeps what the host itself has answered, and what a run has changed in Nova since the fleet check read it. */
function mergeWithStored(inNova: SeenHypervisor, stored: SeenHypervisor | undefined): SeenHypervisor {
  if (stored === undefined) return inNova;
  const { answer, roles, unpatched, updatesAfterReboot, disabled, switchedAt, drainedSince } = stored;
  const { pin, pinFailure, system, boot } = stored;
  const merged = { ...inNova, answer, roles, unpatched, updatesAfterReboot, pin, pinFailure, system, boot };
  const wasSwitchedSince = switchedAt !== undefined && switchedAt > inNova.at;
  return wasSwitchedSince ? { ...merged, disabled, switchedAt, drainedSince } : merged;
}

/** Returns since when a machine has been unpatched, after it has given this answer. A new boot restarts the count. */
export function nextUnpatchedSince(
  before: SeenMachine | undefined,
  need: RebootNeed,
  at: EpochMs,
): SeenMachine['unpatched'] {
  // A host that waits for a new system is patched, so that wait does not count for its next update.
  const isOtherNeed = need.need === 'yes' && isDueForNewSystem(before?.answer) && !isDueForNewSystem(need);
  const stored = isOtherNeed ? undefined : before?.unpatched;
  if (need.need === 'unclear') {
    const needsRebootButIsNotReady = need.unfit === true;
    return stored ?? (needsRebootButIsNotReady ? { since: at } : undefined);
  }
  if (need.need === 'no') return undefined;
  const { bootId } = need;
  const isSameBoot = stored !== undefined && (stored.bootId === undefined || stored.bootId === bootId);
  // A time in the future comes from a wrong clock, and would void every plan until then.
  return { since: isSameBoot && stored.since < at ? stored.since : at, bootId };
}
