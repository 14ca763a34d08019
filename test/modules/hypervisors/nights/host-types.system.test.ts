/** Rounds on a cloud whose flavors are tied to host types, with and without Nova's filter. */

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
    ringDays: 0.9,
  });

  await site.passDays(1);
  expect(site.count('booted')).toBe(2);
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
  const site = await openSite(fleetOf(ONE_TYPE_FULL), RESTARTS);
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
