/** What a night of reboots asks of OpenStack. The counts are exact, because the night is played in virtual time. */
import { expect, it } from 'vitest';
import { startAgent, stopAgent } from '../../../../src/simulation/cloud/power.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { countLoad } from '../../../support/campaigns/cloud-load.ts';

const PARALLEL = { hypervisors: 4, perZone: 2, perRack: 2 };

it.each([
  ['one at a time', {}],
  // The limit for each zone holds drains back, while the overall limit would allow more.
  ['in parallel', { parallel: { ...PARALLEL, perZone: 1 } }],
])('rebooting %s costs the same in a cloud that is ten times as large', async (_, settings) => {
  const night = { serversEach: 3, options: { ...settings, limit: 4, rings: [] }, rowMs: 0 };

  const small = await countLoad({ ...night, hypervisors: 8 });
  const large = await countLoad({ ...night, hypervisors: 80 });

  expect([small.rebooted, large.rebooted]).toEqual([4, 4]);
  expect(large.lists['resource_providers']).toBeUndefined();
  expect(large.completeLists).toBeLessThanOrEqual(2);
  expect(large.requests).toBeLessThanOrEqual(1.2 * small.requests);
  expect(large.servers - large.completeLists * 240).toBeLessThanOrEqual(
    small.servers - small.completeLists * 24,
  );
});

it('lists all compute services no more often for a hypervisor with more servers', async () => {
  const night = { hypervisors: 4, options: { limit: 1 }, rowMs: 0 };

  const [few, many] = [
    await countLoad({ ...night, serversEach: 1 }),
    await countLoad({ ...night, serversEach: 6 }),
  ];

  expect(many.lists['os-services']).toBe(few.lists['os-services']);
});

it('lists all hypervisors no more often if the servers are members of a cluster', async () => {
  const night = { hypervisors: 4, serversEach: 4, rowMs: 0 };

  const plain = await countLoad({ ...night, options: { limit: 1 } });
  const classes = [{ class: 'any', name: '*', oneAtATime: true }];
  const clustered = await countLoad({ ...night, options: { limit: 1, classes } });

  expect(clustered.requests).toBeGreaterThan(plain.requests);
  for (const list of ['os-hypervisors', 'os-services', 'allocation_candidates'])
    expect(clustered.lists[list]).toBe(plain.lists[list]);
});

it('reads as many rows in a large cloud as in a small one while the health check waits', async () => {
  const meddle = (world: World) => {
    const last = Object.values(world.state.hypervisors).at(-1)!;
    if (last.agent.since !== null && world.state.migrations.length > 0) stopAgent(world, last);
  };
  async function rowsOfTenMoreMinutes(hypervisors: number) {
    const play = (patienceMinutes: number) =>
      countLoad({
        hypervisors,
        serversEach: 1,
        rowMs: 0,
        meddle,
        options: { limit: 2, gate: { services: 0, patienceMinutes } },
      });
    const [short, long] = [await play(2), await play(12)];
    expect([short.rebooted, long.rebooted]).toEqual([1, 1]);
    return long.rows - short.rows;
  }

  const [small, large] = [await rowsOfTenMoreMinutes(4), await rowsOfTenMoreMinutes(40)];

  expect(small).toBeGreaterThan(0);
  expect(large).toBe(small);
});

it.each([
  { second: 'has recovered too', secondBack: 7, rebooted: 2 },
  { second: 'stays down', secondBack: Infinity, rebooted: 1 },
])(
  'checks the whole cloud when a service is back, and finds another that $second',
  async ({ secondBack, rebooted }) => {
    const meddle = (world: World) => {
      if (world.state.migrations.length === 0) return;
      const minutes =
        (world.now - (world.log.find(({ what }) => what === 'booted')?.at ?? world.now)) / 60_000;
      const [first, second] = Object.values(world.state.hypervisors).slice(-2);
      const outages = [
        [first!, minutes < 5],
        [second!, minutes > 2 && minutes < secondBack],
      ] as const;
      for (const [host, isOut] of outages)
        if (isOut !== (host.agent.since === null)) (isOut ? stopAgent : startAgent)(world, host);
    };

    const night = await countLoad({
      hypervisors: 6,
      serversEach: 1,
      rowMs: 0,
      meddle,
      options: { limit: 2, gate: { services: 0 } },
    });

    expect(night.rebooted).toBe(rebooted);
  },
);

it('lists the server groups once an hour while it waits for an owner', async () => {
  const meddle = ({ state }: World) => {
    const [server] = Object.values(state.servers);
    const { projectId, userId } = Object.assign(server!, { locked: true });
    if (state.groups.length === 0)
      for (const id of ['a', 'b'])
        state.groups.push({ id, name: id, policy: 'anti-affinity', projectId, userId });
  };
  const options = { hosts: ['hv0000'], owners: { ask: true } };

  const { lists, started, rebooted } = await countLoad({
    hypervisors: 4,
    serversEach: 1,
    rowMs: 0,
    meddle,
    options,
  });

  expect([started, rebooted]).toEqual([1, 0]);
  // The wait lasts eleven hours, with twelve checks in each. The plan and the report need some lists, too.
  expect(lists['os-server-groups']).toBeGreaterThan(11);
  expect(lists['os-server-groups']).toBeLessThan(30);
});

it('does not read the cloud to learn that the limits for zones hold the next drain back', async () => {
  const night = { hypervisors: 8, serversEach: 1, rowMs: 0 };
  const play = (hypervisors: number) =>
    countLoad({
      ...night,
      options: { limit: 4, rings: [], parallel: { ...PARALLEL, hypervisors, perZone: 1 } },
    });

  const [atLimit, heldByZones] = [await play(2), await play(4)];

  expect(heldByZones.lists['os-hypervisors']).toBe(atLimit.lists['os-hypervisors']);
});

it('every parallel drain succeeds in a cloud that takes 45 seconds to list its servers', async () => {
  const options = { limit: 8, rings: [], parallel: PARALLEL };

  const night = await countLoad({ hypervisors: 12, serversEach: 6, options, rowMs: 45_000 / 72 });

  expect(night).toMatchObject({ started: 8, rebooted: 8 });
});
