/** What a drain would do to each server, for people who decide about it. */

import { plainName, serverName } from '../../../common/names.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { describeServerCause } from '../obstacles/servers/describe-server-cause.ts';
import { type DrainPolicy, decideDrain, whyStoppedStays } from '../obstacles/servers/drain-policy.ts';

/** What a drain does to one server. */
export type DrainEffect = {
  readonly server: string;
  readonly project: string;
  readonly ramGb: number;
  readonly effect: string;
};

export const EFFECTS = {
  live: 'is live-migrated',
  cold: 'is shut down, migrated and started',
  stop: 'is stopped until the hypervisor is back in service',
} as const;

export function effectsOn(
  servers: readonly Server[],
  policy: DrainPolicy & { readonly moveStopped?: boolean },
  projectNames: Readonly<Record<string, string>>,
): DrainEffect[] {
  return servers.map((server) => ({
    server: serverName({ id: server.id, name: plainName(server.name) }),
    project: projectNames[server.projectId] ?? server.projectId,
    ramGb: Math.round(server.size.ramMb / 102.4) / 10,
    effect: effectOn(server, policy),
  }));
}

function effectOn(server: Server, policy: DrainPolicy & { readonly moveStopped?: boolean }): string {
  const decision = decideDrain(server, policy);
  if ('cause' in decision) return describeServerCause(decision.cause).problem;
  if (decision.does !== 'stays') return EFFECTS[decision.does];
  return policy.moveStopped && whyStoppedStays(server, policy) === undefined
    ? 'is migrated and remains stopped'
    : `is ${server.status} and stays on the hypervisor, with any local disks`;
}
