/** What an owner reads in her mails and behind their links, when the work does not go as it was announced. */

import { randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { readConfig } from '../../../../src/core/config/read-config.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { PAUSED_SCHEDULES } from '../../../../src/core/engine/schedule-pauses.ts';
import type { BackgroundContext } from '../../../../src/core/installation/background-work.ts';
import { EXAMPLE_SITE } from '../../../../src/core/mail/mail-examples.ts';
import { openTemplates, readTemplates } from '../../../../src/core/mail/mail-templates.ts';
import { listHypervisors } from '../../../../src/modules/hypervisors/actions/hypervisors.ts';
import readOwnerList from '../../../../src/modules/hypervisors/clients/owner-list.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { OWNER_NOTICES } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { keepWatch } from '../../../../src/modules/hypervisors/watch/watch-loop.ts';
import { ownerWatch } from '../../../../src/modules/hypervisors/watch/watch-owner-lists.ts';
import { OWNER_REPLIES } from '../../../../src/modules/openstack/owners/tables.ts';
import { erasePerson } from '../../../../src/modules/patching/actions/person.ts';
import { crashGuest, crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import { OPERATOR, openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

const KIM = { by: 'kim', why: 'test' };
const LAST_RESORT = { by: '2027-01-25', owners: { ask: true, otherwise: 'restart' } };
const GPU_NODE = smallFleet({ hypervisors: 0, gpus: [1] });
const TWO_HOSTS = smallFleet({ hypervisors: 2, each: 1 });

async function openSite(
  fleet: typeof GPU_NODE,
  options: Record<string, Json>,
  clients: Partial<Clients> = {},
) {
  const issueLinks = async () => ({ id: randomUUID(), verify: '', reply: 'https://site.example/reply' });
  const site = await openPatchSite(
    fleet,
    { pollMs: 60_000, ...options },
    { clients: { issueLinks, ...clients } },
  );
  onTestFinished(site.close);
  const ownerMails = async () => (await site.mails()).filter(({ to }) => !to.includes(OPERATOR));
  return {
    ...site,
    ownerMails,
    subjects: async () => (await ownerMails()).map(({ subject }) => subject),
    /** The headings on the page of the first owner who got a mail. */
    async page(address?: string): Promise<string[]> {
      const reader = address ?? (await ownerMails())[0]!.to[0]!;
      const { sections } = await readOwnerList(site.engine, reader, { now: site.world.now, zone: 'UTC' });
      return sections.map(({ heading }) => heading);
    },
    claim(name: string, until: string) {
      const value = { by: 'kim', reason: 'disk swap', since: site.world.now, until: Date.parse(until) };
      return site.engine.control.setRow({ table: CLAIMS, key: name, value }, KIM);
    },
    pauseCampaign() {
      const pause = { job: 'reboot-hypervisors', ...KIM, since: new Date(site.world.now).toISOString() };
      return site.engine.control.setRow({ table: PAUSED_SCHEDULES, key: pause.job, value: pause }, KIM);
    },
    /** Lets the days pass with the daemon's watch. */
    async watchFor(days: number): Promise<void> {
      const config = { dryRun: false, jobs: { 'reboot-hypervisors': { armed: true } } };
      const daemon = { config, clientsOf: () => ({ optionsOf: () => options }), engine: () => site.engine };
      const watch = keepWatch(daemon as unknown as BackgroundContext, ownerWatch);
      for (let day = 0; day < days; day += 1) {
        await watch.work();
        await site.passDays(1);
      }
    },
    async nextSteps(): Promise<string> {
      const hypervisors = await listHypervisors(site.engine, new Date(site.world.now));
      return JSON.stringify(
        hypervisors.flatMap(({ obstacles }) => obstacles.map(({ nextStep }) => nextStep)),
      );
    },
  };
}

it('shows the plan and then its outcome, to the owner alone', async () => {
  const site = await openSite(GPU_NODE, LAST_RESORT);
  await site.passDays(1);
  expect(await site.page()).toEqual([expect.stringMatching(/^Restart on Wed 13 Jan 2027 22:30/)]);
  expect(await site.page('stranger@example.org')).toEqual([]);
  expect(await site.nextSteps()).toContain('The owner has been notified');

  await site.passDays(4);
  expect(await site.page()).toEqual(['Running again']);
  const config = await readConfig({ env: {}, cwd: import.meta.dirname, jobs: {} });
  const context = {
    config,
    raw: { config: undefined },
    now: new Date(site.world.now),
  };
  expect((await explainSubject(site.engine, 'gpu1-s1', context))?.present?.join(' ')).toContain(
    'Running again. It was down',
  );
  expect((await site.ownerMails()).slice(1)).toMatchObject([
    {
      subject: 'Your server gpu1-s1 is running again',
      text: expect.stringMatching(/down for \d+ minutes, from Wed 13 Jan/),
    },
  ]);
});

it.each([
  ['2027-01-14T22:00:00.000Z', /^Restart on Thu 14 Jan 2027 22:30/],
  ['2027-01-20T22:00:00.000Z', /^Restart on Wed 20 Jan 2027 22:30/],
])('shows the time %s that the owner has chosen, and lets her change it', async (time, heading) => {
  const site = await openSite(GPU_NODE, LAST_RESORT);
  await site.passDays(1);
  const [from = ''] = (await site.ownerMails())[0]!.to;
  const at = site.world.now;
  const server = { id: 'gpu1-s1', name: 'gpu1-s1', deadline: '2027-01-24T22:30:00.000Z' };
  const value = {
    id: 'r',
    at,
    from,
    askedAt: at,
    topic: 'reboot',
    server,
    answer: 'may-stop',
    time: Date.parse(time),
    comment: '',
  } as const;
  await site.engine.control.setRow({ table: OWNER_REPLIES, key: 'r', value }, KIM);

  const list = await readOwnerList(site.engine, from, {
    now: site.world.now,
    zone: 'UTC',
    config: site.settings,
  });

  expect(list.sections).toMatchObject([{ heading: expect.stringMatching(heading) }]);
  expect([...list.openRestarts.keys()]).toEqual(['gpu1-s1']);
});

it("shows the owner's new night to her neighbour at once, mails it, and keeps it after she has gone", async () => {
  const fleet = smallFleet({ hypervisors: 0, gpus: [2] });
  const servers = fleet.servers.map((server) => ({ ...server, project: server.id }));
  const site = await openSite({ ...fleet, servers }, LAST_RESORT);
  await site.passDays(1);
  const [from, neighbour] = [
    (await site.engine.control.row(OWNER_NOTICES, 'gpu1-s1'))!.email!,
    (await site.engine.control.row(OWNER_NOTICES, 'gpu1-s2'))!.email!,
  ];
  const [at, time] = [site.world.now, Date.parse('2027-01-14T22:30Z')];
  const server = { id: 'gpu1-s1', name: 'gpu1-s1', projectId: 'p', deadline: '2027-01-24T22:30:00.000Z' };
  const reply = { id: 'r', at, from, askedAt: at, server, time, comment: '' };
  const value = { ...reply, topic: 'reboot', answer: 'may-stop' } as const;
  await site.engine.control.setRow({ table: OWNER_REPLIES, key: 'r', value }, KIM);

  const request = { now: at, zone: 'UTC', config: site.settings };
  for (const owner of [from, neighbour])
    expect((await readOwnerList(site.engine, owner, request)).sections).toMatchObject([
      { heading: expect.stringMatching(/(on|until) Thu 14 Jan 2027 22:30/) },
    ]);

  await site.watchFor(1);
  expect(await site.engine.runs.list({ job: 'check-moved-servers' })).toHaveLength(1);
  purgeServer(site.world, 'gpu1-s1');
  await site.watchFor(3);

  expect(site.rebootNights()).toEqual({ gpu1: 4 });
  expect((await site.ownerMails()).slice(2)).toMatchObject([
    { to: [neighbour], subject: 'The restart of your server gpu1-s2 is postponed' },
    { to: [neighbour], subject: 'Your server gpu1-s2 is running again' },
  ]);
});

it('names the next night if the announced one is missed, and needs no new notice for it', async () => {
  const site = await openSite(GPU_NODE, LAST_RESORT);
  await site.passDays(2);
  await site.claim('gpu1', '2027-01-14T12:00:00.000Z');
  await site.passDays(1);
  expect(await site.page()).toEqual([expect.stringMatching(/^Restart postponed until Thu 14 Jan/)]);

  await site.passDays(1);
  expect((await site.subjects()).slice(1)).toEqual([
    'The restart of your server gpu1-s1 is postponed',
    'Your server gpu1-s1 is running again',
  ]);
});

it.each<[string, typeof GPU_NODE, Record<string, Json>, string]>([
  ['the last resort', GPU_NODE, LAST_RESORT, 'gpu1'],
  ['a drain policy', smallFleet({ hypervisors: 1, each: 1 }), { allow: { stop: true } }, 'hv1'],
])(
  'withdraws a notice of %s for a long claim, and restarts nothing without a new one',
  async (_, fleet, options, name) => {
    const site = await openSite(fleet, options);
    site.world.server(`${name}-s1`)!.metadata['nightshift:drain'] = name === 'hv1' ? 'stop' : 'live';
    await site.passDays(2);
    await site.claim(name, '2027-02-14T12:00:00.000Z');
    await site.passDays(2);
    expect(await site.page()).toEqual(['Restart postponed']);

    await site.engine.control.setRow({ table: CLAIMS, key: name }, KIM);
    await site.passDays(2);
    expect(site.rebootNights()).toEqual({});
    await site.passDays(2);
    expect(await site.subjects()).toEqual(
      ['will be restarted', 'is postponed', 'will be restarted', 'is running again'].map((words) =>
        expect.stringContaining(words),
      ),
    );
  },
);

it('calls the restart off when the kernel is withdrawn', async () => {
  const site = await openSite(GPU_NODE, LAST_RESORT);
  await site.passDays(1);
  const host = site.world.named('gpu1');
  host.kernels = [host.boot.kernel];
  site.world.changed();
  await site.passDays(4);

  expect((await site.subjects()).slice(1)).toEqual(['The restart of your server gpu1-s1 is called off']);
});

it('tells an owner three times that her machine has crashed, and then once a day', async () => {
  const site = await openSite(TWO_HOSTS, {});
  site.world.state.resumesGuests = true;
  await site.passDays(1);

  for (let crashes = 0; crashes < 8; crashes++) {
    crashHost(site.world, site.world.named('hv1'), 'reboots');
    await site.passDays(5 / 24);
    await site.checkForHarm();
  }

  const mails = (await site.ownerMails()).filter(({ text }) => text.includes('hv1-s1'));
  expect(mails.map(({ text }) => text.includes('keeps failing'))).toEqual([false, false, true, true]);
});

it.each([
  [{}, ['Your server hv1-s1 failed after our maintenance']],
  [{ owners: false }, []],
])(
  'with the options %j, tells the owner of a server that dies after its move: %j',
  async (options, expected) => {
    const site = await openSite(TWO_HOSTS, { ...options, hosts: ['hv1'], watchSeconds: 1800 });
    await site.passDays((10.5 * 60 + 20) / (24 * 60));
    crashGuest(site.world, site.world.server('hv1-s1'));
    await site.passDays(3);

    expect((await site.mails()).some(({ text }) => text.includes('went down'))).toBe(true);
    expect(await site.subjects()).toEqual(expected);
  },
);

it('asks the owner of a locked server, reminds her after a week, and tells operators of the setting', async () => {
  const site = await openSite(TWO_HOSTS, { ...LAST_RESORT, hosts: ['hv1'] });
  site.world.server('hv1-s1')!.locked = true;
  await site.passDays(7);
  expect(await site.nextSteps()).toMatch(
    /The owner, \S+@\S+, was asked on .* to unlock hv1-s1.*allow\.locked/,
  );
  await site.passDays(1);

  expect(await site.subjects()).toEqual([
    'Your server hv1-s1 needs your attention by Mon 18 Jan 2027',
    'Your server hv1-s1 needs your attention',
  ]);
  expect((await site.ownerMails())[0]?.text).toContain('openstack server unlock hv1-s1');
  expect(await site.nextSteps()).toMatch(
    /An operator must contact the owner, or unlock hv1-s1.*allow\.locked/,
  );

  Object.assign(site.world.server('hv1-s1')!, { locked: false, updatedAt: site.world.now });
  await site.passDays(1);
  expect([await site.page(), Object.keys(site.rebootNights())]).toEqual([[], ['hv1']]);
});

it("tells operators to act in the night after the owner's date, if the deadline is near", async () => {
  const site = await openSite(TWO_HOSTS, { ...LAST_RESORT, hosts: ['hv1'], by: '2027-01-17' });
  site.world.server('hv1-s1')!.locked = true;
  await site.passDays(4);

  expect(await site.subjects()).toEqual([
    'Your server hv1-s1 needs your attention by Tue 12 Jan 2027',
    'Your server hv1-s1 needs your attention',
  ]);
  expect(await site.nextSteps()).toContain('An operator must contact the owner');
});

it('tells operators in the same night that it has written to the owner of a locked server', async () => {
  const site = await openSite(GPU_NODE, LAST_RESORT);
  site.world.server('gpu1-s1')!.locked = true;
  await site.passDays(1);

  const reports = (await site.mails()).filter(({ to }) => to.includes(OPERATOR)).map(({ text }) => text);
  expect(reports.join(' ').replaceAll(/\s+/g, ' ')).toMatch(/(is asking|was asked).* to unlock gpu1-s1/);
});

it('names the owner of a locked server to the operators of a site that sends no mail to owners', async () => {
  const site = await openSite(TWO_HOSTS, { hosts: ['hv1'], owners: false });
  site.world.server('hv1-s1')!.locked = true;
  await site.passDays(2);

  expect(await site.subjects()).toEqual([]);
  expect(await site.nextSteps()).toMatch(/Ask the owner, \S+@\S+, to unlock hv1-s1.*allow\.locked/);
});

it('tells operators once how much capacity would end restarts for lack of room', async () => {
  const site = await openSite(smallFleet({ hypervisors: 2, each: 5 }), LAST_RESORT);
  await site.passDays(4);
  for (const host of Object.values(site.world.state.hypervisors))
    host.kernels = [...host.kernels, '6.1.0-41-amd64'];
  site.world.changed();
  await site.passDays(1);

  const reports = (await site.mails()).filter(({ subject }) => /restarts? announced/.test(subject));
  expect(reports.map(({ text }) => /at\s+least\s+(\d+)\s+GiB/.exec(text)?.[1])).toEqual(['63', undefined]);
});

describe('an owner whose servers keep two hypervisors waiting', () => {
  async function openWaits(fleet: typeof GPU_NODE, options: Record<string, Json>) {
    const site = await openSite(fleet, { maxWaiting: 2, ...options });
    for (const server of Object.values(site.world.state.servers))
      server.metadata['nightshift:owner'] = 'ada@example.org';
    return site;
  }
  const TWO_GPU_NODES = smallFleet({ hypervisors: 0, gpus: [1, 1] });

  it('hears in one mail that both are postponed', async () => {
    const site = await openWaits(TWO_GPU_NODES, { owners: { ask: true, deadlineDays: 2, reminderDays: 0 } });
    await site.passDays(2);
    await site.pauseCampaign();
    await site.watchFor(2);

    expect(await site.subjects()).toEqual([
      expect.stringMatching(/^May we restart 2 of your servers/),
      'The restart of 2 of your servers is postponed',
    ]);
  });

  it('hears in one mail that both are running again', async () => {
    const site = await openWaits(TWO_GPU_NODES, { owners: { ask: true } });
    await site.passDays(1);
    for (const server of Object.values(site.world.state.servers)) {
      server.metadata['nightshift:drain'] = 'stop';
      server.updatedAt = site.world.now;
    }
    await site.passDays(3);

    expect((await site.subjects()).slice(1)).toEqual(['2 of your servers are running again']);
  });

  it("is asked in the mail about the next night's plan, if she has had one about tonight's", async () => {
    const site = await openWaits(smallFleet({ hypervisors: 2, each: 1, gpus: [1, 1] }), {
      rings: [],
      owners: { ask: true },
    });
    Object.assign(site.world.server('hv1-s1')!, { locked: true });
    await site.passDays(1);
    expect(await site.subjects()).toEqual(['Your server hv1-s1 needs your attention']);

    Object.assign(site.world.server('hv2-s1')!, { locked: true, updatedAt: site.world.now });
    await site.passDays(1);
    expect((await site.ownerMails()).slice(1)).toMatchObject([
      { subject: expect.stringMatching(/^May we restart 2/), text: expect.stringContaining('unlock hv2-s1') },
    ]);
  });
});

it("uses a site's own template for a notice, and the site's contact for replies", async () => {
  const own = {
    'restart-notice.txt': 'Subject: Neustart\n\n{{ servers.first.name }} {{ servers.first.from | day }}',
  };
  const templates = openTemplates({ ...(await readTemplates()), own }, 'UTC', EXAMPLE_SITE);
  const site = await openSite(GPU_NODE, LAST_RESORT, {
    letter: async (...mail) => templates.write(...mail),
    hasOwnTemplate: async (name) => templates.isOwn(name),
  });
  await site.passDays(3);

  expect(await site.ownerMails()).toMatchObject([
    {
      subject: 'Neustart',
      text: 'gpu1-s1 Wed 13 Jan 2027\n',
      html: expect.stringContaining('Restart on Wed 13 Jan'),
    },
    { subject: 'Your server gpu1-s1 is running again', headers: { 'Reply-To': 'support@example.org' } },
  ]);
});

it('leaves nothing about an owner after her data was erased', async () => {
  const site = await openSite(GPU_NODE, LAST_RESORT);
  await site.passDays(3);
  const [address = ''] = (await site.ownerMails())[0]!.to;

  expect(Object.keys((await erasePerson(site.engine.control, address, KIM)).tables)).toContain('owner-news');
  expect([await site.page(), (await erasePerson(site.engine.control, address, KIM)).tables]).toEqual([
    [],
    {},
  ]);
});

it('tells the owner from the daemon that a restart is postponed while no campaign runs', async () => {
  const site = await openSite(GPU_NODE, LAST_RESORT);
  await site.passDays(1);
  await site.pauseCampaign();
  await site.watchFor(6);

  expect((await site.subjects()).slice(1)).toEqual(['The restart of your server gpu1-s1 is postponed']);
  expect(await site.engine.runs.list({ job: 'check-moved-servers' })).toHaveLength(1);
});
