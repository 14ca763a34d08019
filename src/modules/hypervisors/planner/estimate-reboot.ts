/** Estimates the size and the duration of a drain and of the whole reboot. */

import { joinClauses } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import { usualSpeed } from '../../openstack/fleet/bandwidth.ts';
import type { Hypervisor, Server } from '../../openstack/fleet/cloud.ts';
import { domainsOf } from '../../openstack/fleet/failure-domains.ts';
import { cpuOf } from '../../openstack/fleet/migration-compatibility.ts';
import { mayRestartNow } from '../notices/restart-dates/restart-notices.ts';
import { withWhy } from '../obstacles/describe-reason.ts';
import { canMoveOnlyOnce, decideDrain } from '../obstacles/servers/drain-policy.ts';
import { secondsToReinstall } from '../tables/reboot-need.ts';
import { failedDrainSinceBoot, hasFailedOnSeveralNights } from '../tables/reboots.ts';
import { listMigratingServers } from './blocking-servers.ts';
import { predictSeconds } from './prediction.ts';
import type { DrainCheckInput, PlannedReboot, RoomMove } from './reboot-plan.ts';
import { drainFailedReason } from './reboot-sort-order.ts';
import { listRestartedBlockingServers } from './restarts/last-resort.ts';

/** Overhead of each migration, in addition to copying. */
const OVERHEAD_SECONDS = 5;

/** Size and duration of moving `guests` off a hypervisor, one after the other. */
export function estimateDrain(
  { rules, measured }: Pick<DrainCheckInput, 'rules' | 'measured'>,
  name: string,
  guests: readonly Pick<RoomMove, 'size'>[],
): Pick<PlannedReboot, 'ramMb' | 'diskGb' | 'drainSeconds'> {
  const ramMb = guests.reduce((sum, { size }) => sum + size.ramMb, 0);
  const diskGb = guests.reduce((sum, { size }) => sum + size.diskGb, 0);
  const speed = usualSpeed(measured[name] ?? [], rules.mbPerSecond);
  const drainSeconds = Math.ceil(guests.length * OVERHEAD_SECONDS + (ramMb + diskGb * 1024) / speed);
  return { ramMb, diskGb, drainSeconds };
}

export function estimateReboot(
  input: DrainCheckInput,
  { hypervisor, why, servers }: { hypervisor: Hypervisor; why: string; servers: readonly Server[] },
): PlannedReboot {
  const { needs, urgencies, rules, policy, exclusions, startLimits } = input;
  const { name } = hypervisor;
  const guests = listMigratingServers(servers, policy);
  const { ramMb, diskGb, drainSeconds } = estimateDrain(input, name, guests);
  const reinstallSeconds = secondsToReinstall(needs[name]);
  const needSeconds = predictSeconds(exclusions.records, {
    name,
    drainSeconds,
    reinstallSeconds,
    backSeconds: startLimits.backSeconds,
  });
  const domains = domainsOf(hypervisor, startLimits.rackPrefixes);
  const cpuFeatures = rules.cpuDirection && guests.length > 0 ? cpuOf(hypervisor).size : 0;
  const stopped = servers.filter((server) => decideDrain(server, policy).does === 'stop').length;
  const failedDrain = failedDrainSinceBoot(exclusions.records[name], needs[name]);
  const restarts = listRestartedBlockingServers(input, servers).map((server) => ({
    id: server.id,
    name: server.name,
  }));
  const isAnnounced = restarts.every(({ id }) =>
    mayRestartNow(input.lastResort?.statuses[id], exclusions.now),
  );
  const consents = servers.flatMap(({ id }) =>
    policy.agreed?.[id] ? [[id, policy.agreed[id]] as const] : [],
  );
  const unpauses = guests
    .filter(({ id }) => policy.toUnpause?.includes(id))
    .map((guest) => ({ id: guest.id, name: guest.name }));
  return {
    name,
    ...urgencies[name],
    guests: guests.length + stopped,
    ramMb,
    diskGb,
    why: joinClauses(why, failedDrain && withWhy([drainFailedReason(failedDrain)], exclusions.zone).why),
    drainSeconds,
    needSeconds,
    reinstallSeconds,
    domains,
    stopsServers: stopped > 0 || undefined,
    restarts: restarts.length > 0 ? restarts : undefined,
    consents: name in input.waiting ? Object.fromEntries(consents) : undefined,
    isAnnounced: restarts.length > 0 ? isAnnounced : undefined,
    cpuFeatures: cpuFeatures > 0 ? cpuFeatures : undefined,
    movesPausedGuest: guests.some((guest) => canMoveOnlyOnce(guest, policy)) || undefined,
    unpauses: unpauses.length > 0 ? unpauses : undefined,
    givenBackAt: toIso(failedDrain?.at),
    keepsFailing: failedDrain && hasFailedOnSeveralNights(failedDrain),
  };
}
