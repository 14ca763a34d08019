/** What the people of a simulated site do in the morning: owners who agree, and an operator who follows the reports. */

import { listHypervisors } from '../../../src/modules/hypervisors/actions/hypervisors.ts';
import type { HypervisorStatus } from '../../../src/modules/hypervisors/state/hypervisor-status.ts';
import { OWNER_NEWS, OWNER_NOTICES } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { confirm } from '../../../src/simulation/cloud/cold-migration.ts';
import { powerStateOf } from '../../../src/simulation/cloud/servers.ts';
import type { SimulatedHypervisor } from '../../../src/simulation/cloud/state.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import type { Environment } from '../../../src/simulation/rehearse/environment.ts';
import { simulateOperator } from '../../../src/simulation/rehearse/simulated-operator.ts';

interface Site {
  readonly engine: Environment['engine'];
  readonly world: World;
}

/** Every owner does as asked: they agree to a restart in the server's metadata, or confirm its resize. */
export async function agreeAsOwners({ engine, world }: Site): Promise<void> {
  for (const id of (await engine.control.rows(OWNER_NOTICES)).keys()) {
    const server = world.server(id);
    if (server !== undefined) server.metadata['nightshift:drain'] = 'stop';
  }
  for (const { entry, isUnsent } of (await engine.control.rows(OWNER_NEWS)).values())
    if (entry.kind === 'request' && entry.cause === 'unconfirmed-resize' && !isUnsent)
      confirmResize(world, entry.server.id);
}

/**
 * Repairs and resumes failed hypervisors, confirms the resizes whose owners are not asked, and raises the inventory of a
 * hypervisor above its capacity until it has been rebooted. The operator notices nothing that Nightshift does not
 * report, and adds no hardware.
 */
export async function followReports({ engine, world }: Site): Promise<void> {
  for (const { name, label, obstacles, run } of await listHypervisors(engine, new Date(world.now))) {
    const hypervisor = world.named(name);
    if (label === 'failed' && run !== undefined) {
      repair(world, hypervisor);
      repairServers(world, obstacles);
      await engine.control.resume(run, { by: 'operator', why: 'repaired' });
    }
    if (obstacles.some(({ code }) => code === 'above-capacity')) raiseInventory(world, hypervisor);
    for (const { code, who, server } of obstacles)
      if (code === 'resized-away' && who === 'operator') confirmResize(world, server!.id);
    if (label === 'rebooted') hypervisor.stock = { ...hypervisor.stock, ramRatio: 1 };
  }
  await simulateOperator(engine, world.state);
}

function confirmResize(world: World, server: string): void {
  const resize = world.migrationsOf(server).find(({ status }) => status === 'finished');
  if (resize !== undefined && world.server(server) !== undefined) confirm(world, resize);
}

/** Restarts the servers in ERROR that the report of a failure names. */
function repairServers(world: World, obstacles: HypervisorStatus['obstacles']): void {
  const causes = JSON.stringify(obstacles.map(({ cause }) => cause));
  for (const server of Object.values(world.state.servers)) {
    if (server.vmState !== 'error' || server.host === null || !causes.includes(server.name)) continue;
    world.run(server, { host: server.host, running: true });
    Object.assign(server, { vmState: 'active', power: powerStateOf(server), updatedAt: world.now });
    world.changed();
  }
}

function repair(world: World, hypervisor: SimulatedHypervisor): void {
  const { fault: _, ...boot } = hypervisor.boot;
  hypervisor.boot = boot;
  hypervisor.rebootFault = undefined;
  if (hypervisor.power === 'off') world.plan(0, 'host boot', hypervisor.host);
}

/** Just far enough for the present usage, so that the fleet gains no room. */
function raiseInventory(world: World, hypervisor: SimulatedHypervisor): void {
  const { host, stock } = hypervisor;
  const ramRatio = (world.used(host).ramMb + 1) / (stock.ramMb - stock.reservedRamMb);
  hypervisor.stock = { ...stock, ramRatio: Math.max(1, ramRatio) };
}
