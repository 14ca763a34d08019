/** Counts what has happened in a simulated cloud since its rehearsal started. */

import type { LoggedEvent } from '../cloud/log.ts';
import { capacityOf } from '../cloud/scheduler.ts';
import type { SimulatedHypervisor } from '../cloud/state.ts';
import type { World } from '../cloud/world.ts';
import type { LowestHeadroom } from './forecast.ts';

export interface OutcomeCounts {
  readonly moves: number;
  readonly movedMb: number;
  /** In place, or by a cold migration. */
  readonly restarts: number;
  readonly coldMoves: number;
  /** The highest share of its physical memory that the servers of any hypervisor have had. */
  readonly fullestShare: number;
  readonly rebooted: number;
  /** Running servers that stopped because their hypervisor went down. */
  readonly died: number;
  readonly headroom: LowestHeadroom | undefined;
  /** When the last rebooted hypervisor was enabled again, in ms since the epoch. */
  readonly lastBackAt: number | undefined;
  /** Number of events that advance a campaign: reboots, moves, first attempts, and departures that it waited for. */
  readonly changes: number;
}

/** Starts counting. The returned function gives the current counts. */
export function countOutcome(world: World, onBoot: () => void = () => {}): () => OutcomeCounts {
  const tally = { moves: 0, movedMb: 0, restarts: 0, coldMoves: 0, rebooted: 0, died: 0, changes: 0 };
  const booted = new Set<string>();
  const tried = new Set<string>();
  const movingCold = new Set<string>();
  let fullestShare = Math.max(
    0,
    ...Object.values(world.state.hypervisors).map((host) => loadOf(world, host)),
  );
  let headroom: LowestHeadroom | undefined;
  let lastBackAt: number | undefined;
  let seen = world.log.length;

  function count(event: LoggedEvent): void {
    const { what, at } = event;
    if (what === 'moved') {
      tally.moves += 1;
      tally.movedMb += ramMbOf(world, event.server);
      fullestShare = Math.max(fullestShare, loadOf(world, world.named(event.to)));
    }
    countRestart(event);
    if (what === 'booted') {
      tally.rebooted += 1;
      booted.add(event.hypervisor);
      onBoot();
    }
    if (what === 'uncordoned' && booted.has(event.hypervisor)) lastBackAt = at;
    if (what === 'guest died') tally.died += 1;
    // On an enabled hypervisor, a new server takes its place.
    const isAwaited = what === 'server went' && world.named(event.hypervisor).disabled;
    const isFirstTry = what === 'cordoned' && !tried.has(event.hypervisor);
    if (isFirstTry) tried.add(event.hypervisor);
    if (what === 'moved' || what === 'booted' || isAwaited || isFirstTry) tally.changes += 1;
    if (what === 'cordoned' || what === 'reboot asked') recordHeadroom(at);
  }

  function countRestart(event: LoggedEvent): void {
    const { what } = event;
    if (what === 'migration began' && event.kind === 'migration') movingCold.add(event.server);
    if (what === 'migration ended') movingCold.delete(event.server);
    const isColdMove = what === 'moved' && movingCold.has(event.server);
    if (isColdMove) tally.coldMoves += 1;
    if (isColdMove || (what === 'guest stopped' && !movingCold.has(event.server))) tally.restarts += 1;
  }

  /** Called when headroom is lowest: after a hypervisor stops accepting servers, and before it goes down. */
  function recordHeadroom(at: number): void {
    const now = headroomOf(world, at);
    if (headroom === undefined || now.share < headroom.share) headroom = now;
  }

  recordHeadroom(world.now);
  world.watch(() => {
    for (; seen < world.log.length; seen += 1) count(world.log[seen] as LoggedEvent);
  });
  return () => ({ ...tally, fullestShare, headroom, lastBackAt });
}

/** Free memory on hypervisors that accept servers now. */
function headroomOf(world: World, at: number): LowestHeadroom {
  let [freeMb, wholeMb] = [0, 0];
  for (const hypervisor of Object.values(world.state.hypervisors)) {
    const { ramMb } = capacityOf(hypervisor);
    wholeMb += ramMb;
    if (takesServers(hypervisor)) freeMb += Math.max(0, ramMb - world.used(hypervisor.host).ramMb);
  }
  return {
    freeGib: Math.round(freeMb / 1024),
    share: wholeMb === 0 ? 0 : freeMb / wholeMb,
    at: new Date(at).toISOString(),
  };
}

function loadOf(world: World, { host, stock }: SimulatedHypervisor): number {
  return world.used(host).ramMb / Math.max(1, stock.ramMb - stock.reservedRamMb);
}

function takesServers({ disabled, power }: SimulatedHypervisor): boolean {
  return !disabled && power === 'on';
}

function ramMbOf(world: World, id: string): number {
  const server = world.server(id);
  return server === undefined ? 0 : world.flavorOf(server).ramMb;
}
