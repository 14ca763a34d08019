/** Guests that stay ACTIVE in Nova although they hang, are cut off or have not booted, with the daemon in simulated time. */

import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { WATCHED_MACHINES } from '../../../../src/modules/hypervisors/tables/watched-machines.ts';
import type { KernelFault } from '../../../../src/simulation/cloud/faults.ts';
import { afflictGuest } from '../../../../src/simulation/cloud/guest-life.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { readNightReports } from '../../../support/campaigns/night-report.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';

const KERNEL = `kernel ${NEW_KERNEL}`;
const RESTARTS = { allow: { stop: true }, classes: [{ class: 'web', name: 'web-*', drain: 'stop' }] };

/** From 23:00, a campaign waits this long for missing signs before it reports. */
const REST_OF_WINDOW_MS = 2.25 * HOUR_MS;

async function openSite(
  fault?: KernelFault,
  options: Record<string, Json> = {},
  size = { hosts: 3, serversPerHost: 2 },
) {
  const campaign = {
    armed: true,
    schedule: '30 22 * * *',
    window: 'nightly',
    options: { limit: size.hosts, owners: { noticeHours: 0 }, ...options },
  };
  const site = await openDaemonSite({ ...size, jobs: { 'reboot-hypervisors': campaign } });
  const { faults, hypervisors } = site.world.state;
  if (fault !== undefined) faults.kernels = { [NEW_KERNEL]: fault };
  for (const host of Object.values(hypervisors)) host.setup = { hasBfd: true };
  return Object.assign(site, {
    /** The moves to a hypervisor after its reboot. */
    arrivals: () =>
      site
        .events('moved')
        .filter(({ to, at }) => site.events('booted').some((boot) => boot.hypervisor === to && boot.at < at)),
    toOperators: () => site.mailsToOperators().map(({ subject }) => subject),
    toOwners: () => site.mailsToOwners().map(({ subject }) => subject),
    report: () => site.mailsToOperators().at(-1)!.text.replaceAll(/\s+/g, ' '),
  });
}

it.for([
  ['shows it as connected', true, false],
  ['cannot be asked', false, true],
] as const)(
  'judges a working port that stays DOWN in Neutron, if Open vSwitch %s',
  async ([, hasBfd, isInReport]) => {
    const site = await openSite(undefined, {}, { hosts: 2, serversPerHost: 1 });
    for (const host of Object.values(site.world.state.hypervisors)) host.setup = { hasBfd };
    site.onEvent(
      'moved',
      ({ server }) => Object.assign(site.world.server(server)!.domain!, { hasStalePortStatus: true }),
      2,
    );

    await site.pass(1.5 * HOUR_MS);

    expect([site.patched().length, await site.openBreakers(), site.toOwners()]).toEqual([2, [], []]);
    expect(site.toOperators()).toEqual([expect.stringContaining('2 hypervisors patched, nothing to do')]);
    expect(site.report().includes('which may be out of date')).toBe(isInReport);
  },
);

it.for([
  ['moved', {}],
  ['restarted', RESTARTS],
] as const)('does not judge a %s server harmed because it has no network', async ([, options]) => {
  const site = await openSite(undefined, options, { hosts: 2, serversPerHost: 1 });
  for (const server of Object.values(site.world.state.servers)) server.lacksNetwork = true;

  await site.pass(1.5 * HOUR_MS);

  expect([site.patched().length, await site.openBreakers(), site.toOwners()]).toEqual([2, [], []]);
  expect(site.toOperators()).toEqual([expect.stringContaining('2 hypervisors patched, nothing to do')]);
});

it('tells no owner of ports that only Neutron calls down, even if they stop migrations to their host', async () => {
  const site = await openSite(undefined, { hosts: ['hv1'] }, { hosts: 2, serversPerHost: 2 });
  for (const host of Object.values(site.world.state.hypervisors)) host.setup = { hasBfd: false };
  for (const nth of [1, 2])
    site.onEvent(
      'moved',
      ({ server }) => Object.assign(site.world.server(server)!.domain!, { hasStalePortStatus: true }),
      nth,
    );

  await site.pass(1.5 * HOUR_MS);

  expect([await site.openBreakers(), site.toOwners()]).toEqual([['migrations to hv2'], []]);
  expect(site.toOperators()).toContainEqual(expect.stringContaining('are missing signs of life'));
});

