/**
 * A rack whose power is cut on Saturday 16 January from 05:00 to 18:00, on the daemon of `openDaemonSite`. The rack has hv3
 * and hv4, with two servers each. hv1 and hv2 have room for one each, so two move and two go off. `idle` on hv3 is off.
 */
import { MINUTE_MS } from '../../../src/common/time/duration.ts';
import type { Clients } from '../../../src/core/context.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { undrain } from '../../../src/modules/hypervisors/actions/maintenance.ts';
import { type DrainRequest, startDrain } from '../../../src/modules/hypervisors/actions/start-maintenance.ts';
import { findNextRun } from '../../../src/modules/hypervisors/reboot/maintenance/due.ts';
import {
  MAINTENANCE_CHANGES,
  MAINTENANCES,
  withChanges,
} from '../../../src/modules/hypervisors/tables/maintenances.ts';
import { cutPower, powerOn } from '../../../src/simulation/cloud/power.ts';
import { listMaintenances } from '../list-maintenances.ts';
import { openDaemonSite } from './daemon-site.ts';
import { actAsOwner } from './owner-actions.ts';

type Settings = Readonly<Record<string, Json>>;

export const RACK = ['hv3', 'hv4'];
const TURN_MS = 5 * MINUTE_MS;

/** A time on a day of January 2027, such as `on(16, '05:00')`. */
export function on(day: number, time: string): number {
  return Date.parse(`2027-01-${day}T${time}Z`);
}

interface Layout {
  /** The options of campaigns. */
  readonly rules?: Settings;
  /** The settings of the job `reboot-hypervisors`, such as its schedule. */
  readonly campaign?: Settings;
  readonly more?: Settings;
  readonly clients?: Partial<Clients>;
  readonly relay?: Parameters<typeof openDaemonSite>[0]['relay'];
  /** In place of the rack above. It needs a server `idle` too. */
  readonly fleet?: Parameters<typeof openDaemonSite>[0]['fleet'];
}

export async function openRackSite({
  rules = {},
  campaign,
  more,
  clients = {},
  relay,
  fleet = rackFleet(),
}: Layout = {}) {
  const options = { pollMs: 10_000, headroom: { hypervisors: 0 }, owners: false, ...rules };
  const site = await openDaemonSite({
    fleet,
    jobs: {
      'drain-hypervisor': { armed: true },
      'reboot-hypervisors': { window: 'nightly', ...campaign, options },
    },
    more,
    clients,
    relay,
  });
  const { world } = site;
  const servers = () => ['hv1', 'hv2', ...RACK].flatMap((name) => world.aboard(world.named(name).host));
  actAsOwner(world, servers().find(({ name }) => name === 'idle')!.id, 'stop');
  await site.skip(MINUTE_MS);
  const rows = async () => [...(await site.engine.control.rows(MAINTENANCES)).values()];

  return Object.assign(site, {
    rows,
    servers,
    /** Returns the run once it has ended. */
    async drain(names = 'rack-a', request: Partial<DrainRequest> = {}) {
      const dates = { from: '2027-01-16T05:00', until: '2027-01-16T18:00' };
      const wanted = { ...dates, reason: 'The power is cut', stopServers: true, go: true, ...request };
      const { run } = await startDrain(names, wanted, site.asOperator());
      await site.pass(TURN_MS);
      return (await site.engine.runs.get(run))!;
    },
    async undrain(name = 'rack-a', request: { at?: string } = {}): Promise<void> {
      await undrain(name, { ...request, why: 'as agreed' }, site.asOperator());
      await site.pass(2 * TURN_MS);
    },
    /** Lets time pass cheaply: the daemon looks around only when a row has something due. */
    async passUntil(end: number): Promise<void> {
      while (world.now < end) {
        const changes = [...(await site.engine.control.rows(MAINTENANCE_CHANGES)).values()];
        const due = Math.min(end, ...(await rows()).map((row) => findNextRun(withChanges(row, changes))));
        await site.skip(Math.max(0, due - TURN_MS - world.now));
        // One run makes the next one due, and a real daemon looks every minute.
        await site.pass(Math.min(due <= world.now ? MINUTE_MS : TURN_MS, end - world.now));
      }
    },
    switchOff(names = RACK): void {
      for (const name of names) cutPower(world, world.named(name));
    },
    switchOn(names = RACK): void {
      for (const name of names) powerOn(world, world.named(name));
    },
    /** The names of the servers whose guests are running, on these hosts or anywhere. */
    running: (names = ['hv1', 'hv2', ...RACK]) =>
      names
        .flatMap((name) => world.aboard(world.named(name).host))
        .flatMap(({ name, domain }) => (domain?.running ? name : []))
        .toSorted(),
    stages: async () => (await listMaintenances(site.engine)).map(({ stage }) => stage),
    subjects: () => site.mailsToOperators().map(({ subject }) => subject.replace('[nightshift] ', '')),
  });
}

function rackFleet() {
  const hypervisors = ['hv1', 'hv2', ...RACK].map((name) => ({
    name,
    vcpus: 96,
    ramMb: 131_072,
    diskGb: 3000,
    ...(RACK.includes(name) && { aggregates: ['rack-a'] }),
  }));
  const placed = [
    ['big-1', 'hv1', 72],
    ['big-2', 'hv2', 72],
    ['web-1', 'hv3', 32],
    ['db-1', 'hv3', 64],
    ['idle', 'hv3', 1],
    ['web-2', 'hv4', 32],
    ['db-2', 'hv4', 64],
  ] as const;
  const servers = placed.map(([id, hypervisor, gib]) => ({
    id,
    hypervisor,
    vcpus: 2,
    ramMb: gib * 1024,
    diskGb: 10,
  }));
  return { hypervisors, servers };
}
