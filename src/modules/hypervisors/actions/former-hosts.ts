/** The hypervisors that have a history, but no state: they have left Nova, or no check of the fleet has seen them yet. */

import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import type { FleetView } from '../outlook/fleet/fleet-view.ts';
import { HOST_HISTORIES, type HostEvent } from '../tables/host-events.ts';
import { HYPERVISOR_LOADS } from '../tables/servers.ts';

export async function listFormerHosts(
  control: RunControl,
  { observed, controllers }: FleetView,
): Promise<string[]> {
  const [histories, loads] = await Promise.all([
    control.rows(HOST_HISTORIES),
    control.rows(HYPERVISOR_LOADS),
  ]);
  const names = new Set([...histories.keys(), ...loads.keys()]);
  return [...names].filter((name) => !observed.has(name) && !controllers.some((one) => one.name === name));
}

export function describeUnseen(name: string, events: readonly HostEvent[]): string {
  if (!events.some(({ code }) => code === 'left-nova')) return `No job has checked ${name} yet.`;
  const isRetired = events.some(
    ({ code, purpose }) => code === 'maintenance-ended' && purpose?.work === 'retirement',
  );
  return `${name} ${isRetired ? 'was retired, and ' : ''}is no longer in Nova.`;
}