describe('a kernel that harms arriving guests', () => {
  it.for([
    ['guests hang', {}, 'seems to hang', 'openstack console log show'],
    ['guests hang', { parallel: { servers: 2 } }, 'seems to hang', 'openstack console log show'],
    ['guests lose port', {}, 'has a port that is down', 'openstack port list'],
    ['tunnels break', {}, 'seems to be cut off', 'ovs-vsctl'],
  ] as const)('stops after one guest if %s, with %j', async ([what, options, finding, advice]) => {
    const site = await openSite({ what }, options);

    await site.pass(HOUR_MS);

    const [arrival, ...others] = site.arrivals();
    expect([others, site.patched(), site.disabled(), site.toOwners()]).toEqual([[], [arrival!.to], [], []]);
    expect(await site.openBreakers()).toEqual([KERNEL, `migrations to ${arrival!.to}`]);
    await site.skip(REST_OF_WINDOW_MS);
    expect(site.mailsToOperators()).toMatchObject([
      { subject: expect.stringContaining(finding), text: expect.stringContaining(advice) },
      { subject: expect.stringContaining('Action needed: 1 server lost signs of life') },
    ]);
    expect(JSON.stringify(await site.status())).toContain(advice);
  });

  it('is tried with a guest that has a heartbeat', async () => {
    const site = await openSite({ what: 'guests hang' }, {}, { hosts: 2, serversPerHost: 2 });
    for (const server of Object.values(site.world.state.servers))
      server.lacksBalloon = server.id !== 'web-hv1-0';

    await site.pass(HOUR_MS);

    expect(site.arrivals()).toHaveLength(1);
    await site.skip(REST_OF_WINDOW_MS);
    // The next server had no safe target, so Nova was never asked to move it.
    expect(site.report()).toContain('3 live migrations succeeded. No server');
  });

  it.for([
    ['guests hang', 'has a heartbeat'],
    ['tunnels break', 'has no balloon'],
  ] as const)('is not tried with a paused guest if %s, but with one that %s', async ([what, other]) => {
    const site = await openSite(
      { what },
      { movable: ['paused since its last migration'] },
      { hosts: 2, serversPerHost: 2 },
    );
    for (const host of Object.values(site.world.state.hypervisors)) host.qemu = 10_000_000;
    for (const server of Object.values(site.world.state.servers))
      if (server.id === 'web-hv1-0') server.lacksBalloon = other === 'has no balloon';
      else Object.assign(server, { vmState: 'paused', power: 3 });

    await site.pass(HOUR_MS);

    expect(site.arrivals().map(({ server }) => server)).toEqual(['web-hv1-0']);
  });

  it('gets no third guest while the second shows no sign', async () => {
    const site = await openSite(undefined, {}, { hosts: 2, serversPerHost: 2 });
    site.onEvent(
      'moved',
      ({ server }) => afflictGuest(site.world, site.world.server(server)!, { what: 'guests hang' }),
      4,
    );

    await site.pass(HOUR_MS);

    expect(site.arrivals()).toHaveLength(2);
  });

  it('does not leave its first ring if they hang hours later', async () => {
    const site = await openSite({ what: 'guests hang', seconds: 5 * 3600 });

    await site.skip(2 * DAY_MS + HOUR_MS);

    expect(site.patched()).toHaveLength(2);
    expect(await site.openBreakers()).toContain(KERNEL);
  });

  it('is stopped within about an hour if two of them hang by day', async () => {
    const site = await openSite(undefined, {}, { hosts: 3, serversPerHost: 4 });
    await site.skip(12 * HOUR_MS);
    await site.pass(5 * MINUTE_MS);
    const [first, second] = site
      .arrivals()
      .slice(-2)
      .map(({ server }) => site.world.server(server)!);

    afflictGuest(site.world, first!, { what: 'guests hang' });
    await site.pass(70 * MINUTE_MS);
    expect([await site.openBreakers(), site.toOperators().length]).toEqual([[], 1]);

    afflictGuest(site.world, second!, { what: 'guests hang' });
    await site.pass(70 * MINUTE_MS);
    expect([await site.openBreakers(), site.toOperators().length]).toEqual([[KERNEL], 2]);
    for (const guest of [first, second]) expect(site.report()).toContain(guest!.name);
  });

  it('goes unnoticed with monitor: false', async () => {
    const site = await openSite({ what: 'guests hang' }, { monitor: false, rings: [] });

    await site.pass(2 * HOUR_MS);

    expect([site.patched().length, await site.openBreakers()]).toEqual([3, []]);
    expect(await readNightReports(site.engine)).toContain('No signs of life could be read');
  });
});

