/** Rounds on a cloud with host types, reservations or several CPU models, with and without Nova's checks. */

import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { type FleetFile, parseFleet } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { OPERATOR, openPatchSite } from '../../../support/campaigns/patch-site.ts';

/** The GiB of the servers on each hypervisor of 192 GiB, by host type. */
function fleetOf(types: Record<string, readonly (readonly number[])[]>) {
  const hosts = Object.entries(types).flatMap(([type, loads]) =>
    loads.map((gibs, index) => ({ name: `${type}${index}`, type, gibs })),
  );
  const hypervisors = hosts.map(({ name, type }) => ({
    name,
    vcpus: 96,
    ramMb: 192 * 1024,
    diskGb: 3000,
    aggregates: [type],
  }));
  const servers = hosts.flatMap(({ name, type, gibs }) =>
    gibs.map((gib, index) => ({
      id: `${name}-app${index}`,
      hypervisor: name,
      project: 'p',
      vcpus: 4,
      ramMb: gib * 1024,
      diskGb: 10,
      aggregate: type,
    })),
  );
  return parseFleet(
    JSON.stringify({ format: 'fleet/1', name: 'host types', hypervisors, servers }),
    'host types',
  );
}

async function openSite(fleet: FleetFile, options: Record<string, Json>) {
  const issueLinks = async () => ({ id: randomUUID(), verify: '', reply: 'https://site.example/reply' });
  const site = await openPatchSite(
    fleet,
    { limit: 100, makeRoom: 10, pollMs: 60_000, ...options },
    { clients: { issueLinks } },
  );
  onTestFinished(site.close);
  const { log, state } = site.world;
  return {
    ...site,
    count: (what: string) => log.filter((event) => event.what === what).length,
    /** Nova's scheduler has found no host for these. */
    refusedServers: () =>
      new Set(state.migrations.filter(({ status }) => status === 'error').map(({ server }) => server)),
    typesMovedTo: () =>
      log.flatMap((event) => (event.what === 'moved' ? `${event.server[0]}>${event.to[0]}` : [])),
  };
}

const THREE_QUARTERS = [[192], [96, 24], [96, 48], [48, 48, 24]];
const ONE_TYPE_FULL = {
  a: [
    [96, 64],
    [96, 64],
  ],
  b: [[8], []],
};
const RESTARTS = { by: '2027-01-25', owners: { ask: true, otherwise: 'restart' } };

it('patches three types that are three quarters full in one night after the first ring, without a refusal', async () => {
  const site = await openSite(fleetOf({ a: THREE_QUARTERS, b: THREE_QUARTERS, c: THREE_QUARTERS }), {
    mbPerSecond: 1000,
    rings: [{ hypervisors: 2 }, 'all'],
  });

  await site.passDays(1);
  expect(site.count('booted')).toBe(2);
  expect((await site.mails())[0]?.text).toMatch(/Patched +2 of \d+.*\nTuesday night +10 hypervisors/);
  await site.passDays(1);

  expect([site.count('booted'), site.refusedServers().size]).toEqual([12, 0]);
});

it('asks Nova once whether a full type may be left, and then restarts its servers after a notice', async () => {
  const site = await openSite(fleetOf(ONE_TYPE_FULL), RESTARTS);

  await site.passDays(4);

  expect([site.count('booted'), site.refusedServers().size]).toEqual([4, 1]);
  expect(site.typesMovedTo()).not.toContain('a>b');
});

it('restarts nothing if Nova does not enforce the types', async () => {
  const site = await openSite(fleetOf(ONE_TYPE_FULL), { ...RESTARTS, rings: [] });
  for (const flavor of site.world.state.flavors) Object.assign(flavor, { aggregate: undefined });

  await site.passDays(1);

  expect([site.count('booted'), site.refusedServers().size]).toEqual([4, 0]);
  expect(site.typesMovedTo()).toContain('a>b');
  expect((await site.mails()).filter(({ to }) => !to.includes(OPERATOR))).toEqual([]);
});

it('advises once on each pool, also if another one in its zone becomes short later', async () => {
  const full = ONE_TYPE_FULL.a;
  const site = await openSite(fleetOf({ a: full, b: full }), { ...RESTARTS, hosts: ['a0', 'a1'] });

  await site.passDays(1);
  await site.runByHand({ hosts: [], outsideWindow: true });
  await site.runByHand({ hosts: [], outsideWindow: true });

  const text = (await site.mails()).map((mail) => mail.text.replaceAll(/\s+/g, ' ')).join();
  const pools = Array.from(text.matchAll(/only because (.*?) has too little room/g), ([, pool]) => pool);
  expect(pools).toEqual([expect.stringMatching(/=a$/), expect.stringMatching(/=b$/)]);
});

const RINGS = { rings: [{ hypervisors: 2 }, 'all'], maxWaiting: 4 };
const places = (...counts: number[]) => counts.map((count) => Array<number>(count).fill(32));

/** The flavors name no type, and the first letter of a hypervisor is the project of its servers. */
function untiedFleetOf(types: Parameters<typeof fleetOf>[0]): FleetFile {
  const fleet = fleetOf(types);
  return {
    ...fleet,
    servers: fleet.servers.map(({ aggregate, ...server }) => ({ ...server, project: aggregate! })),
  };
}

/** The hosts n0… are newer than o0…, which no trait shows and Nova does not check. */
async function openTwoModels(fleet: FleetFile, options: Record<string, Json>) {
  const site = await openSite(fleet, options);
  site.world.state.skipsCpuCheck = true;
  for (const host of Object.values(site.world.state.hypervisors))
    host.cpuInfo = host.name.startsWith('n')
      ? { model: 'EPYC-Rome', features: ['avx2', 'clwb'] }
      : { model: 'EPYC', features: ['avx2'] };
  return { ...site, failures: () => site.count('migration asked') - site.count('moved') };
}

it.each([1, 3])(
  'patches two CPU models with the same traits without a failure, %i at a time',
  async (atOnce) => {
    const fleet = untiedFleetOf({ n: [[192], ...places(4, 4, 3)], o: places(3, 3, 3, 0) });
    const site = await openTwoModels(fleet, { ...RINGS, parallel: { hypervisors: atOnce, perZone: atOnce } });

    await site.passDays(2);

    expect([site.patched().size, site.failures()]).toEqual([8, 0]);
  },
);

it('tries a like target after a failure on a lesser CPU, even beyond its physical memory', async () => {
  const fleet = untiedFleetOf({ n: [[32], [192]], o: [[], []] });
  const hypervisors = fleet.hypervisors.map((host) => ({ ...host, ramRatio: 1.5 }));
  const site = await openTwoModels({ ...fleet, hypervisors }, { hosts: ['n0'], makeRoom: 0 });

  await site.passDays(1);

  expect([site.failures(), site.typesMovedTo()]).toEqual([1, ['n>n']]);
});

it.each([
  ['have room', places(4, 4, 4), 0],
  ['are too full', places(6, 5, 5), 3],
])('keeps off hosts that are reserved for a project, when the others %s', async (_, g, refused) => {
  const site = await openSite(untiedFleetOf({ g, r: places(1, 1, 0) }), { ...RESTARTS, rings: [] });
  site.world.state.aggregates.find(({ name }) => name === 'r')!.reservedFor =
    site.world.server('r0-app0')!.projectId;

  await site.passDays(refused === 0 ? 1 : 5);

  expect(site.patched().size).toBe(6);
  expect(site.count('migration asked') - site.count('moved')).toBeLessThanOrEqual(refused);
});
