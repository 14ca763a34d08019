/** Kernels that crash their hosts, and faults that only look like that, in virtual time. */
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { resetBreaker } from '../../../../src/core/actions/breakers.ts';
import { claim } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { listIncidents } from '../../../../src/modules/hypervisors/harm/incidents/incidents.ts';
import { listNextSteps } from '../../../../src/modules/hypervisors/harm/incidents/ways-on.ts';
import { LOST_SERVERS } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { cordon } from '../../../../src/simulation/cloud/cordon.ts';
import { crashGuest, crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { installMasakari } from '../../../../src/simulation/cloud/masakari.ts';
import { powerOn, stopAgent } from '../../../../src/simulation/cloud/power.ts';
import { deleteServer } from '../../../../src/simulation/cloud/servers.ts';
import { NEW_KERNEL, openHarmSite } from '../../../support/campaigns/harm-site.ts';

const KERNEL_BREAKER = `kernel ${NEW_KERNEL}`;

type Site = Awaited<ReturnType<typeof openHarmSite>>;

/** hv1 has been rebooted and has the servers of hv2, which has been rebooted too and is empty. */
async function openAfterFirstNight(prepare: (site: Site) => void = () => {}) {
  const site = await openHarmSite({ hosts: 4, serversPerHost: 1 });
  prepare(site);
  expect((await site.campaign({ limit: 2 })).state).toBe('succeeded');
  const [hv1, hv2] = [site.world.named('hv1'), site.world.named('hv2')];
  expect([hv1.boots, hv2.boots, site.world.listedOn(hv2.host).length]).toEqual([1, 1, 0]);
  await site.pass(2 * HOUR_MS);
  const alarms = async () =>
    (await site.mailsToOperators()).filter(({ subject }) => !subject.includes('(night of'));
  const losses = async () =>
    [...(await site.control.rows(LOST_SERVERS)).values()].map(({ hypervisor, symptom, isBlamed }) => [
      hypervisor,
      symptom.kind,
      isBlamed,
    ]);
  return { ...site, hv1, hv2, guest: site.world.listedOn(hv1.host)[0]!, alarms, losses };
}

describe.for([
  ['boots, and Nova stops its servers', 'reboots', () => {}],
  [
    'boots, and Nova resumes its servers',
    'reboots',
    ({ world }: Site): void => void (world.state.resumesGuests = true),
  ],
  ['is evacuated by Masakari', 'freezes', ({ world }: Site) => installMasakari(world, 'all')],
] as const)('a rebooted hypervisor that crashes and %s', ([, how, prepare]) => {
  it('stops the next night', async () => {
    const site = await openAfterFirstNight(prepare);
    crashHost(site.world, site.hv1, how);
    await site.pass(DAY_MS);

    const { state } = await site.campaign();

    expect([state, site.world.named('hv3').boots, await site.openBreakers()]).toEqual([
      'failed',
      0,
      [KERNEL_BREAKER],
    ]);
    expect(await site.losses()).toEqual(
      Array.from({ length: 2 }, () => ['hv1', expect.stringMatching(/host-crashed|evacuated/), true]),
    );
    const [alarm, morning, ...more] = (await site.mailsToOperators()).slice(1);
    expect([alarm?.subject, more]).toEqual([expect.stringContaining('hv1 crashed'), []]);
    expect(morning?.subject).toContain('Action needed: hv1 crashed');
    expect(morning?.text).toMatch(/went\s+down/);
  });

  it('is reported once by the daemon', async () => {
    const site = await openAfterFirstNight(prepare);
    await site.watchFor(MINUTE_MS);
    crashHost(site.world, site.hv1, how);

    await site.watchFor(15 * MINUTE_MS);
    expect(await site.openBreakers()).toEqual([KERNEL_BREAKER]);

    powerOn(site.world, site.hv1);
    await site.watchFor(HOUR_MS);
    const crashAlarms = (await site.alarms()).filter(({ subject }) => subject.includes('crashed'));
    expect(crashAlarms).toMatchObject([{ text: expect.stringContaining(site.guest.id) }]);
  });
});

it('a rebooted hypervisor that freezes and stays down stops the next night, and is not called crashed', async () => {
  const site = await openAfterFirstNight();
  crashHost(site.world, site.hv1, 'freezes');
  await site.pass(DAY_MS);

  await site.campaign();

  expect([site.world.named('hv3').boots, await site.openBreakers(), await site.losses()]).toEqual([
    0,
    [KERNEL_BREAKER],
    [],
  ]);
  expect((await site.alarms()).map(({ subject }) => subject)).toEqual([
    expect.stringContaining('hv1 does not answer'),
  ]);
});

it('says what has crashed, what it has stopped, and how to continue', async () => {
  const site = await openAfterFirstNight();
  crashHost(site.world, site.hv1, 'freezes');

  await site.watchFor(10 * MINUTE_MS);
  powerOn(site.world, site.hv1);

  await site.watchFor(15 * MINUTE_MS);

  const [, alarm] = await site.alarms();
  expect(alarm?.subject).toBe('[nightshift] Kernel 6.1.0-28 is stopped: hv1 crashed');
  expect(alarm?.text.replaceAll(/\s+/g, ' ')).toMatch(
    /It went down on .*, 2 h \d+ min after its reboot into kernel .*went down with its hypervisor hv1.*also running on hv2\..*reset-breaker 'kernel .*openstack server start web-\S+ web-/,
  );
});

it('lists the servers of a crashed host while they are down, once the host is back', async () => {
  const site = await openAfterFirstNight();
  const listDown = async () =>
    listIncidents({ breakers: new Map(), lost: [...(await site.control.rows(LOST_SERVERS)).values()] })
      .flatMap(listNextSteps)
      .map(({ command }) => command);
  const guests = site.world.listedOn(site.hv1.host);
  crashHost(site.world, site.hv1, 'reboots');
  await site.watchFor(HOUR_MS);
  expect((await listDown()).join().split(' ').slice(3).toSorted()).toEqual(
    guests.map(({ id }) => id).toSorted(),
  );

  for (const guest of guests) deleteServer(site.world, guest);
  await site.watchFor(HOUR_MS);

  expect([await listDown(), (await site.alarms()).length]).toEqual([[], 1]);
});

it('continues after a power cut once the breaker is reset, and stops again at the next crash', async () => {
  const site = await openAfterFirstNight();
  for (const host of [site.hv1, site.hv2]) crashHost(site.world, host, 'freezes');
  await site.watchFor(10 * MINUTE_MS);
  for (const host of [site.hv1, site.hv2]) powerOn(site.world, host);
  await site.pass(HOUR_MS);

  await resetBreaker(
    site.control,
    { name: KERNEL_BREAKER, by: 'kim', why: 'power cut' },
    new Date(site.world.now),
  );

  expect((await site.campaign({ limit: 1, rings: [] })).state).toBe('succeeded');
  expect([site.world.named('hv3').boots, site.disabled(), await site.openBreakers()]).toEqual([1, [], []]);
  crashHost(site.world, site.hv1, 'freezes');
  await site.watchFor(10 * MINUTE_MS);
  expect(await site.openBreakers()).toEqual([KERNEL_BREAKER]);
});

describe('a hypervisor that keeps crashing', () => {
  async function openWithThreeCrashes(prepare: (site: Night) => unknown = () => {}) {
    const site = await openAfterFirstNight(({ world }) => void (world.state.resumesGuests = true));
    async function crashHourly(times: number): Promise<void> {
      for (let i = 0; i < times; i++) {
        crashHost(site.world, site.hv1, 'reboots');
        await site.watchFor(HOUR_MS);
      }
    }
    prepare(site);
    await site.pass(10 * MINUTE_MS);
    await crashHourly(3);
    return { ...site, crashHourly };
  }

  it('is reported three times, and then once a day', async () => {
    const site = await openWithThreeCrashes();
    const isCalledRecurring = async () =>
      (await site.alarms()).map(({ text }) => text.includes('keeps crashing'));
    expect(await isCalledRecurring()).toEqual([false, false, true]);

    await site.crashHourly(22);
    expect(await site.alarms()).toHaveLength(3);

    await site.crashHourly(4);
    expect(await isCalledRecurring()).toEqual([false, false, true, true]);
  });

  it('is reported at once if it opens the breaker again', async () => {
    const site = await openWithThreeCrashes();
    await resetBreaker(
      site.control,
      { name: KERNEL_BREAKER, by: 'kim', why: 'new RAM' },
      new Date(site.world.now),
    );
    await site.pass(MINUTE_MS);

    await site.crashHourly(2);

    expect([(await site.alarms()).length, await site.openBreakers()]).toEqual([4, [KERNEL_BREAKER]]);
  });

  it('is reported at once if it harms a further server', async () => {
    const site = await openWithThreeCrashes(({ actAsOwner, guest }) => actAsOwner(guest.id, 'stop'));
    site.actAsOwner(site.guest.id, 'start');
    await site.pass(10 * MINUTE_MS);

    await site.crashHourly(2);

    expect((await site.alarms()).slice(3)).toMatchObject([{ text: expect.stringContaining(site.guest.id) }]);
  });
});

type Night = Awaited<ReturnType<typeof openAfterFirstNight>>;

it.for<[string, (site: Night) => unknown, number]>([
  ['only the compute service of a rebooted host has died', ({ world, hv1 }) => stopAgent(world, hv1), 0],
  [
    'a claimed host is rebooted, and its claim ends',
    async ({ world, control, hv1 }) => {
      const until = new Date(world.now + 20 * MINUTE_MS);
      await claim(control, { hypervisor: 'hv1', by: 'kim', reason: 'firmware', until }, new Date(world.now));
      crashHost(world, hv1, 'reboots');
    },
    2,
  ],
  [
    'an empty host is disabled in Nova and switched off',
    ({ world, hv2 }) => {
      cordon(world, hv2, 'disk swap');
      crashHost(world, hv2, 'freezes');
    },
    0,
  ],
])('raises no alarm if %s', async ([, happen, lostCount]) => {
  const site = await openAfterFirstNight();
  await happen(site);

  await site.watchFor(40 * MINUTE_MS);

  expect([await site.alarms(), await site.openBreakers()]).toEqual([[], []]);
  expect((await site.losses()).map(([, ...verdict]) => verdict)).toEqual(
    Array.from({ length: lostCount }, () => ['host-crashed', false]),
  );
});

it('reports a host that dies more than a week after its reboot, and accuses nothing', async () => {
  const site = await openAfterFirstNight();
  await site.pass(7 * DAY_MS);
  crashHost(site.world, site.hv1, 'freezes');

  await site.watchFor(40 * MINUTE_MS);

  expect(await site.alarms()).toMatchObject([{ subject: '[nightshift] hv1 does not answer' }]);
  expect([await site.openBreakers(), await site.losses()]).toEqual([[], []]);
});

it.for(['freezes', 'reboots'] as const)(
  'stops nothing if a host that was not rebooted %s under a server that has just moved',
  async (how) => {
    const site = await openHarmSite({ hosts: 4, serversPerHost: 1 });
    await site.campaign({ limit: 1 });
    const { server, to } = site.events('moved')[0]!;
    crashHost(site.world, site.world.named(to), how);
    await site.watchFor(15 * MINUTE_MS);
    powerOn(site.world, site.world.named(to));

    await site.watchFor(15 * MINUTE_MS);

    const [, ...afterNightReport] = (await site.mailsToOperators()).map(({ subject }) => subject);
    const whileDown = how === 'freezes' ? [`[nightshift] ${to} does not answer`] : [];
    // A boot between two looks shows only in the server that is watched.
    const down = how === 'freezes' ? '2 servers' : '1 server';
    expect(afterNightReport).toEqual([...whileDown, `[nightshift] ${down} went down on ${to}`]);
    expect(await site.openBreakers()).toEqual([]);
    const lost = await site.control.rows(LOST_SERVERS);
    expect([...lost.values()]).toMatchObject(
      Array.from({ length: Number.parseInt(down, 10) }, () => ({
        symptom: { kind: 'host-crashed' },
        isBlamed: false,
      })),
    );
    expect([...lost.values()].map(({ id }) => id)).toContain(server);
  },
);

it('does not take its own second reboot within a week for a crash', async () => {
  const site = await openAfterFirstNight();
  site.hv1.kernels = [...site.hv1.kernels, '6.1.0-99-amd64'];

  expect((await site.campaign({ hosts: ['hv1'] })).state).toBe('succeeded');
  await site.watchFor(20 * MINUTE_MS);

  expect([site.hv1.boots, await site.alarms(), await site.openBreakers()]).toEqual([2, [], []]);
});

it.for([
  ['host freezes', false, 'succeeded', 'hv1 does not answer'],
  ['host reboots', true, 'failed', 'hv1 crashed'],
] as const)(
  'reboots no further host if a %s during the next drain',
  async ([what, resumesGuests, end, alarm]) => {
    const site = await openHarmSite({
      hosts: 4,
      serversPerHost: 3,
      faults: [{ what: 'slow', seconds: 120 }],
    });
    site.world.state.resumesGuests = resumesGuests;
    site.world.state.faults.kernels = { [NEW_KERNEL]: { what, seconds: 200 } };

    const { state } = await site.campaign({ gate: { services: false } });

    expect([state, site.events('reboot asked').length, await site.openBreakers()]).toEqual([
      end,
      1,
      [KERNEL_BREAKER],
    ]);
    expect((await site.mailsToOperators())[0]?.subject).toContain(alarm);
  },
);

describe('a guest that dies on the new kernel', () => {
  it('stops the campaign at the first server although Masakari repairs it within seconds', async () => {
    const site = await openHarmSite({ faults: [{ what: 'guest dies', seconds: 20 }] });
    installMasakari(site.world, 'all');

    const { state, report } = await site.campaign();

    expect([state, site.events('booted').length, site.events('guest repaired').length]).toEqual([
      'failed',
      1,
      1,
    ]);
    expect(await site.openBreakers()).toEqual([KERNEL_BREAKER, 'reboot-hypervisors']);
    expect(report?.lines?.join(' ')).toContain('It has been started again');
  });

  it.for([
    ['started again', 'start', 'started'],
    ['deleted', 'delete', 'deleted'],
  ] as const)('counts after its owner has %s it', async ([, action, afterwards]) => {
    const site = await openAfterFirstNight();
    crashGuest(site.world, site.guest);
    await site.pass(MINUTE_MS);
    site.actAsOwner(site.guest.id, action);
    await site.pass(HOUR_MS);

    await site.campaign({ limit: 1 });

    expect(await site.control.row(LOST_SERVERS, site.guest.id)).toMatchObject({
      symptom: { kind: 'stopped', afterwards },
    });
  });
});

it.for(['answers', 'refuses'])(
  'does not count a stop and start by the owner if Masakari %s',
  async (masakari) => {
    const site = await openAfterFirstNight(({ world }) => installMasakari(world, 'all'));
    if (masakari === 'refuses')
      site.world.state.faults.api.push({
        service: 'instance-ha',
        path: '/v1/notifications',
        answer: 403,
        times: 1,
      });
    for (const action of ['stop', 'start'] as const) {
      expect(site.actAsOwner(site.guest.id, action)).toBe(true);
      await site.pass(MINUTE_MS);
    }

    const { state } = await site.campaign({ limit: 1 });

    expect([state, await site.losses()]).toEqual(['succeeded', []]);
  },
);

it('does not count a deleted server as unharmed', async () => {
  const site = await openHarmSite({ hosts: 2, serversPerHost: 2 });
  const doomed = site.world.server('web-hv1-0')!;
  site.world.watch(() => {
    if (site.events('reboot asked').length > 0 && doomed.task === null) deleteServer(site.world, doomed);
  });

  const { report } = await site.campaign({ limit: 1 });

  expect(report?.lines?.join(' ')).toMatch(/1 of 1 server that.* 1 server was deleted after the work/);
});
