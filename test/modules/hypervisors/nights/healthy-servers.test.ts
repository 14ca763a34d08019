/** Servers that can be migrated are migrated, and to a suitable target. In virtual time. */
// @module-tag slow

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { FAILED_DEPARTURES } from '../../../../src/modules/hypervisors/drain/failed-migrations/steps/record-departures.ts';
import { openHarmSite } from '../../../support/campaigns/harm-site.ts';

it('live-migrates the members of a cluster although one of them is stopped', async () => {
  const site = await openHarmSite({ serversPerHost: 1 });
  for (const server of Object.values(site.world.state.servers))
    Object.assign(server, { metadata: { 'nightshift:cluster': 'shop' } });
  site.actAsOwner('web-hv3-0', 'stop');
  await site.pass(60_000);

  await site.campaign({ hosts: ['hv1'] });

  expect(site.events('booted')).toMatchObject([{ hypervisor: 'hv1' }]);
});

it('keeps a server in its zone although another zone has more room', async () => {
  const site = await openHarmSite({ serversPerHost: 1, zones: ['a', 'b', 'a'] });
  site.actAsOwner('web-hv2-0', 'delete');
  await site.pass(60_000);

  await site.campaign({ hosts: ['hv1'] });

  expect(site.events('moved')).toMatchObject([{ to: 'hv3' }]);
});

it.for([
  ['reboot-hypervisor', { hypervisor: 'hv1' }],
  ['defragment-hypervisors', {}],
] as const)('plans no migration to an older QEMU in %s', async ([job, options]) => {
  const site = await openHarmSite({ hosts: 4 });
  site.world.hypervisor('hv1').qemu = 8_002_002;
  site.actAsOwner('web-hv1-0', 'delete');
  await site.pass(60_000);

  const { state } = await site.play(job, options);

  expect([state, site.events('migration asked').filter(({ from }) => from === 'hv1')]).toEqual([
    'succeeded',
    [],
  ]);
});

/** Two nights in which the only server of hv1 cannot be migrated. Then the cause goes away. */
async function failTwice(what: 'fail' | 'Cinder down', waits: Record<string, number>) {
  const site = await openHarmSite({ serversPerHost: 1, faults: [{ what }] });
  async function night(): Promise<void> {
    await site.campaign({ hosts: ['hv1'], ...waits, waitPollSeconds: 4 * 3600 });
    await site.pass(DAY_MS);
  }
  await night();
  expect(site.disabled()).toEqual([]);
  await night();
  site.world.state.faults.rules.length = 0;
  return { ...site, night };
}

it.for([
  ['fail', ['hv1']],
  ['Cinder down', []],
] as const)('reboots a hypervisor in the first night without the fault "%s"', async ([what, waiting]) => {
  const site = await failTwice(what, { waitDays: 7 });
  expect(site.disabled()).toEqual(waiting);

  await site.night();

  expect([site.events('booted').length, site.events('guest stopped'), site.disabled()]).toEqual([1, [], []]);
});

it.for<Record<string, number>>([{}, { waitDays: 7, maxWaiting: 0 }])(
  'tries a stubborn server again although its hypervisor may not wait (%j)',
  async (waits) => {
    const site = await failTwice('fail', waits);

    await site.night();

    expect(site.events('moved')).toHaveLength(1);
  },
);

it.for([
  [[], ['live-migration']],
  [['fail'], ['live-migration', 'migration']],
  [['Cinder down'], ['live-migration']],
] as const)(
  'tries a live migration before it interrupts a stubborn server, with the faults %j',
  { tags: 'quick' },
  async ([faults, kinds]) => {
    const site = await openHarmSite({ hosts: 2, serversPerHost: 1, faults: [{ what: 'fail' }] });
    const options = {
      hosts: ['hv1'],
      allow: { cold: true },
      owners: { noticeHours: 20, otherwise: 'restart' },
    };
    for (let night = 1; night <= 3; night += 1) {
      await site.campaign({ ...options, maxWaiting: 0 });
      await site.pass(DAY_MS);
    }
    const before = site.events('migration began').length;
    site.world.state.faults.rules.splice(0, 1, ...faults.map((what) => ({ what })));

    const { report } = await site.campaign(options);

    expect(
      site
        .events('migration began')
        .slice(before)
        .map(({ kind }) => kind),
      report?.lines?.join('\n'),
    ).toEqual(kinds);
  },
);

it('makes a last try only once the other servers have left, so that it takes none of their room', {
  tags: 'quick',
}, async () => {
  const site = await openHarmSite({ hosts: 2, serversPerHost: 2 });
  const [stubborn, other] = ['web-hv1-0', 'web-hv1-1'];
  const value = { from: 'hv1', firstAt: site.world.now - DAY_MS, at: site.world.now, targets: ['hv2'] };
  await site.control.setRow({ table: FAILED_DEPARTURES, key: stubborn, value }, { by: 'kim', why: 'a test' });

  await site.campaign({
    hosts: ['hv1'],
    allow: { cold: true },
    owners: { noticeHours: 0, otherwise: 'restart' },
  });

  expect(site.events('moved').map(({ server }) => server)).toEqual([other, stubborn]);
});
