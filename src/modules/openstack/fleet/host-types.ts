/**
 * Host types: a flavor's extra specs tie its servers to the hypervisors whose aggregates have matching metadata. Nova
 * enforces that only with the `AggregateInstanceExtraSpecsFilter`, and does not report whether the site uses it.
 */

import type { Hypervisor, Server } from './cloud.ts';

export interface HostType {
  /** `hosttype=gpu` */
  readonly name: string;
  readonly includes: (host: Hypervisor) => boolean;
}

/** Which host types no server may leave. It leaves the others only if nothing else fits. */
export interface HostTypeRules {
  /** The names of the types that Nova has refused to let a server leave. */
  readonly confirmedHostTypes?: readonly string[];
  readonly keepsAllHostTypes?: boolean;
}

/** Undefined if the server is not tied. What its own hypervisor lacks is evidently not enforced. */
export function hostTypeOf({ hostNeeds }: Server, home: Hypervisor): HostType | undefined {
  const needs = hostNeeds?.filter((choices) => hasOneOf(home, choices));
  if (!needs?.length) return undefined;
  return {
    name: needs.map((choices) => choices.join(' or ')).join(' and '),
    includes: (host) => needs.every((choices) => hasOneOf(host, choices)),
  };
}

function hasOneOf({ properties }: Hypervisor, choices: readonly string[]): boolean {
  return properties !== undefined && choices.some((property) => properties.includes(property));
}

/** The distinct types of these servers of `home`. */
export function listHostTypes(servers: readonly Server[], home: Hypervisor): HostType[] {
  const types = servers.flatMap((server) => hostTypeOf(server, home) ?? []);
  return [...new Map(types.map((type) => [type.name, type])).values()];
}

export function isBinding({ name }: HostType, rules: HostTypeRules): boolean {
  return rules.keepsAllHostTypes === true || rules.confirmedHostTypes?.includes(name) === true;
}
