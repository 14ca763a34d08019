/** No server can be live-migrated, at a site that may restart servers. The daemon runs in simulated time. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { resetBreaker } from '../../../../src/core/actions/breakers.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { FAILED_DEPARTURES } from '../../../../src/modules/hypervisors/drain/failed-migrations/steps/record-departures.ts';
import { cordon } from '../../../../src/simulation/cloud/cordon.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';

const STOP = 'live migration';

/** Six hosts with two servers each. The migrations of the servers that match `failing` fail. */
async function openSite(failing: RegExp, ownOptions = {}) {
  const options = { limit: 10, pollMs: 30_000, owners: { otherwise: 'restart' }, ...ownOptions };
  const site = await openDaemonSite({
    hosts: 6,
    serversPerHost: 2,
    jobs: { 'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options } },
  });
  await site.reload({ patchWithin: '14d' });
  const { state } = site.world;
  for (const id of Object.keys(state.servers)) if (failing.test(id)) state.faults.migrations[id] = 'fail';
  return Object.assign(site, {
    repair(): void {
      for (const id of Object.keys(state.servers)) delete state.faults.migrations[id];
    },
    alarms: () => site.mailsToOperators().filter(({ subject }) => subject.includes('migration is broken')),
    /** Returns the servers whose migration was requested. */
    async night(): Promise<string[]> {
      const before = site.events('migration asked').length;
      await site.skip(DAY_MS);
      return [
        ...new Set(
          site
            .events('migration asked')
            .slice(before)
            .map(({ server }) => server),
        ),
      ];
    },
  });
}

/** It is noon after the second night. */
async function openBrokenSite(options = {}) {
  const site = await openSite(/web/, options);
  await site.skip(DAY_MS + 14 * HOUR_MS);
  expect(await site.openBreakers()).toEqual([STOP]);
  return site;
}

it.for([
  ['one by one', {}],
  ['in parallel', { parallel: { hypervisors: 2 } }],
] as const)('with drains %s, it is one item that ends with the first success', async ([, options]) => {
  const site = await openBrokenSite({ ...options, rings: [] });
  const tried = [await site.night(), await site.night(), await site.night()];

  expect([tried.map(({ length }) => length), new Set(tried.flat()).size]).toEqual([[1, 1, 1], 3]);
  expect([site.alarms().length, site.mailsToOwners()]).toEqual([1, []]);
  expect([...(await site.engine.control.rows(FAILED_DEPARTURES))]).toEqual([]);
  const status = JSON.stringify(await site.status());
  expect(status).toMatch(/Live migration is broken.* 6 hosts are waiting/);
  expect(status).toContain('unless somebody acts');
  expect(status).not.toMatch(/should be (met|done)/);

  site.repair();
  await site.night();
  expect([await site.openBreakers(), site.patched().length, site.mailsToOwners()]).toEqual([[], 6, []]);
});

it('names the container image that has come since the last good move', async () => {
  const site = await openSite(/^$/, { rings: [] });
  const { hypervisors, servers, faults } = site.world.state;
  for (const host of Object.values(hypervisors)) host.setup = { ...host.setup, libvirt: 'docker' };
  await site.skip(14 * HOUR_MS);
  expect(site.patched()).toHaveLength(6);

  const image = { qemu: '1:7.2+dfsg-7+deb12u19', at: site.world.now };
  for (const host of Object.values(hypervisors)) host.packages = { ...host.packages, image };
  for (const id of Object.keys(servers)) faults.migrations[id] = 'fail';
  await site.skip(2 * DAY_MS);

  const alarms = site.alarms().map(({ text }) => text.replaceAll(/\s+/g, ' '));
  expect(alarms).toEqual([expect.stringContaining(`have got container/qemu ${image.qemu}`)]);
  expect(site.mailsToOwners()).toEqual([]);
});

it('still patches an empty host', async () => {
  const site = await openBrokenSite();
  for (const id of ['web-hv6-0', 'web-hv6-1']) actAsOwner(site.world, id, 'delete');
  await site.night();

  expect([await site.openBreakers(), site.patched()]).toEqual([[STOP], ['hv6']]);
});

it('tries no server of a host that an operator has disabled', async () => {
  const site = await openBrokenSite();
  for (const name of ['hv1', 'hv4', 'hv5', 'hv6']) cordon(site.world, site.world.named(name), 'repair');

  expect(await site.night()).toEqual([expect.stringMatching(/hv[23]/)]);
});

it('ends a drain that is under way before its next migration', async () => {
  const site = await openSite(/^$/);
  const value = { state: 'open', since: site.world.now, why: 'other drains have failed' } as const;
  site.beforeStep(/^migrate /, () => {
    void site.engine.control.setRow({ table: BREAKERS, key: STOP, value }, { by: 'test', why: '' });
  });
  await site.skip(14 * HOUR_MS);

  expect([await site.openBreakers(), site.events('migration asked'), site.disabled()]).toEqual([
    [STOP],
    [],
    [],
  ]);
});

it('holds defragmentation, but not the reboot that a person asks for', async () => {
  const site = await openBrokenSite();
  site.repair();
  const schedule = { armed: true, schedule: '30 22 * * *', options: { pollMs: 30_000 } };
  await site.reload({ jobs: { 'defragment-hypervisors': schedule } });
  expect(await site.night()).toEqual([]);
  const [run] = await site.engine.runs.list({ job: 'defragment-hypervisors', limit: 1 });
  expect(run?.headline).toContain('The plan empties');

  const options = { hypervisor: 'hv1', pollMs: 30_000 };
  await site.reload({ jobs: { 'reboot-hypervisor': { armed: true, options } } });
  await site.engine.create({
    job: 'reboot-hypervisor',
    options,
    acting: true,
    trigger: { kind: 'cli', by: 'kim' },
  });
  await site.night();
  expect([await site.openBreakers(), site.patched()]).toEqual([[], ['hv1']]);
});

it('applies the ordinary rules after a reset', async () => {
  const site = await openBrokenSite();
  await resetBreaker(site.engine.control, { name: STOP, by: 'kim', why: 'go on' }, new Date(site.world.now));
  await site.skip(4 * DAY_MS);

  expect([await site.openBreakers(), site.alarms().length]).toEqual([[], 1]);
  expect(site.mailsToOwners()).not.toEqual([]);
});

it.for([
  ['the servers of one host', /hv1/, 5],
  ['three stubborn servers', /hv[123]-0/, 3],
] as const)('stops nothing for %s', async ([, failing, patched]) => {
  const site = await openSite(failing);
  await site.skip(3 * DAY_MS);

  expect([await site.openBreakers(), site.alarms(), site.patched().length]).toEqual([[], [], patched]);
});
