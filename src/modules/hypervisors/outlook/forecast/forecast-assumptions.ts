/** A forecast looks further than tonight's plan. These functions change the planner's input to what it assumes by then. */

import type { Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import { decideDrain } from '../../obstacles/servers/drain-policy.ts';
import type { RebootPlanInput } from '../../planner/reboot-plan.ts';
import { claimOn } from '../../tables/claims.ts';
import { holderOf, isRebooting } from '../../tables/holder.ts';
import { listHostsWithStops, type Maintenance } from '../../tables/maintenances.ts';
import { notReadyForReboot } from '../../tables/reboot-need.ts';
import { mayInstallFirst } from '../../updates/install/install-order.ts';
import { namesIn, type Obstructed } from '../fleet/obstructed.ts';
import type { Backlog } from './campaign-backlog.ts';

/** The fleet as it will be once the current operations on servers and the current reboots have finished. */
export function fleetAfterCurrentWork(input: RebootPlanInput): Fleet {
  const { fleet } = input;
  const hypervisors = fleet.hypervisors.map((host) => {
    const { disabled: _, ...enabled } = host;
    const holder = holderOf(host, input);
    return holder?.kind === 'wait' || isRebooting(holder) ? { ...enabled, up: true } : host;
  });
  const servers = fleet.servers.map((server) => {
    const { task: _, ...idle } = server;
    const isBusy = decideDrain(server).does === 'waits';
    return isBusy ? { ...idle, status: 'ACTIVE' } : server;
  });
  return { ...fleet, hypervisors, servers };
}

/** A maintenance that ends by itself only delays its hypervisor, as a claim does. */
export function withMaintenancesAsClaims<Input extends RebootPlanInput>(input: Input): Input {
  const { fleet, exclusions } = input;
  const claims = { ...exclusions.claims };
  const hypervisors = fleet.hypervisors.map((host) => {
    const { disabled: _, ...enabled } = host;
    const holder = holderOf(host, input);
    if (holder?.kind !== 'maintenance' || !holder.until) return host;
    const { by, reason, until } = holder;
    const outlastsClaim = (claimOn(claims, host.name)?.until ?? 0) < until;
    if (outlastsClaim) claims[host.name] = { by, reason, since: exclusions.now, until };
    return enabled;
  });
  return { ...input, fleet: { ...fleet, hypervisors }, exclusions: { ...exclusions, claims } };
}

/** A host that is left alone until its outage gets its update with that boot, so no restart is to be expected afterwards. */
export function withoutRestartsAfterOutages(
  input: RebootPlanInput,
  rows: readonly Maintenance[],
): RebootPlanInput {
  const { fleet, exclusions, rules } = input;
  if (!mayInstallFirst(rules)) return input;
  const updated = new Set(
    rows.flatMap((row) => {
      const isStillAhead = row.outage !== undefined && exclusions.now < row.outage.stopAt;
      return isStillAhead
        ? listHostsWithStops(row).filter((name) => claimOn(exclusions.claims, name)?.until === row.until)
        : [];
    }),
  );
  if (updated.size === 0) return input;
  const servers = fleet.servers.map((server) =>
    updated.has(server.hypervisor) ? { ...server, status: 'SHUTOFF' } : server,
  );
  return { ...input, fleet: { ...fleet, servers } };
}

/**
 * Marks hypervisors as not ready if earlier nights have shown that somebody has to act before they can be drained. A plan
 * would otherwise reboot them, and the forecast would promise a date.
 */
export function markUndrainableAsNotReady(
  needs: RebootPlanInput['needs'],
  obstructed: readonly Obstructed[],
): RebootPlanInput['needs'] {
  const undrainable = obstructed.filter(cannotBeDrained);
  const notReady = notReadyForReboot('it has not been possible to drain it');
  return { ...needs, ...Object.fromEntries(namesIn(undrainable).map((name) => [name, notReady])) };
}

function cannotBeDrained({ obstacles }: Obstructed): boolean {
  const needsAction = ({ who }: Obstructed['obstacles'][number]): boolean => who !== 'nobody';
  const failsEveryNight = obstacles
    .filter(needsAction)
    .some(({ code }) => code === 'drain-failed' || code === 'busy');
  // Once owners have agreed, a plan counts on their restarts, even if an operator must first fix the host itself.
  const { aboutServers = [], aboutHost = [] } = Object.groupBy(obstacles, ({ server }) =>
    server === undefined ? 'aboutHost' : 'aboutServers',
  );
  const haveOwnersAgreed = aboutServers.length > 0 && !aboutServers.some(needsAction);
  return failsEveryNight || (haveOwnersAgreed && aboutHost.some(needsAction));
}

/** Returns the servers that cannot leave blocked hypervisors, and the planner's input if their owners shut them down. */
export function withOwnersHelp(
  input: RebootPlanInput,
  backlog: Backlog,
): { readonly plannerInput: RebootPlanInput; readonly servers: readonly Server[] } {
  const { fleet, policy } = input;
  const blocked = new Set(backlog.blocked.map(({ name }) => name));
  // A decision has a cause if a drain can neither move nor stop the server.
  const isInTheWay = (server: Server): boolean =>
    blocked.has(server.hypervisor) && server.status === 'ACTIVE' && 'cause' in decideDrain(server, policy);
  const servers = fleet.servers.map((guest) => (isInTheWay(guest) ? { ...guest, status: 'SHUTOFF' } : guest));
  return {
    plannerInput: { ...input, fleet: { ...fleet, servers } },
    servers: fleet.servers.filter(isInTheWay),
  };
}
