/**
 * Drain with owners' preferences and a server that dirties memory faster than it is copied, with real clients and
 * connections.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import type { Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { clientsOver } from '../../../support/clients.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const HV = 'hv01.site.example';
const ID = 'reboot-hypervisor~20261124T224100Z';

let testBed: TestBed;
let world: TestSimulator;
let run: RunRecord;
let cold: Server;
let stopped: Server;
let busy: Server;
const handback = new Map<string, readonly string[]>();
const written: string[] = [];

beforeAll(async () => {
  testBed = await openTestBed();
  world = await openTestSimulator({ hypervisors: 6, servers: 40 });
  const { simulator, cloud, hosts } = world;
  const candidates = (await cloud.fleet()).servers.filter(
    ({ hypervisor, status, pinned }) => hypervisor === HV && status === 'ACTIVE' && pinned === undefined,
  );
  [cold, stopped, busy] = candidates as [Server, Server, Server];
  const { servers } = simulator.world.state;
  servers[cold.id]!.metadata['nightshift:drain'] = 'cold';
  servers[stopped.id]!.metadata['nightshift:drain'] = 'stop';
  simulator.faults.migrations[busy.id] = 'never converges';

  const { engine } = await testBed.engine<Clients>(REBOOT_JOBS, {
    clients: clientsOver({
      cloud,
      host: (name) => hosts.host(name),
      operators: [],
      handback: {
        write: async (subject, lines) => {
          handback.set(subject, lines);
          written.push(...lines);
        },
        read: async () => undefined,
        clear: async (subject) => void handback.delete(subject),
      },
    }),
    timings: { leaseMs: 6000, renewMs: 1200, reconcileMs: 1000, graceMs: 30_000 },
  });
  await engine.create({
    job: 'reboot-hypervisor',
    id: ID,
    options: {
      hypervisor: HV,
      pollMs: 10,
      migrateAtLeastSeconds: 30,
      stopWithinSeconds: 10,
      backWithinMinutes: 0.5,
      stalledAfterSeconds: 5,
      allow: { cold: true, stop: true, forceComplete: true },
      owners: false,
    },
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  await engine.workRunTree(ID);
  run = (await engine.runs.get(ID)) as RunRecord;
});

afterAll(async () => {
  await testBed.close();
  await world.close();
});

it('reboots a drained hypervisor and enables it again', () => {
  expect(run.notes.find(({ subject }) => subject === `hypervisor ${HV}`)?.verdict).toBe('done');
  expect(handback).toEqual(new Map());
});

it('cold-migrates a server whose owner prefers cold migration, and confirms the migration', async () => {
  const server = await world.cloud.server(cold.id);

  expect(server).toMatchObject({ status: 'ACTIVE' });
  expect(server?.hypervisor).not.toBe(HV);
  expect(await world.cloud.migrations(cold.id)).toMatchObject([{ kind: 'migration', status: 'confirmed' }]);
  expect(await world.cloud.allocatedOn(cold.id)).toEqual([server?.hypervisor]);
});

it('stops a server whose owner prefers a stop to a migration, and starts it again on the same hypervisor', async () => {
  expect(await world.cloud.server(stopped.id)).toMatchObject({ status: 'ACTIVE', hypervisor: HV });
  expect((await world.cloud.actions(stopped.id)).slice(0, 2)).toMatchObject([
    { action: 'start', ours: true },
    { action: 'stop', ours: true },
  ]);
  expect(written).toContain(`openstack server start ${stopped.id}`);
});

it('tries two migration targets for a busy server, and then forces the migration to complete', async () => {
  const migrations = await world.cloud.migrations(busy.id);

  expect(migrations.map(({ status }) => status)).toEqual(['completed', 'cancelled']);
  expect(migrations[0]?.to).not.toBe(migrations[1]?.to);
  expect(await world.cloud.server(busy.id)).toMatchObject({
    status: 'ACTIVE',
    hypervisor: migrations[0]?.to,
  });
});