describe('a suspicion', () => {
  it('of a single guest in a ring has one more host tried, and is told to its owner and in the report', async () => {
    const site = await openSite(undefined, {}, { hosts: 5, serversPerHost: 2 });
    await site.skip(12 * HOUR_MS);
    afflictGuest(site.world, site.world.server(site.arrivals()[0]!.server)!, { what: 'guests hang' });
    await site.pass(HOUR_MS);
    expect(JSON.stringify(await site.status())).not.toContain('seems to hang');

    await site.skip(DAY_MS);

    expect([site.patched().length, await site.openBreakers()]).toEqual([3, []]);
    expect(site.toOwners()).toEqual([expect.stringContaining('may not be working')]);
    expect(site.report()).toMatch(/^There is nothing to do\..* seems to hang /);
    expect(await readNightReports(site.engine)).toMatch(/seems to hang .* nothing is stopped for it/);
  });

  it('of a single guest is told to operators if owners get no mail, and stops nothing', async () => {
    const site = await openSite(undefined, { owners: false }, { hosts: 3, serversPerHost: 2 });
    await site.skip(12 * HOUR_MS);
    const guest = site.world.server(site.arrivals()[0]!.server)!;
    afflictGuest(site.world, guest, { what: 'guests hang', forSeconds: 3 * 3600 });

    await site.pass(4.5 * HOUR_MS);

    expect(site.toOperators().slice(1)).toEqual([
      expect.stringContaining(`${guest.name} seems to hang`),
      expect.stringContaining(`${guest.name} is showing signs of life again`),
    ]);
    expect([await site.openBreakers(), site.toOwners()]).toEqual([[], []]);
  });

  it('ends when the tunnel is mended, and the night goes on without a command', async () => {
    const site = await openSite({ what: 'tunnels break' });
    await site.pass(1.5 * HOUR_MS);

    site.world.state.faults.kernels = {};
    await site.pass(20 * MINUTE_MS);

    expect(site.toOperators()[1]).toContain('is showing signs of life again');
    expect(site.patched()).toHaveLength(2);
    expect(site.report()).toContain('because signs of life were missing');
    expect(site.toOwners()).toEqual([
      expect.stringContaining('may not be working'),
      expect.stringContaining('signs of life again'),
    ]);
    await site.skip(3 * DAY_MS);
    expect([site.patched().length, await site.openBreakers()]).toEqual([3, []]);
  });

  it('that blocks a drain asks for a repair of its host, and not for a shutdown of servers', async () => {
    const site = await openSite(undefined, { hosts: ['hv1'] }, { hosts: 2, serversPerHost: 2 });
    site.world.state.faults.brokenTunnels = ['hv2'];

    await site.pass(HOUR_MS);
    await site.skip(REST_OF_WINDOW_MS);

    expect(site.report()).toMatch(/to hv2\..*Check its network and its firewall.*1 host is waiting/);
    expect(site.report()).not.toMatch(/Shut the server|server stop/);
  });

  it.for(['reboot', 'stop', 'delete'] as const)(
    'frees only the host after a %s of the server',
    async (action) => {
      const site = await openSite({ what: 'guests hang' });
      await site.pass(HOUR_MS);

      site.world.state.faults.kernels = {};
      actAsOwner(site.world, site.arrivals()[0]!.server, action);
      await site.pass(15 * MINUTE_MS);

      expect(await site.openBreakers()).toEqual([KERNEL]);
      expect(site.report()).toContain(`reset-breaker '${KERNEL}'`);
      expect(JSON.stringify(await site.status())).not.toContain('seems to hang');
    },
  );

  it('on the old kernel keeps other servers off its host, and its server where it is', async () => {
    const site = await openSite(undefined, { maxGivenBack: 3, rings: [] }, { hosts: 4, serversPerHost: 2 });
    site.onEvent('moved', ({ server }) =>
      afflictGuest(site.world, site.world.server(server)!, { what: 'guests lose port' }),
    );

    await site.pass(2 * HOUR_MS);

    const [first, ...later] = site.events('moved');
    expect(later.filter(({ from, to }) => [from, to].includes(first!.to))).toEqual([]);
    expect([site.patched().length, site.disabled(), await site.openBreakers()]).toEqual([
      3,
      [],
      [`migrations to ${first!.to}`],
    ]);
  });

  it.for(['hv2', 'hv3'])(
    'that has stopped migrations to %s sends all servers to the other host',
    async (held) => {
      const site = await openSite(undefined, { hosts: ['hv1'] });
      const value = { state: 'open', since: site.world.now, why: 'a port is down' } as const;
      const row = { table: BREAKERS, key: `migrations to ${held}`, value };
      await site.engine.control.setRow(row, { by: 'kim', why: 'test' });

      await site.pass(2 * HOUR_MS);

      const other = held === 'hv2' ? 'hv3' : 'hv2';
      expect(site.events('moved').map(({ to }) => to)).toEqual([other, other]);
    },
  );

  it('stops all migrations if a second move leaves a guest without its signs', async () => {
    const site = await openSite(undefined, {}, { hosts: 4, serversPerHost: 10 });
    const { faults, servers } = site.world.state;
    faults.guests = Object.fromEntries(Object.keys(servers).map((id) => [id, { what: 'guests hang' }]));

    await site.pass(HOUR_MS);

    // A move takes six seconds, and the first guest's heartbeat is found late within half a minute.
    expect(site.events('moved').length).toBeLessThanOrEqual(6);
    expect(await site.openBreakers()).toContain('reboot-hypervisors');
  });
});

