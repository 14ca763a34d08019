/** A host that does not answer has not necessarily crashed. Each story has a twin in which it has. */
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { JOURNAL_SUDO_RULE } from '../../../../src/modules/hypervisors/machine/probes/boot-end.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { crashHost, powerOffGuest } from '../../../../src/simulation/cloud/crashes.ts';
import { beginLiveMigration } from '../../../../src/simulation/cloud/live-migration.ts';
import { beginShutdown, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { startServer } from '../../../../src/simulation/cloud/servers.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';

const KERNEL_BREAKER = `kernel ${NEW_KERNEL}`;
const CAMPAIGN = { armed: true, schedule: '30 22 * * *', options: { limit: 2, pollMs: 10_000 } };

/** Two of four hypervisors have the new kernel, and `busy` is one of them that has guests. It is 18:00 on the next day. */
async function openAfterFirstNight(campaign: Json = CAMPAIGN) {
  const site = await openDaemonSite({ jobs: { 'reboot-hypervisors': campaign } });
  await site.pass(2 * HOUR_MS);
  await site.skip(18 * HOUR_MS);
  const { world } = site;
  const busy = site
    .patched()
    .map((name) => world.named(name))
    .find(({ host }) => world.aboard(host).length > 0)!;
  const earlier = site.mailsToOperators().length;
  const subjects = (mails: readonly { subject: string }[]) =>
    mails.map(({ subject }) => subject.replace('[nightshift] ', ''));
  return {
    ...site,
    busy,
    toOperators: () => subjects(site.mailsToOperators().slice(earlier)),
    toOwners: () => [
      ...new Set(
        subjects(site.mailsToOwners()).map((one) => one.replace(/your server \S+|\d+ of your servers/i, 'X')),
      ),
    ],
    needs: async () => (await site.status()).needs.map(({ headline }) => headline),
  };
}

describe('a rebooted hypervisor that stops answering', () => {
  it('holds its kernel back only until it answers from its old boot', async () => {
    const site = await openAfterFirstNight();
    const { name } = site.busy;
    const reconnect = site.network.cut([name]);
    await site.pass(10 * MINUTE_MS);
    expect(await site.openBreakers()).toEqual([KERNEL_BREAKER]);
    expect(await site.needs()).toContain(`${name} does not answer`);

    reconnect();
    await site.pass(10 * MINUTE_MS);

    expect(site.toOperators()).toEqual([
      `Kernel 6.1.0-28 is stopped: ${name} does not answer`,
      `${name} is answering again`,
    ]);
    expect([site.toOwners(), await site.openBreakers(), await site.needs()]).toEqual([[], [], []]);
    await site.skip(4 * HOUR_MS);
    await site.pass(2 * HOUR_MS);
    expect(site.patched()).toHaveLength(4);
  });

  it('is not called silent any more once SSH returns without its compute service', async () => {
    const site = await openAfterFirstNight();
    const { name } = site.busy;
    const reconnectBus = site.network.cutBus([name]);
    site.after(15 * MINUTE_MS, site.network.cutSsh([name]));
    const isShownUp = async () => (await site.engine.control.row(LAST_SEEN, name))?.up;
    await site.pass(10 * MINUTE_MS);
    await site.engine.create({
      job: 'reboot-hypervisors',
      options: {},
      trigger: { kind: 'cli' },
      acting: false,
    });

    await site.pass(HOUR_MS);

    expect(site.toOperators().slice(1)).toEqual([`${name} is answering again over SSH`]);
    expect(site.mailsToOperators().at(-1)?.text).toMatch(/nova-compute.*Restart/s);
    expect([site.toOwners(), await site.openBreakers(), await isShownUp()]).toEqual([[], [], false]);
    expect(JSON.stringify(await site.status())).not.toMatch(/does not answer|did not respond|power it on/);
    reconnectBus();
    await site.pass(15 * MINUTE_MS);
    expect([await isShownUp(), await site.needs()]).toEqual([true, []]);
  });

  it('is cleared however late it answers, and its owners hear only that it could not be reached', async () => {
    const site = await openAfterFirstNight();
    const reconnect = site.network.cut([site.busy.name]);
    await site.pass(25 * MINUTE_MS);
    expect(site.toOwners()).toEqual([]);
    await site.pass(15 * MINUTE_MS);
    await site.skip(8 * DAY_MS);
    expect(site.patched()).toHaveLength(2);

    reconnect();
    await site.pass(10 * MINUTE_MS);

    expect(site.toOwners()).toEqual([
      'We cannot reach the machine of X',
      'We can reach the machine of X again',
    ]);
    expect(await site.openBreakers()).toEqual([]);
  });

  it('is reported and cleared once if the daemon is killed at each step', async () => {
    const site = await openAfterFirstNight();
    const killedAt = site.killAtEachStep();
    const reconnect = site.network.cut([site.busy.name]);
    await site.pass(40 * MINUTE_MS);

    reconnect();
    await site.pass(10 * MINUTE_MS);

    expect([...killedAt].join()).toContain('report the loss');
    expect([site.toOperators().length, site.mailsToOwners().length, await site.openBreakers()]).toEqual([
      2,
      2,
      [],
    ]);
  });

  it('stops its kernel for good if it comes back from a crash', async () => {
    const site = await openAfterFirstNight();
    const { name } = site.busy;
    crashHost(site.world, site.busy, 'freezes');
    await site.pass(40 * MINUTE_MS);

    powerOn(site.world, site.busy);
    await site.pass(20 * MINUTE_MS);

    expect(site.toOperators().at(1)).toBe(`Kernel 6.1.0-28 is stopped: ${name} crashed`);
    expect(site.toOwners()).toEqual(['We cannot reach the machine of X', 'X failed after our maintenance']);
    await site.skip(6 * HOUR_MS);
    expect([site.patched().length, await site.openBreakers()]).toEqual([2, [KERNEL_BREAKER]]);
  });

  it('does not lift the stop that the crash of another machine has caused meanwhile', async () => {
    const site = await openAfterFirstNight();
    const reconnect = site.network.cut([site.busy.name]);
    await site.pass(10 * MINUTE_MS);
    crashHost(
      site.world,
      site.world.named(site.patched().find((name) => name !== site.busy.name)!),
      'reboots',
    );
    await site.pass(20 * MINUTE_MS);

    reconnect();
    await site.pass(10 * MINUTE_MS);

    expect(site.toOperators().at(-1)).toBe(`${site.busy.name} is answering again`);
    expect(await site.openBreakers()).toEqual([KERNEL_BREAKER]);
  });
});

it('a switch that restarts stops nothing, and brings no apology', async () => {
  const site = await openAfterFirstNight();
  const reconnect = site.network.cut();
  await site.pass(10 * MINUTE_MS);
  expect(await site.openBreakers()).toEqual([]);

  reconnect();
  await site.pass(10 * MINUTE_MS);

  expect(site.toOperators()).toEqual([
    expect.stringMatching(/ do not answer$/),
    expect.stringMatching(/ are answering again$/),
  ]);
  expect([site.toOwners(), await site.needs()]).toEqual([[], []]);
});

it.for([
  ['in different nights', 1, []],
  ['in one night', 4, [KERNEL_BREAKER]],
] as const)('judges an outage of all hosts, which have got their kernel %s', async ([, limit, breakers]) => {
  const campaign = { ...CAMPAIGN, options: { ...CAMPAIGN.options, limit, rings: [] } };
  const site = await openDaemonSite({ jobs: { 'reboot-hypervisors': campaign } });
  await site.skip(4 * DAY_MS - 4 * HOUR_MS);
  expect(site.patched()).toHaveLength(4);

  site.network.cut();
  await site.pass(10 * MINUTE_MS);

  expect(site.mailsToOperators().at(-1)?.subject).toContain('do not answer');
  expect(await site.openBreakers()).toEqual(breakers);
});

describe('a reboot during which the network goes away for 100 minutes', () => {
  const FAILED_BOOT = expect.stringContaining('has not come back');

  /** Plays the second night until the outage is about to end. */
  async function enterOutage(site: Awaited<ReturnType<typeof openAfterFirstNight>>) {
    site.onEvent('reboot asked', () =>
      site.after(MINUTE_MS, () => site.after(100 * MINUTE_MS, site.network.cut())),
    );
    await site.skip(4 * HOUR_MS);
    await site.pass(2 * HOUR_MS);
  }

  it('is part of that outage, and blames neither its host nor its kernel', async () => {
    const site = await openAfterFirstNight();
    await enterOutage(site);
    expect(await site.openBreakers()).toEqual([]);

    await site.pass(HOUR_MS);

    expect(site.toOperators()).toEqual([
      expect.stringMatching(/do not answer$/),
      expect.stringMatching(/are answering again$/),
      expect.stringMatching(/^\d hypervisors? patched, nothing to do/),
    ]);
    expect([site.disabled(), await site.needs()]).toEqual([[], []]);
  });

  it('is reported as failed if its host does not return with the others', async () => {
    const site = await openAfterFirstNight({ ...CAMPAIGN, options: { ...CAMPAIGN.options, maxFailed: 0 } });
    for (const { name } of Object.values(site.world.state.hypervisors))
      site.world.state.faults.reboots[name] = 'never back';
    await enterOutage(site);
    expect(site.toOperators()).not.toContainEqual(FAILED_BOOT);

    await site.pass(30 * MINUTE_MS);

    expect(site.toOperators()).toContainEqual(FAILED_BOOT);
    expect(await site.openBreakers()).toContain('reboot-hypervisors');
  });

  it('is reported without that delay if servers are down for it', async () => {
    const options = { limit: 2, pollMs: 10_000, allow: { stop: true }, owners: false };
    const site = await openAfterFirstNight({ ...CAMPAIGN, options });
    for (const server of Object.values(site.world.state.servers))
      server.metadata['nightshift:drain'] = 'stop';
    for (const { name } of Object.values(site.world.state.hypervisors))
      site.world.state.faults.reboots[name] = 'never back';

    await enterOutage(site);

    const { server, hypervisor } = site.events('guest stopped').at(-1)!;
    expect(site.toOperators().at(-1)).toBe(`${hypervisor} does not answer`);
    expect(site.mailsToOperators().at(-1)!.text).toContain(server);
  });
});

it('a migration that finishes while the network is away shows no crash', async () => {
  const site = await openAfterFirstNight();
  const { world, busy } = site;
  const server = world.aboard(busy.host)[0]!;
  world.state.faults.migrations[server.id] = 15 * 60;
  beginLiveMigration(world, server, null);
  await site.skip(MINUTE_MS);
  site.after(22 * MINUTE_MS, site.network.cut());
  await site.pass(10 * MINUTE_MS);
  expect(server.host).toBe(busy.host);

  await site.pass(25 * MINUTE_MS);

  expect(server.host).not.toBe(busy.host);
  expect(site.toOperators()).toEqual([
    expect.stringMatching(/ do not answer$/),
    expect.stringMatching(/ are answering again$/),
  ]);
  expect([site.toOwners(), await site.openBreakers(), await site.needs()]).toEqual([[], [], []]);
});

it('a guest that powers itself off while the network is away shows no crash', async () => {
  const site = await openAfterFirstNight();
  const { world, busy } = site;
  const server = world.aboard(busy.host)[0]!;
  site.after(22 * MINUTE_MS, site.network.cut());
  await site.pass(10 * MINUTE_MS);
  powerOffGuest(world, server);
  await site.pass(10 * MINUTE_MS);
  expect(server.vmState).toBe('active');

  await site.pass(25 * MINUTE_MS);

  expect(server.vmState).toBe('stopped');
  expect(site.toOperators()).toEqual([
    expect.stringMatching(/ do not answer$/),
    expect.stringMatching(/ are answering again$/),
  ]);
  expect([site.toOwners(), await site.openBreakers(), await site.needs()]).toEqual([[], [], []]);
});

it('a power cut that also hits hosts on the old kernel is reported, but does not stop the new one', async () => {
  const site = await openAfterFirstNight();
  const rack = [site.busy, site.world.named('hv4')];
  for (const host of rack) crashHost(site.world, host, 'freezes');
  await site.pass(10 * MINUTE_MS);

  for (const host of rack) powerOn(site.world, host);
  await site.pass(20 * MINUTE_MS);

  expect(site.toOperators()).toContain(`${site.busy.name} crashed`);
  expect([site.toOwners(), await site.openBreakers()]).toEqual([
    ['X failed after our maintenance; your server web-hv4-0 went down, because a machine has failed'],
    [],
  ]);
});

it.for([
  ['has shut down its servers', 0, []],
  ['has left one of its servers running', 1, [KERNEL_BREAKER]],
] as const)('judges a reboot by an admin who %s', async ([, leftRunning, breakers]) => {
  const site = await openAfterFirstNight();
  const { world, busy } = site;
  const guests = world.aboard(busy.host);
  for (const { id } of guests.slice(leftRunning)) actAsOwner(world, id, 'stop');
  await site.skip(3 * MINUTE_MS);

  crashHost(world, busy, 'reboots');
  await site.skip(10 * MINUTE_MS);
  for (const { id } of guests) actAsOwner(world, id, 'start');
  await site.pass(20 * MINUTE_MS);

  expect([await site.openBreakers(), site.toOperators().length]).toEqual([breakers, breakers.length]);
});

describe('an orderly reboot by an operator', () => {
  type Site = Awaited<ReturnType<typeof openAfterFirstNight>>;

  async function rebootByHand(site: Site, host: Site['busy'], awayMinutes: number): Promise<void> {
    const { world } = site;
    const { pace } = world.state;
    Object.assign(world.state, { pace: { ...pace, awayMs: awayMinutes * MINUTE_MS } });
    beginShutdown(world, host);
    await site.pass((awayMinutes + 20) * MINUTE_MS);
    Object.assign(world.state, { pace });
  }

  it.for(['wtmp', 'journal', 'journal for root'] as const)(
    'is no harm if %s shows it, and the watch goes on',
    async (bootRecords) => {
      const site = await openAfterFirstNight();
      site.busy.setup = { ...site.busy.setup, bootRecords, sudoRules: [JOURNAL_SUDO_RULE] };

      await rebootByHand(site, site.busy, 1);
      await site.pass(2 * HOUR_MS);
      expect([site.toOperators(), site.toOwners(), await site.openBreakers(), await site.needs()]).toEqual([
        [],
        [],
        [],
        [],
      ]);

      crashHost(site.world, site.busy, 'reboots');
      await site.pass(30 * MINUTE_MS);
      expect(await site.openBreakers()).toEqual([KERNEL_BREAKER]);
    },
  );

  it('is reported, and accuses no kernel, if the host cannot tell', async () => {
    const site = await openAfterFirstNight();
    site.busy.setup = { ...site.busy.setup, bootRecords: 'none' };

    await rebootByHand(site, site.busy, 1);

    expect(await site.openBreakers()).toEqual([]);
    expect(site.toOperators()).toEqual([`${site.busy.name} rebooted unexpectedly`]);
    const text = site.mailsToOperators().at(-1)!.text.replaceAll(/\s+/g, ' ');
    expect(text).toContain('It cannot tell whether it crashed');
    expect(text).toContain(JOURNAL_SUDO_RULE);
    expect(text).not.toMatch(/has crashed|by itself|go-back/);
    for (const hours of [4, 22]) {
      await site.skip(hours * HOUR_MS);
      await site.pass(2 * HOUR_MS);
    }
    expect(site.patched()).toHaveLength(4);
  });

  it('has the moved servers that are still off named in one morning mail, and stops nothing', async () => {
    const site = await openAfterFirstNight();
    const { world } = site;
    const [first, ...others] = world.aboard(site.busy.host).filter(({ domain }) => domain?.isMigrated);
    expect(others).not.toEqual([]);
    await rebootByHand(site, site.busy, 1);
    startServer(world, first!);

    for (const hours of [4, 22]) {
      await site.skip(hours * HOUR_MS);
      await site.pass(2 * HOUR_MS);
    }

    const mails = site.mailsToOperators().filter(({ text }) => text.includes('openstack server start'));
    expect(mails.map(({ subject }) => subject)).toEqual([
      expect.stringMatching(/Action needed: .* still off/),
    ]);
    for (const { id } of others) expect(mails[0]!.text).toContain(id);
    expect(mails[0]!.text).not.toContain(first!.id);
    expect([await site.openBreakers(), site.patched().length]).toEqual([[], 4]);
  });

  it('ends the stop of its silence, and whoever has heard of that hears the truth', async () => {
    const site = await openAfterFirstNight();
    const { name } = site.busy;

    await rebootByHand(site, site.busy, 45);

    expect(site.toOperators()).toEqual([
      `Kernel 6.1.0-28 is stopped: ${name} does not answer`,
      `${name} is answering again`,
    ]);
    expect(site.mailsToOperators().at(-1)?.text).toMatch(/Somebody\s+has\s+rebooted.*no\s+longer\s+stopped/s);
    expect(site.toOwners()).toEqual([
      'We cannot reach the machine of X',
      'We can reach the machine of X again',
    ]);
    expect(site.mailsToOwners().at(-1)?.text).toContain('An operator has rebooted the machine');
    expect([await site.openBreakers(), await site.needs()]).toEqual([[], []]);
  });

  it.for([
    [['reboot', 'reboot'], []],
    [['reboot', 'stall'], []],
    [['stall', 'reboot'], []],
    [['stall', 'reboot', 'stall'], [KERNEL_BREAKER]],
  ] as const)('is no stall among the silences %j', async ([silences, breakers]) => {
    const site = await openAfterFirstNight();

    for (const silence of silences) {
      if (silence === 'reboot') await rebootByHand(site, site.busy, 15);
      else {
        site.after(15 * MINUTE_MS, site.network.cut([site.busy.name]));
        await site.pass(35 * MINUTE_MS);
      }
    }

    expect(await site.openBreakers()).toEqual(breakers);
  });

  it('does not excuse a host that had long been silent', async () => {
    const site = await openAfterFirstNight();
    const reconnect = site.network.cut([site.busy.name]);
    await site.pass(HOUR_MS);

    site.after(3 * MINUTE_MS, reconnect);
    await rebootByHand(site, site.busy, 5);

    expect(await site.openBreakers()).toEqual([KERNEL_BREAKER]);
  });
});

describe('while the network is suspected', () => {
  it.for([
    ['an hour', 1, []],
    ['four hours', 4, ['We cannot reach the machine of X', 'We can reach the machine of X again']],
  ] as const)('owners hear of an outage of %s only after three', async ([, hours, toOwners]) => {
    const site = await openAfterFirstNight({ ...CAMPAIGN, schedule: '30 22 12 * *' });
    const reconnect = site.network.cut();
    await site.pass(Math.min(hours * HOUR_MS, 170 * MINUTE_MS));
    expect([site.toOperators().length, site.toOwners()]).toEqual([1, []]);
    await site.pass(Math.max(0, hours * HOUR_MS - 170 * MINUTE_MS));

    reconnect();
    await site.pass(10 * MINUTE_MS);

    expect([site.toOperators().length, site.toOwners()]).toEqual([2, toOwners]);
  });

  it('the same holds for a moved server on a host that Nightshift has not rebooted', async () => {
    const site = await openAfterFirstNight({ ...CAMPAIGN, options: { ...CAMPAIGN.options, limit: 1 } });
    site.after(HOUR_MS, site.network.cut());

    await site.pass(80 * MINUTE_MS);

    const [alarm, allClear] = site.mailsToOperators().slice(-2);
    expect(alarm?.text).toContain(site.events('moved')[0]!.to);
    expect([alarm?.subject, allClear?.subject].join()).toMatch(/4 machines do not.*4 machines are answering/);
    expect(site.toOwners()).toEqual([]);
  });

  it('they hear at once of a host that stays away when the others are back', async () => {
    const site = await openAfterFirstNight();
    site.after(
      HOUR_MS,
      site.network.cut(['hv1', 'hv2', 'hv3', 'hv4'].filter((name) => name !== site.busy.name)),
    );
    crashHost(site.world, site.busy, 'freezes');
    await site.pass(55 * MINUTE_MS);
    expect(site.toOwners()).toEqual([]);

    await site.pass(20 * MINUTE_MS);

    expect(site.toOwners()).toEqual(['We cannot reach the machine of X']);
  });
});

describe('an untried kernel', () => {
  it.for([
    ['is stopped if its host falls silent twice by itself', true, [KERNEL_BREAKER]],
    ['goes on if the whole network is away twice', false, []],
  ] as const)('%s', async ([, isAlone, breakers]) => {
    const site = await openAfterFirstNight();

    for (const _ of [1, 2]) {
      site.after(15 * MINUTE_MS, site.network.cut(isAlone ? [site.busy.name] : undefined));
      await site.pass(40 * MINUTE_MS);
    }

    expect(await site.openBreakers()).toEqual(breakers);
    expect(/stays\s+stopped/.test(site.mailsToOperators().at(-1)!.text)).toBe(isAlone);
  });

  it.for([
    ['together with the others', 'reboots', 20],
    ['before the others', 'reboots', 40],
    ['never', 'freezes', 20],
  ] as const)(
    'is stopped if its host alone crashes in a network outage, and answers %s',
    async ([, how, minutes]) => {
      const site = await openAfterFirstNight();
      const others = ['hv1', 'hv2', 'hv3', 'hv4'].filter((name) => name !== site.busy.name);
      site.after(minutes * MINUTE_MS, site.network.cut(others));
      crashHost(site.world, site.busy, 'freezes');
      if (how === 'reboots') site.after(20 * MINUTE_MS, () => powerOn(site.world, site.busy));
      await site.pass(15 * MINUTE_MS);
      expect(await site.openBreakers()).toEqual([]);

      await site.pass(45 * MINUTE_MS);

      expect(await site.openBreakers()).toEqual([KERNEL_BREAKER]);
    },
  );
});
