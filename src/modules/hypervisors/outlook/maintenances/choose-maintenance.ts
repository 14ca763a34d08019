/** Decides which maintenance the words of `undrain` mean. The command, the API and the console all ask here. */

import { findHypervisor } from '../../names/find-hypervisor.ts';
import { listWords } from '../../names/maintenance-name.ts';
import { isHolding } from '../../tables/maintenance-periods.ts';
import { isRetirement, listOpenHosts, type Maintenance } from '../../tables/maintenances.ts';

/** A maintenance, with those of its open hosts that were named. */
export interface NamedMaintenance {
  readonly row: Maintenance;
  readonly hosts: readonly string[];
}

export type MaintenanceChoice =
  | ({ readonly kind: 'one' } & NamedMaintenance)
  | { readonly kind: 'several'; readonly matches: readonly NamedMaintenance[] }
  | { readonly kind: 'none'; readonly words: string };

/**
 * A word is a host, an aggregate, or the run of a maintenance, which then rules out all others. Hosts that are back are
 * ignored. `all` is in the order of the starts.
 */
export function chooseMaintenance(typed: string, all: readonly Maintenance[]): MaintenanceChoice {
  const exact = all.find(({ run }) => listWords(typed).includes(run));
  const rows = exact === undefined ? all : [exact];
  const words = listWords(typed).filter((word) => word !== exact?.run);
  const unknown = words.find((word) => listMembers(word, rows).length === 0);
  if (unknown !== undefined) return { kind: 'none', words: unknown };
  const wanted = new Set(words.flatMap((word) => listMembers(word, rows)));
  const matches = rows
    .map((row) => ({
      row,
      hosts: listOpenHosts(row).filter((name) => words.length === 0 || wanted.has(name)),
    }))
    .filter(({ hosts }) => hosts.length > 0);
  if (matches.length === 0) return { kind: 'none', words: typed };

  const hasName = ({ row }: NamedMaintenance): boolean =>
    row.name === words.join() || wanted.symmetricDifference(new Set(Object.keys(row.hosts))).size === 0;
  const present = matches.find(
    (match) =>
      !isRetirement(match.row) &&
      match.hosts.some((name) => isHolding(match.row, name)) &&
      (hasName(match) || wanted.isSubsetOf(new Set(Object.keys(match.row.hosts)))),
  );
  const named = matches.length === 1 ? matches : matches.filter(hasName);
  const chosen = present ?? (named.length === 1 ? named[0] : undefined);
  return chosen === undefined ? { kind: 'several', matches } : { kind: 'one', ...chosen };
}

function listMembers(word: string, rows: readonly Maintenance[]): readonly string[] {
  const host = findHypervisor(word, [...new Set(rows.flatMap(({ hosts }) => Object.keys(hosts)))]);
  if (typeof host === 'string') return [host];
  return rows.flatMap(({ name, hosts, aggregates = {} }) => {
    if (name === word) return Object.keys(hosts);
    return Object.hasOwn(aggregates, word) ? aggregates[word]! : [];
  });
}

/** The words that mean this maintenance, or one host of it, even if another one ends before they are used. */
export function nameExactly(row: Maintenance, all: readonly Maintenance[], host?: string): string {
  const isAlone = !all.some(
    ({ run, name, hosts }) =>
      run !== row.run &&
      (name === row.name || Object.keys(hosts).some((one) => Object.hasOwn(row.hosts, one))),
  );
  if (isAlone) return host ?? row.name;
  return host === undefined ? row.run : `${row.run},${host}`;
}
