/** Hypervisors on which Nightshift has never worked die, or only lose their network. No job has ever checked them. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { installMasakari } from '../../../../src/simulation/cloud/masakari.ts';
import { powerOn } from '../../../../src/simulation/cloud/power.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';

const JOBS = { 'drain-hypervisor': { armed: true } };
const OUR_WORK = /maintenance|our work|sorry/i;

type Site = Awaited<ReturnType<typeof openDaemonSite>>;

async function openSite(layout: Partial<Parameters<typeof openDaemonSite>[0]> = {}) {
  const site = await openDaemonSite({ jobs: JOBS, ...layout });
  const subjects = (mails: readonly { subject: string }[]) =>
    mails.map(({ subject }) => subject.replace('[nightshift] ', ''));
  return {
    ...site,
    host: site.world.named('hv2'),
    toOperators: () => subjects(site.mailsToOperators()),
    toOwners: () => subjects(site.mailsToOwners()),
    needs: async () => (await site.status()).needs.map(({ headline }) => headline),
    check: () =>
      site.engine.create({ job: 'check-moved-servers', options: {}, trigger: { kind: 'cli' }, acting: true }),
  };
}

it('a host dies on Saturday: operators know within minutes, its owner after half an hour, and nothing is changed', async () => {
  const site = await openSite();
  await site.stayDown(3.5 * DAY_MS);
  const diedAt = site.world.now;
  crashHost(site.world, site.host, 'freezes');

  await site.pass(25 * MINUTE_MS);
  expect([site.toOperators(), site.toOwners()]).toEqual([['hv2 does not answer'], []]);
  expect(await site.needs()).toEqual(['hv2 does not answer']);
  const [alarm] = site.mailsToOperators();
  expect(alarm!.at - diedAt).toBeLessThanOrEqual(10 * MINUTE_MS);
  await site.pass(15 * MINUTE_MS);
  expect(site.toOwners()).toEqual(['We cannot reach the machine of your server web-hv2-0']);
  expect(alarm!.text).toContain(`web-hv2-0 (${site.mailsToOwners()[0]!.to.join()})`);

  powerOn(site.world, site.host);
  await site.pass(30 * MINUTE_MS);
  await site.stayDown(8 * DAY_MS);
  await site.check();
  await site.pass(5 * MINUTE_MS);

  expect(site.toOperators().slice(1)).toEqual(['1 server went down on hv2']);
  expect(site.toOwners().slice(1)).toEqual(['Your server web-hv2-0 went down, because a machine has failed']);
  expect(await site.needs()).toEqual(['1 server went down on hv2']);
  const mails = [...site.mailsToOperators(), ...site.mailsToOwners()];
  expect(mails.filter(({ text }) => OUR_WORK.test(text))).toEqual([]);
  const acts = (['cordoned', 'evacuated', 'moved', 'guest started'] as const).flatMap(site.events);
  expect([acts, await site.openBreakers()]).toEqual([[], []]);

  actAsOwner(site.world, 'web-hv2-0', 'start');
  await site.pass(10 * MINUTE_MS);
  expect(await site.needs()).toEqual([]);
});

it('a cut of the network is one item, and mails no owner for three hours', async () => {
  const site = await openSite();
  const reconnect = site.network.cut();
  await site.pass(10 * MINUTE_MS);
  await site.skip(150 * MINUTE_MS);
  await site.pass(10 * MINUTE_MS);
  const items = (await site.status()).sections.flatMap((section) => section.items ?? []);
  expect(items.filter(({ code }) => code === 'machine-silent')).toHaveLength(1);

  reconnect();
  await site.pass(10 * MINUTE_MS);

  expect(site.toOperators()).toEqual(['4 machines do not answer', '4 machines are answering again']);
  expect([site.toOwners(), await site.needs()]).toEqual([[], []]);
});

const FAULTS = {
  'the message bus': {
    begin: (site: Site) => site.network.cutBus(),
    mails: ['4 hypervisors do not report to Nova', 'Hypervisors report to Nova again'],
  },
  Nova: {
    begin: ({ world }: Site) => {
      world.state.faults.api.push({ service: 'compute', answer: 503 });
      return () => world.state.faults.api.splice(0);
    },
    mails: ['Nova does not answer', 'Nova is answering again'],
  },
};

it.for(Object.entries(FAULTS))(
  'a lasting fault of %s is one item and one alarm across a restart, and a short one is none',
  async ([, { begin, mails }]) => {
    const site = await openSite();
    const endShortFault = begin(site);
    await site.pass(25 * MINUTE_MS);
    expect(await site.needs()).toEqual([]);
    endShortFault();
    await site.pass(10 * MINUTE_MS);

    const end = begin(site);
    await site.pass(25 * MINUTE_MS);
    expect(site.toOperators()).toEqual([]);
    await site.stayDown(5 * MINUTE_MS);
    await site.pass(10 * MINUTE_MS);
    expect([site.toOperators(), await site.needs()]).toEqual([[mails[0]], [mails[0]]]);
    await site.skip(4 * HOUR_MS);
    await site.pass(10 * MINUTE_MS);
    end();
    await site.pass(10 * MINUTE_MS);
    expect([site.toOperators(), site.toOwners(), await site.needs()]).toEqual([mails, [], []]);
  },
);

it('one host that lacks only its compute service is no fault of the bus', async () => {
  const site = await openSite();
  site.network.cutBus(['hv2']);
  await site.pass(45 * MINUTE_MS);
  expect([site.toOperators(), await site.needs()]).toEqual([[], []]);
});

it('a host that Masakari has fenced is reported once, and its server is followed after a late repair', async () => {
  const site = await openSite();
  crashHost(site.world, site.host, 'freezes');
  Object.assign(site.host, { disabled: true, disabledReason: 'Masakari detected host failed.' });
  await site.pass(45 * MINUTE_MS);
  await site.stayDown(8 * DAY_MS);
  await site.check();
  await site.pass(5 * MINUTE_MS);
  expect(await site.needs()).toEqual(['hv2 does not answer']);

  powerOn(site.world, site.host);
  await site.pass(30 * MINUTE_MS);

  expect(site.toOperators()).toEqual([
    'hv2 does not answer',
    '1 server went down on hv2',
    expect.stringMatching(/^hv2 is answering again/),
  ]);
  expect(site.toOwners()).toEqual(['Your server web-hv2-0 went down, because a machine has failed']);
  expect(await site.needs()).toEqual(['1 server went down on hv2']);
});

it('the owner hears of a server that Masakari has evacuated before the first look', async () => {
  const site = await openSite();
  installMasakari(site.world, 'all');
  crashHost(site.world, site.host, 'freezes');
  await site.stayDown(10 * MINUTE_MS);
  expect(site.events('evacuated')).toHaveLength(1);

  await site.pass(45 * MINUTE_MS);

  expect(site.toOperators()).toEqual(['1 server went down on hv2', 'hv2 does not answer']);
  expect(site.toOwners()).toEqual(['Your server web-hv2-0 went down, because a machine has failed']);
});

it('a host that dies during a migration gets one alarm, and no second one from the campaign', async () => {
  const options = { limit: 1, pollMs: 20_000 };
  const site = await openSite({
    jobs: { 'reboot-hypervisors': { armed: true, schedule: '5 22 * * *', options } },
  });
  site.onEvent('migration began', ({ from }) => crashHost(site.world, site.world.named(from), 'freezes'));

  await site.pass(HOUR_MS);

  expect(site.toOperators()).toEqual([`${site.events('crashed')[0]!.hypervisor} does not answer`]);
});

it('operators hear when an empty host is back from its crash', async () => {
  const site = await openSite({ serversPerHost: 0 });
  crashHost(site.world, site.host, 'freezes');
  await site.pass(10 * MINUTE_MS);

  powerOn(site.world, site.host);
  await site.pass(15 * MINUTE_MS);

  expect(site.toOperators()).toEqual(['hv2 does not answer', 'hv2 is answering again']);
  expect(site.mailsToOperators()[1]!.text).toMatch(/went\s+down\s+and\s+booted/);
});

it('owners hear nothing at a site with `owners: false`', async () => {
  const site = await openSite({
    jobs: { 'reboot-hypervisors': { armed: true, options: { owners: false } } },
  });
  crashHost(site.world, site.host, 'freezes');
  await site.pass(10 * MINUTE_MS);
  await site.skip(HOUR_MS);
  await site.pass(10 * MINUTE_MS);

  expect([site.toOperators(), site.toOwners()]).toEqual([['hv2 does not answer'], []]);
});

it('nobody hears anything where Nightshift may not drain', async () => {
  const site = await openSite({ jobs: {} });
  crashHost(site.world, site.host, 'freezes');

  await site.pass(15 * MINUTE_MS);

  expect([site.toOperators(), await site.engine.runs.latest('check-moved-servers', 1)]).toEqual([[], []]);
});
