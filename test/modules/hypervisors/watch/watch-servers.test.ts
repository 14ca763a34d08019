/** The daemon's look at Nova keeps the lists of servers current, and costs next to nothing while they do not change. */

import { expect, it, onTestFinished, vi } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { readServerHistories } from '../../../../src/modules/hypervisors/outlook/history/clients/read-history.ts';
import { hostEventTable } from '../../../../src/modules/hypervisors/tables/host-events.ts';
import {
  HYPERVISOR_LOADS,
  SERVER_LISTS,
  SERVER_MOVES,
} from '../../../../src/modules/hypervisors/tables/servers.ts';
import { recordServers } from '../../../../src/modules/hypervisors/tables/steps/record-servers.ts';
import { lookAtServers } from '../../../../src/modules/hypervisors/watch/watch-servers.ts';
import { parseFleet } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { installMasakari } from '../../../../src/simulation/cloud/masakari.ts';
import { createServer } from '../../../../src/simulation/cloud/servers.ts';
import { openFleetSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import { connectInProcess } from '../../../../src/simulation/rehearse/environment.ts';
import { REHEARSED_PACE } from '../../../../src/simulation/rehearse/rehearse.ts';
import { migrateAsOperator } from '../../../support/campaigns/moves-by-people.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { openTestBed } from '../../../support/engine.ts';

/** Each hypervisor has two servers, such as web-1-0 and web-1-1 on hv1. The cloud has been read once. */
async function openSite(hosts: number) {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const numbers = Array.from({ length: hosts }, (_, i) => i + 1);
  const hypervisors = numbers.map((n) => ({ name: `hv${n}`, vcpus: 96, ramMb: 131_072, diskGb: 3000 }));
  const servers = numbers.flatMap((n) =>
    [0, 1].map((i) => ({ id: `web-${n}-${i}`, hypervisor: `hv${n}`, vcpus: 2, ramMb: 4096, diskGb: 10 })),
  );
  const fleet = parseFleet(JSON.stringify({ format: 'fleet/1', name: 'site', hypervisors, servers }), 'site');
  const simulator = openFleetSimulator(fleet, {
    seed: 1,
    at: Date.now(),
    pace: { ...REHEARSED_PACE, apiMs: 0, rowMs: 0 },
  });
  const { world } = simulator;
  const cloud = connectInProcess(simulator, testBed.stateDir);
  const { engine } = await testBed.engine({});
  const { control } = engine;
  await control.observe(async (scope) =>
    recordServers({ cloud }, scope, { fleet: await cloud.fleet(), at: world.now }),
  );

  async function lookAfter(minutes: number): Promise<void> {
    world.advance(world.now + minutes * MINUTE_MS);
    vi.setSystemTime(world.now);
    await lookAtServers(control, cloud, world.now);
  }
  async function describe(host: string) {
    const [list, load] = [await control.row(SERVER_LISTS, host), await control.row(HYPERVISOR_LOADS, host)];
    return [
      list!.map(({ name, status }) => `${name} ${status}`).toSorted(),
      load!.servers,
      load!.used.ramMb / 4096,
    ];
  }
  const codesOf = async (id: string) =>
    (await readServerHistories(engine, [{ id, name: id }]))[0]!.map(({ code }) => code);
  return { testBed, world, cloud, control, lookAfter, describe, codesOf };
}

it('follows the servers that others stop, delete, create and move', async () => {
  const { world, lookAfter, describe, codesOf } = await openSite(2);
  const { flavor, projectId, userId } = world.server('web-1-0')!;

  actAsOwner(world, 'web-1-0', 'stop');
  actAsOwner(world, 'web-2-0', 'delete');
  migrateAsOperator(world, world.server('web-1-1')!);
  createServer(
    world,
    { ...world.server('web-1-0')!, name: 'new', flavor, projectId, userId },
    world.named('hv2').host,
  );
  await lookAfter(5);
  await lookAfter(1);

  expect(await describe('hv1')).toEqual([['web-1-0 SHUTOFF'], 1, 1]);
  expect(await describe('hv2')).toEqual([['new ACTIVE', 'web-1-1 ACTIVE', 'web-2-1 ACTIVE'], 3, 3]);
  expect(await codesOf('web-1-1')).toEqual([]);
});

it('reads the whole cloud again after a gap of days', async () => {
  const { world, control, lookAfter, describe } = await openSite(2);

  actAsOwner(world, 'web-2-0', 'delete');
  await lookAfter(3 * 24 * 60);

  expect(await describe('hv2')).toEqual([['web-2-1 ACTIVE'], 1, 1]);
  expect((await control.row(HYPERVISOR_LOADS, 'hv1'))?.at).toBe(world.now);
});

it.each([
  ['was given up', MINUTE_MS, ['live-migrated', 'migration-failed'], 1],
  ['somebody else has asked for after our failure', -MINUTE_MS, ['migration-failed'], 0],
])(
  'records the end of a migration only if it is ours: one that %s',
  async (_, givenUpAfterMs, codes, hostEvents) => {
    const { world, control, lookAfter, codesOf } = await openSite(2);
    const times = { startedAt: world.now - 2 * MINUTE_MS, endedAt: world.now + givenUpAfterMs };
    const failure = { name: 'web-1-0', how: 'failed', from: 'hv1', run: 'r~1', ...times } as const;
    await control.observe(async ({ table }) => table(SERVER_MOVES).set('web-1-0', [failure]));

    migrateAsOperator(world, world.server('web-1-0')!);
    await lookAfter(5);
    await lookAfter(1);

    expect(await codesOf('web-1-0')).toEqual(codes);
    expect((await control.rows(hostEventTable('hv1'))).size).toBe(hostEvents);
  },
);

it('records an evacuation', async () => {
  const { world, lookAfter, describe, codesOf } = await openSite(2);
  installMasakari(world, 'all');

  crashHost(world, world.named('hv1'), 'freezes');
  await lookAfter(30);

  expect(await describe('hv1')).toEqual([[], 0, 0]);
  expect(await codesOf('web-1-0')).toEqual(['evacuated']);
});

it('writes only its time and reads no whole table while nothing changes on 700 hypervisors', async () => {
  const { testBed, cloud, lookAfter } = await openSite(700);
  await lookAfter(5);
  await lookAfter(5);
  const asked = vi.spyOn(cloud, 'changedServers');
  const redis = testBed.redis.connect();
  const monitor = await redis.monitor();
  onTestFinished(() => [monitor, redis].forEach((connection) => connection.disconnect()));
  const commands: string[] = [];
  const { promise: hasSeenAll, resolve } = Promise.withResolvers<void>();
  monitor.on('monitor', (_time, [name, key = '']: string[]) => {
    if (name === 'echo') resolve();
    else if (/:(table:|audit|activity)/.test(key)) commands.push(`${name!.toLowerCase()} ${key}`);
  });

  await lookAfter(5);
  await redis.echo('end');
  await hasSeenAll;

  expect(commands).toEqual(['hget {nightshift}:table:server-looks', 'hset {nightshift}:table:server-looks']);
  expect(await asked.mock.results[0]!.value).toEqual({ servers: [], deleted: [] });
});