describe('a restarted guest', () => {
  const ANNOUNCED = { ...RESTARTS, owners: { noticeHours: 1 } };
  const SIZE = { hosts: 2, serversPerHost: 1 };

  it('that does not boot stops nothing, is not called running, and does not count for a ring', async () => {
    const site = await openSite(
      { what: 'guests do not boot', hosts: ['hv1'] },
      { ...ANNOUNCED, canary: false },
      SIZE,
    );

    await site.skip(DAY_MS + 2 * HOUR_MS);

    expect(site.toOwners().filter((subject) => !subject.includes('will be'))).toEqual([
      'Your server web-hv1-0 seems not to have booted',
      'Your server web-hv2-0 is running again',
    ]);
    expect([site.patched().length, await site.openBreakers()]).toEqual([2, []]);
    expect(site.events('uncordoned')[0]!.at - site.events('guest started')[0]!.at).toBeLessThan(MINUTE_MS);
    const machine = await site.engine.control.row(WATCHED_MACHINES, 'hv1');
    expect([machine?.boot?.lacksLivingGuests, machine?.boot?.guestsSince]).toEqual([true, undefined]);
  });

  it('is only called started if Nova refuses its diagnostics', async () => {
    const site = await openSite(undefined, ANNOUNCED, SIZE);
    for (const id of Object.keys(site.world.state.servers))
      site.world.state.faults.api.push({
        service: 'compute',
        path: `/v2.1/servers/${id}/diagnostics`,
        answer: 403,
      });

    await site.skip(DAY_MS + 2 * HOUR_MS);

    expect(site.toOwners().at(-1)).toContain('started again');
  });

  it('stops the kernel if none has booted on two hosts in a row, until they come to life', async () => {
    const site = await openSite(
      { what: 'guests do not boot', forSeconds: 3600 },
      { ...RESTARTS, canary: false },
      SIZE,
    );

    await site.pass(1.25 * HOUR_MS);
    expect(await site.openBreakers()).toEqual([KERNEL]);

    await site.pass(HOUR_MS);
    expect(await site.openBreakers()).toEqual([]);
  });
});

const HEALTHY_MOVES = Number(process.env['HEALTHY_MOVES'] ?? 40);

it(`needs no command and alarms no owner in ${HEALTHY_MOVES} healthy moves`, {
  timeout: HOUR_MS,
}, async () => {
  const serversPerHost = Math.min(20, Math.ceil(HEALTHY_MOVES / 4));
  const hosts = Math.ceil(HEALTHY_MOVES / serversPerHost);
  const site = await openSite(undefined, {}, { hosts, serversPerHost });
  const { world } = site;
  const { faults, hypervisors, servers } = world.state;
  const clockOffsets = [0, HOUR_MS, 0, -5 * MINUTE_MS];
  for (const [index, host] of Object.values(hypervisors).entries())
    host.setup = { ...host.setup, clockOffsetMs: clockOffsets[index % 4]! };
  for (const server of Object.values(servers)) server.lacksBalloon = server.number % 5 === 0;
  const mishaps: readonly ((id: string) => unknown)[] = [
    (id) => afflictGuest(world, servers[id]!, { what: 'guests lose port', forSeconds: 88 }),
    // A guest that reboots itself has no heartbeat meanwhile.
    (id) => afflictGuest(world, servers[id]!, { what: 'guests hang', forSeconds: 70 }),
    (id) => site.after(8000, () => actAsOwner(world, id, 'delete')),
    (id) => site.after(8000, () => actAsOwner(world, id, 'reboot')),
    (id) => faults.api.push({ service: 'compute', path: `/v2.1/servers/${id}/diagnostics`, answer: 403 }),
    () => faults.api.push({ service: 'network', path: '/v2.0/ports', answer: 503, times: 8 }),
  ];
  const awaitMishap = (count: number): void =>
    site.onEvent(
      'moved',
      ({ server }) => {
        mishaps[count % mishaps.length]!(server);
        awaitMishap(count + 1);
      },
      3,
    );
  awaitMishap(0);

  for (let night = 0; night < hosts && site.patched().length < hosts; night += 1) {
    await site.pass(4 * HOUR_MS);
    await site.skip(20 * HOUR_MS);
  }

  expect(site.events('moved').length).toBeGreaterThanOrEqual(HEALTHY_MOVES);
  expect([site.patched().length, site.disabled(), await site.openBreakers(), site.toOwners()]).toEqual([
    hosts,
    [],
    [],
    [],
  ]);
  expect(site.toOperators().filter((subject) => !subject.includes('night of'))).toEqual([]);
  expect(await readNightReports(site.engine)).toMatch(
    /\d+ of \d+ servers that this run moved or restarted showed signs of life/,
  );
});
