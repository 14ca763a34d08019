/**
 * A server moves to a host of an outage only if it can leave again in time. Such a host is a late choice, so the others
 * have no room for the server. What is left for its way back is the hypervisor that it has just left.
 */

import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { canMigrateTo, type MigrationRules } from '../../../openstack/fleet/migration-compatibility.ts';
import type { ReasonFacts } from '../../names/reason.ts';
import { listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';

/** An outage that is not over, as one drain sees it. */
export interface OutageAhead {
  readonly name: string;
  readonly until: EpochMs;
  /** Its plan has time to move further servers, once the drained hypervisor is back in service. */
  readonly hasTime: boolean;
  readonly hosts: Readonly<Record<string, { readonly hasMoves: boolean }>>;
}

export interface OutageTerms extends MigrationRules {
  readonly outages?: readonly OutageAhead[] | undefined;
  /** The guests that are migrated cold, which an outage never does. */
  readonly cold?: readonly unknown[] | undefined;
}

/** `backAt` is when the drained hypervisor takes servers again. */
export function listOutagesAhead(rows: readonly Maintenance[], now: EpochMs, backAt = now): OutageAhead[] {
  return rows.flatMap((row) => {
    const { name, outage, until, servers } = row;
    // The hosts of a retirement are disabled, and never have room again.
    if (outage === undefined || outage.isFinal || until === null || until <= now) return [];
    const sources = new Set(
      Object.values(servers).flatMap(({ host, fate, end }) => (fate.kind === 'moves' && !end ? host : [])),
    );
    const hosts = Object.fromEntries(
      listOpenHosts(row).map((host) => [host, { hasMoves: sources.has(host) }]),
    );
    return { name, until, hasTime: Math.max(now, backAt) < (outage.arrivalsUntil ?? 0), hosts };
  });
}

/** The outages that would shut down a server because it has moved between these hypervisors. */
export function listStrandingOutages(terms: OutageTerms, from: Hypervisor, to: Hypervisor): OutageAhead[] {
  const { outages = [], cold = [] } = terms;
  const isIn = ({ name }: Hypervisor, { hosts }: OutageAhead): boolean => Object.hasOwn(hosts, name);
  const canReturn = (): boolean =>
    canMigrateTo(to, from, { ...terms, isCold: undefined, avoidsCpuRisk: true });
  return outages.filter((outage) => {
    if (!isIn(to, outage)) return false;
    // The server is in this outage anyway, and must only keep its way out.
    if (isIn(from, outage)) return outage.hosts[from.name]!.hasMoves && !canReturn();
    const isSourceOut = outages.some((other) => isIn(from, other));
    return !outage.hasTime || cold.length > 0 || isSourceOut || !canReturn();
  });
}

export function wouldStrand(terms: OutageTerms, from: Hypervisor, to: Hypervisor): boolean {
  return terms.outages !== undefined && listStrandingOutages(terms, from, to).length > 0;
}

export function hasOutageAhead({ outages = [] }: Pick<OutageTerms, 'outages'>, name: string): boolean {
  return outages.some(({ hosts }) => Object.hasOwn(hosts, name));
}

export function toOutageFacts(outages: readonly OutageAhead[]): ReasonFacts['outage-ahead'] {
  return {
    outages: [...new Set(outages.map(({ name }) => name))],
    until: toIso(Math.max(...outages.map(({ until }) => until))),
  };
}
