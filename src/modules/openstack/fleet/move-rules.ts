/** Rules for a single move that do not depend on where other servers are. */

import { formatList } from '../../../common/format.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { FleetFile, FleetHypervisor, FleetServer } from './fleet-file.ts';

/** All reasons why the server must stay on its hypervisor; empty if it may leave. */
export function whysStays(
  { takenAt }: FleetFile,
  server: FleetServer,
  { from, coolDownHours }: { readonly from: FleetHypervisor; readonly coolDownHours: number },
): string[] {
  const { id, pinned, movable, locked, lastMovedAt } = server;
  const whys: string[] = [];
  if (pinned !== undefined) whys.push(`${id} cannot be moved: ${pinned}`);
  else if (!movable) whys.push(`${id} cannot be moved`);
  if (locked) whys.push(`${id} is locked`);
  if (!from.up) whys.push(`${from.name} is down, so its servers cannot be migrated`);
  if (takenAt !== undefined && lastMovedAt !== undefined) {
    const hours = (Date.parse(takenAt) - Date.parse(lastMovedAt)) / HOUR_MS;
    if (hours < coolDownHours)
      whys.push(`${id} was moved ${Math.floor(hours)} h ago, and the cooldown is ${coolDownHours} h`);
  }
  return whys;
}

/** All reasons against this target, except for room and server groups. */
export function whysNotThere(
  server: FleetServer,
  { from, to }: { readonly from: FleetHypervisor; readonly to: FleetHypervisor },
  isolatedAggregates: readonly string[],
): string[] {
  const whys: string[] = [];
  if (!to.enabled) whys.push(`${to.name} is disabled and cannot receive servers`);
  if (!to.up) whys.push(`${to.name} is down and cannot receive servers`);
  if (from.cell !== to.cell)
    whys.push(
      `${server.id} must stay in cell ${from.cell ?? 'none'}, but ${to.name} is in ${to.cell ?? 'none'}`,
    );
  const older = from.cpu.filter((trait) => !to.cpu.includes(trait));
  if (older.length > 0)
    whys.push(`the CPU of ${to.name} lacks ${formatList(older)}, which the CPU of ${from.name} has`);
  return [...whys, ...whysMisplaced(server, to, isolatedAggregates)];
}

/** All reasons why the server must not be on this hypervisor, wherever it comes from. */
export function whysMisplaced(
  { id, az, aggregate, requiredTraits }: FleetServer,
  { name, ...there }: FleetHypervisor,
  isolatedAggregates: readonly string[],
): string[] {
  const whys: string[] = [];
  if (az !== undefined && az !== there.az)
    whys.push(`${id} must stay in zone ${az}, but ${name} is in ${there.az ?? 'none'}`);
  if (aggregate !== undefined && !there.aggregates.includes(aggregate))
    whys.push(`${id} requires aggregate ${aggregate}, but ${name} is not in it`);
  for (const isolated of there.aggregates)
    if (isolated !== aggregate && isolatedAggregates.includes(isolated))
      whys.push(`${name} is in the isolated aggregate ${isolated}, which ${id} is not assigned to`);
  const lacking = requiredTraits.filter((trait) => !there.traits.includes(trait));
  if (lacking.length > 0) whys.push(`${id} needs ${formatList(lacking)}, which ${name} does not have`);
  return whys;
}
