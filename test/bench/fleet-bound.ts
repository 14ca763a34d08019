/** Lower bounds on the time that any tool needs to reboot the given hypervisors; the largest applies. */
import type { SimulatorState } from '../../src/simulator/state.ts';
import type { Visit } from './campaign-night.ts';

/** Number of concurrent live migrations that the network can carry. */
const PARALLEL = 50;

export interface Bound {
  readonly seconds: number;
  /** The limiting factor. */
  readonly by: string;
}

/**
 * Slack: rebooting hypervisors and migrating guests, which are allocated on both hosts, must fit into the free capacity.
 * Network: the number of concurrent migrations is limited. Machine: the guests of one hypervisor leave one after the
 * other, then it reboots.
 */
export function fleetBound(before: SimulatorState, visits: readonly Visit[]): Bound {
  const bounds: Bound[] = [
    ...(['vcpus', 'ramMb', 'diskGb'] as const).map((what) => ({ seconds: slack(what), by: `room: ${what}` })),
    { seconds: sum(visits.flatMap(msOfMoves)) / PARALLEL / 1000, by: 'network' },
    {
      seconds: Math.max(...visits.map((visit) => sum(msOfMoves(visit)) + visit.bootMs)) / 1000,
      by: 'the longest drain and boot',
    },
  ];
  return bounds.toSorted((a, b) => b.seconds - a.seconds)[0] as Bound;

  function slack(what: 'vcpus' | 'ramMb' | 'diskGb'): number {
    const enabled = Object.values(before.hypervisors).filter(({ disabled }) => !disabled);
    const capacityOf = ({ stock }: (typeof enabled)[number]) =>
      ({
        vcpus: stock.vcpus * stock.cpuRatio,
        ramMb: stock.ramMb - stock.reservedRamMb,
        diskGb: stock.diskGb,
      })[what];
    const hosts = new Set(enabled.map(({ host }) => host));
    const booked = Object.values(before.allocations).filter(({ host }) => hosts.has(host));
    const free = sum(enabled.map(capacityOf)) - sum(booked.map((allocation) => allocation[what]));
    const byName = new Map(enabled.map((each) => [each.name, each]));
    const tiedMs = visits.map(({ hypervisor, bootMs, migrations }) => {
      const host = byName.get(hypervisor);
      const moved = migrations.map(({ server, ms }) => ms * sizeOf(server, what));
      return (host === undefined ? 0 : bootMs * capacityOf(host)) + sum(moved);
    });
    return free <= 0 ? Number.POSITIVE_INFINITY : sum(tiedMs) / free / 1000;
  }

  function sizeOf(server: string, what: 'vcpus' | 'ramMb' | 'diskGb'): number {
    const flavor = before.flavors.find(({ name }) => name === before.servers[server]?.flavor);
    return flavor?.[what] ?? 0;
  }
}

function msOfMoves({ migrations }: Visit): number[] {
  return migrations.map(({ ms }) => ms);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, number) => all + number, 0);
}
