/** Completes the planner's input with what follows from the whole fleet. */

import type { Server } from '../../openstack/fleet/cloud.ts';
import { findColdTargets } from '../drain/targets/free-devices.ts';
import { type ColdTargets, needsDeviceElsewhere, withGroupTies } from '../obstacles/servers/drain-policy.ts';
import { findOwnHypervisors } from '../options/own-servers.ts';
import { failedDrainSinceBoot } from '../tables/reboots.ts';
import { isReserved, type Reservations, withoutReservations } from '../tables/reservations.ts';
import { withErasedHosts } from './erased-hosts.ts';
import type { DrainCheckInput } from './reboot-plan.ts';
import type { SortFacts } from './reboot-sort-order.ts';
import { withBlockingServersRestarted, withPausedServersMovable } from './restarts/last-resort.ts';
import { withConsents } from './waits/wait-for-servers.ts';

/** Counts reserved hypervisors as enabled, and completes the drain policy with what follows from the whole fleet. */
export function prepareInput<Input extends DrainCheckInput>(rawInput: Input) {
  const reserved = findUsableReservations(rawInput);
  // Reserved hypervisors are rebooted first, so the servers of later ones find room on them.
  const fleet = withoutReservations(rawInput.fleet, reserved);
  const serversByHost = Map.groupBy(fleet.servers, (server) => server.hypervisor);
  const policy = withGroupTies(withErasedHosts(rawInput.policy, rawInput.needs), fleet, rawInput.rules);
  const withTargets = withColdTargets(
    withPausedServersMovable({ ...rawInput, fleet, policy }),
    serversByHost,
  );
  const completed = withBlockingServersRestarted(withConsents(withTargets, serversByHost), serversByHost);
  return { input: { ...rawInput, fleet, policy: completed.policy }, serversByHost };
}

/** `rawInput` must not come from `prepareInput`, whose fleet shows reserved hypervisors as enabled. */
export function findSortFacts(rawInput: DrainCheckInput): SortFacts {
  const { fleet, policy } = rawInput;
  const usable = findUsableReservations(rawInput);
  return {
    reserved: new Set(fleet.hypervisors.filter((host) => isReserved(usable, host)).map(({ name }) => name)),
    hostsOfNightshift: findOwnHypervisors(fleet, policy),
  };
}

/**
 * Returns the reservations of hypervisors that were emptied for this campaign. A reserved hypervisor that is not empty,
 * or whose drain has failed, does not go first and does not count as room.
 */
function findUsableReservations({ reserved, needs, exclusions }: DrainCheckInput): Reservations {
  const usable = Object.entries(reserved).filter(
    ([name, { forRestarts }]) =>
      !forRestarts && failedDrainSinceBoot(exclusions.records[name], needs[name]) === undefined,
  );
  return Object.fromEntries(usable);
}

/** Adds a target for each server that is to be migrated cold with its device. Hypervisors are drained one at a time. */
function withColdTargets(
  input: DrainCheckInput,
  serversByHost: ReadonlyMap<string, readonly Server[]>,
): DrainCheckInput {
  const { fleet, needs, policy, devices, rules } = input;
  if (devices === undefined) return input;
  const pending = new Set([
    ...input.avoid,
    ...Object.keys(needs).filter((name) => needs[name]?.need === 'yes'),
  ]);
  const preferences = { ...input.avoided, pending };
  const places = fleet.hypervisors.map((from) => {
    const servers = from.name in needs ? (serversByHost.get(from.name) ?? []) : [];
    const withDevices = servers.filter((server) => needsDeviceElsewhere(server, policy));
    return findColdTargets({ fleet, devices, from, reach: rules, preferences }, withDevices);
  });
  return { ...input, policy: { ...policy, coldTargets: Object.assign({}, ...places) as ColdTargets } };
}
