/** Combines what two runs have changed in the row of one maintenance at the same time. */

import type { Maintenance } from '../../tables/maintenances.ts';

interface Versions<T> {
  /** What this run has read, and what it has made of that. */
  readonly before: T;
  readonly own: T;
  /** What is stored by now. */
  readonly stored: T;
}

/** Works field by field. If both have changed a field, the stored value stays, unless `prevails`. */
export function mergeRows(rows: Versions<Maintenance>, prevails: boolean): Maintenance {
  const pick = <T>({ before, own, stored }: Versions<T>): T =>
    !isSame(before, own) && (prevails || isSame(before, stored)) ? own : stored;
  const mergeFields = <T extends object | undefined>(versions: Versions<T>): T =>
    versions.before && versions.own && versions.stored ? mergeEach(versions, pick) : pick(versions);
  return {
    ...mergeFields(rows),
    outage: mergeFields(versionsOf(rows, 'outage')),
    hosts: mergeEach(versionsOf(rows, 'hosts'), mergeFields),
    servers: mergeEach(versionsOf(rows, 'servers'), mergeFields),
  };
}

export function isSame(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

function versionsOf<T, Key extends keyof T>(
  { before, own, stored }: Versions<T>,
  key: Key,
): Versions<T[Key]> {
  return { before: before[key], own: own[key], stored: stored[key] };
}

/** Keeps the order of `own`, which for servers is that of their moves. */
function mergeEach<T>(versions: Versions<T>, merge: (one: Versions<T[keyof T]>) => T[keyof T]): T {
  const keys = Object.keys({ ...(versions.own as object), ...(versions.stored as object) }) as (keyof T)[];
  const merged = keys.map((key) => [key, merge(versionsOf(versions, key))]);
  return Object.fromEntries(merged.filter(([, value]) => value !== undefined)) as T;
}
