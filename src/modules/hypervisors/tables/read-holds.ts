/** Reads the input of `holderOf`. Only this file decides which rows are in force. */

import type { StepScope } from '../../../core/context.ts';
import type { Json } from '../../../core/engine/job.ts';
import { STANDING_RUNS } from '../../../core/engine/runs/standing-runs.ts';
import type { DeclaredTable } from '../../../core/engine/table-name.ts';
import { parseReason } from './disable-reason.ts';
import type { HeldHost, Holds } from './holder.ts';
import { byStart } from './maintenance-periods.ts';
import {
  type HostMaintenance,
  isRetirement,
  listOpenHosts,
  MAINTENANCE_CHANGES,
  type Maintenance,
  maintenancesOf,
  toHostMaintenance,
  withChanges,
} from './maintenances.ts';
import { RESERVATIONS } from './reservations.ts';
import { WAITING_HYPERVISORS } from './waiting-hypervisors.ts';

export interface HoldSource {
  rows<Row extends Json>(table: DeclaredTable<Row>): Promise<ReadonlyMap<string, Row>>;
  isOpen(run: string): Promise<boolean>;
}

/** A run that this installation does not know counts as open, because it may belong to another one. */
export function holdSource({ table, hasEnded }: Pick<StepScope, 'table' | 'hasEnded'>): HoldSource {
  return { rows: (name) => table(name).all(), isOpen: async (run) => !(await hasEnded(run)) };
}

/** With `only`, the holds of other hosts may be missing. */
export async function readHolds(
  source: HoldSource,
  hosts: readonly HeldHost[] = [],
  only?: string,
): Promise<Required<Holds>> {
  const runs = [...new Set(hosts.flatMap(({ disabled }) => parseReason(disabled)?.run ?? []))];
  const areOpen = await Promise.all(runs.map((run) => source.isOpen(run)));
  const maintenances = await readMaintenances(source, only);
  return {
    ended: runs.filter((_, i) => !areOpen[i]),
    waiting: Object.fromEntries(await source.rows(WAITING_HYPERVISORS)),
    reserved: Object.fromEntries(await source.rows(RESERVATIONS)),
    maintenances: byClosedHost(maintenances),
    retirements: byClosedHost(maintenances.filter(isRetirement)),
  };
}

/** A maintenance that is late keeps its host until it hands it to the next. */
function byClosedHost(rows: readonly Maintenance[]): Record<string, HostMaintenance> {
  return Object.fromEntries(
    rows.toReversed().flatMap((row) =>
      listOpenHosts(row)
        .filter((name) => row.hosts[name]!.stage !== 'planned')
        .map((name) => [name, toHostMaintenance(row, name)]),
    ),
  );
}

/** Whether what `run` has done to a hypervisor is still looked after, by that run or by a row that it has written. */
export async function isStillHeld(source: HoldSource, name: string, run: string): Promise<boolean> {
  if (await source.isOpen(run)) return true;
  return isHeldByRow(await readHolds(source, [], name), name, run);
}

export function isHeldByRow(
  { waiting, reserved, maintenances, retirements }: Required<Holds>,
  name: string,
  run: string,
): boolean {
  return [waiting, reserved, maintenances, retirements].some((rows) => rows[name]?.run === run);
}

/**
 * The maintenances that are in force, with the changes that operators have requested. The first begins first. With `host`,
 * they may lack their other hosts.
 */
export async function readMaintenances(source: HoldSource, host?: string): Promise<Maintenance[]> {
  // A run deletes a change as it copies it. In this order, the change is seen at least once.
  const changes = [...(await source.rows(MAINTENANCE_CHANGES)).values()];
  const inForce: Maintenance[] = [];
  const rows = [...(await source.rows(maintenancesOf(host))).values()];
  const standing = rows.length === 0 ? undefined : await source.rows(STANDING_RUNS);
  for (const stored of rows.filter(({ run }) => standing?.get(run) !== 'outdated')) {
    const row = withChanges(stored, changes);
    if (!needsOpenRun(row) || (await source.isOpen(row.run))) inForce.push(row);
  }
  return inForce.toSorted(byStart);
}

/** Until a drain without a date has emptied its host, only its run knows how to undo it. If that is killed, it leaves orphans. */
export function isWithFirstRun({ outage, hosts }: Maintenance): boolean {
  const stage = Object.values(hosts)[0]?.stage;
  return outage === undefined && (stage === 'draining' || stage === 'running-commands');
}

export function needsOpenRun(row: Maintenance): boolean {
  return row.isAwaited === true || isWithFirstRun(row);
}
