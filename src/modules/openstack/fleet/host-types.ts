/**
 * Host types: the metadata of aggregates ties servers to hypervisors, by their flavor's extra specs, their project or
 * their traits. Nova enforces each tie only with a filter of its own, and does not report which filters the site uses.
 */

import type { Hypervisor, Server } from './cloud.ts';

export interface HostType {
  /** `hosttype=gpu` */
  readonly name: string;
  readonly includes: (host: Hypervisor) => boolean;
}

/** Which host types no server may leave. It leaves the others only if nothing else fits. */
export interface HostTypeRules {
  /** The names of the ties that Nova has refused to let a server break. */
  readonly confirmedHostTypes?: readonly string[];
  readonly keepsAllHostTypes?: boolean;
}

/** The metadata key that reserves an aggregate for projects. */
export const PROJECT_KEY = 'filter_tenant_id';

const FOR_PROJECT = { without: 'no reservation for projects', pattern: new RegExp(`^${PROJECT_KEY}=`) };
const FOR_TRAIT = { without: 'no reservation for traits', pattern: /^trait:.+=required$/ };

/** Tells each hypervisor of the reservations in its cloud, because they also keep its servers off other hosts. */
export function withCloudReservations(hosts: readonly Hypervisor[]): readonly Hypervisor[] {
  const cloudReservations = [...new Set(hosts.flatMap(({ properties = [] }) => properties))].filter(
    (property) => FOR_PROJECT.pattern.test(property) || FOR_TRAIT.pattern.test(property),
  );
  return cloudReservations.length === 0 ? hosts : hosts.map((host) => ({ ...host, cloudReservations }));
}

/** One type for each filter that may tie the server. What its own hypervisor lacks is evidently not enforced. */
export function listTies(server: Server, home: Hypervisor): HostType[] {
  const needs = server.hostNeeds?.filter((choices) => hasOneOf(home, choices)) ?? [];
  const byFlavor = intersect(needs.map(withOneOf));
  const byReservations = listReservationTies(server, home).filter(({ includes }) => includes(home));
  return byFlavor === undefined ? byReservations : [byFlavor, ...byReservations];
}

/**
 * `AggregateMultiTenancyIsolation` and `enable_isolated_aggregate_filtering` keep other servers out of a reservation.
 * `limit_tenants_to_placement_aggregate` keeps a project's servers in.
 */
function listReservationTies(
  { projectId, requiredTraits = [] }: Server,
  { cloudReservations }: Hypervisor,
): HostType[] {
  if (cloudReservations === undefined) return [];
  const project = `${PROJECT_KEY}=${projectId}`;
  const claims = new Set([project, ...requiredTraits.map((trait) => `trait:${trait}=required`)]);
  const keptOut = [FOR_PROJECT, FOR_TRAIT].flatMap(({ without, pattern }): HostType[] => {
    const reservations = cloudReservations.filter((property) => pattern.test(property));
    const own = reservations.filter((property) => claims.has(property));
    if (own.length === reservations.length) return [];
    const includes = (host: Hypervisor): boolean => hasOneOf(host, own) || !hasOneOf(host, reservations);
    return [{ name: [without, ...own].join(' or '), includes }];
  });
  return [...keptOut, withOneOf([project])];
}

/** All its ties together. Undefined if the server has none. */
export function hostTypeOf(server: Server, home: Hypervisor): HostType | undefined {
  return intersect(listTies(server, home));
}

/** The type that the server must not leave, if there is one. */
export function bindingTypeOf(server: Server, home: Hypervisor, rules: HostTypeRules): HostType | undefined {
  return intersect(listTies(server, home).filter((tie) => isBinding(tie, rules)));
}

/** The distinct types of these servers of `home`. */
export function listHostTypes(servers: readonly Server[], home: Hypervisor, typeOf = hostTypeOf): HostType[] {
  const types = servers.flatMap((server) => typeOf(server, home) ?? []);
  return [...new Map(types.map((type) => [type.name, type])).values()];
}

export function isBinding({ name }: HostType, rules: HostTypeRules): boolean {
  return rules.keepsAllHostTypes === true || rules.confirmedHostTypes?.includes(name) === true;
}

function intersect(types: readonly HostType[]): HostType | undefined {
  if (types.length < 2) return types[0];
  return {
    name: types.map(({ name }) => name).join(' and '),
    includes: (host) => types.every(({ includes }) => includes(host)),
  };
}

function withOneOf(choices: readonly string[]): HostType {
  return { name: choices.join(' or '), includes: (host) => hasOneOf(host, choices) };
}

function hasOneOf({ properties }: Hypervisor, choices: readonly string[]): boolean {
  return properties !== undefined && choices.some((property) => properties.includes(property));
}
