/** Nova's quotas: the limits of a project, and the refusal of a server that exceeds them. */

import type { Quota, SimulatedFlavor } from '../state.ts';
import type { World } from '../world.ts';
import type { Route, ServiceResponse } from './http.ts';
import { refused, type SignedIn } from './nova-call.ts';

const UNLIMITED: Quota = { instances: -1, cores: -1, ram: -1 };

export function quotaRoutes(world: World, as: SignedIn): Route[] {
  return [['GET', /^\/limits$/, as(({ token }) => showLimits(world, token.project.id))]];
}

function showLimits(world: World, projectId: string): ServiceResponse {
  const [limit, used] = [quotaOf(world, projectId), usageOf(world, projectId)];
  const absolute = {
    maxTotalInstances: limit.instances,
    maxTotalCores: limit.cores,
    maxTotalRAMSize: limit.ram,
    totalInstancesUsed: used.instances,
    totalCoresUsed: used.cores,
    totalRAMUsed: used.ram,
  };
  return { status: 200, body: { limits: { rate: [], absolute } } };
}

/** Quotas bind administrators too. */
export function needQuota(world: World, projectId: string, { vcpus, ramMb }: SimulatedFlavor): void {
  const [limit, used] = [quotaOf(world, projectId), usageOf(world, projectId)];
  const asked: Quota = { instances: 1, cores: vcpus, ram: ramMb };
  const exceeded = (['cores', 'instances', 'ram'] as const).filter(
    (key) => limit[key] >= 0 && used[key] + asked[key] > limit[key],
  );
  if (exceeded.length === 0) return;
  const list = (amounts: Quota): string => exceeded.map((key) => amounts[key]).join(', ');
  const names = exceeded.join(', ');
  throw refused(
    403,
    `Quota exceeded for ${names}: Requested ${list(asked)}, but already used ${list(used)} of ${list(limit)} ${names}`,
  );
}

function quotaOf({ state }: World, projectId: string): Quota {
  return state.projects.find(({ id }) => id === projectId)?.quota ?? UNLIMITED;
}

function usageOf(world: World, projectId: string): Quota {
  const flavors = Object.values(world.state.servers)
    .filter((server) => server.projectId === projectId)
    .map((server) => world.flavorOf(server));
  return {
    instances: flavors.length,
    cores: flavors.reduce((sum, { vcpus }) => sum + vcpus, 0),
    ram: flavors.reduce((sum, { ramMb }) => sum + ramMb, 0),
  };
}
