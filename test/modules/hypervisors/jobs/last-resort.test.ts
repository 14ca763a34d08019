/** The last resort in whole campaigns: the notice, and the safeguards at the moment of acting. */
// @module-tag slow

import { expect, it, onTestFinished } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { OWNER_NOTICES } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';
import { type DeathPoint, openTestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { openProcess, work } from '../../../support/run-job.ts';
import {
  ANNOUNCING,
  createCampaign,
  fullWorld,
  JOBS,
  OWNER,
  RESTARTED,
  RESTARTING,
} from '../support/announced-restart.ts';

const THIRD = 'reboot-hypervisors~20261127T224100Z';

async function openSite(world = fullWorld()) {
  const testBed = await openTestBed();
  onTestFinished(() => testBed.close());
  const before = new Map<string | undefined, () => unknown>();
  const changeWorld = ({ key }: DeathPoint): boolean => {
    before.get(key)?.();
    return false;
  };
  const process = await openProcess(testBed, JOBS, world, { place: 'site', deathAt: changeWorld });
  return {
    cloud: world.cloud,
    control: process.engine.control,
    /** By the key of a step: what happens just before it. */
    before,
    rebootAlone: async (options: Record<string, Json>) => {
      const trigger = { kind: 'cli', by: 'kim' } as const;
      await work(
        process,
        await process.engine.create({ job: 'reboot-hypervisor', options, trigger, acting: true }),
      );
      await process.engine.sendMails();
    },
    notices: () => testBed.sent.filter(({ to }) => to.includes(OWNER)),
    campaign: async (id: string, acting = true) => {
      const { run } = await work(process, await createCampaign(process, id, acting));
      await process.engine.sendMails();
      return run;
    },
  };
}

it('announces both servers in one mail, restarts them in the next campaign, and announces the next restart anew', async () => {
  const { campaign, cloud, notices } = await openSite();
  await campaign(ANNOUNCING);
  expect(notices()).toMatchObject([
    { subject: expect.stringContaining('2 of your servers will be restarted') },
  ]);
  expect(cloud.calls).toEqual([]);

  await campaign(RESTARTING);
  expect([cloud.calls, cloud.violations]).toEqual([RESTARTED, []]);

  cloud.hosts.get('hv1')!.kernel = '6.1.0-18';
  await campaign(THIRD);
  expect(cloud.calls).toEqual(RESTARTED);
  expect(notices().slice(1)).toMatchObject([
    { subject: '2 of your servers are running again' },
    { subject: expect.stringContaining('2 of your servers will be restarted') },
  ]);
});

it('names the servers in a dry run, and tells no owner', async () => {
  const { campaign, notices } = await openSite();
  const { report } = await campaign(ANNOUNCING, false);
  expect(report?.lines?.join(' ')).toContain('gpu and large cannot be moved, and will be restarted in place');
  expect(notices()).toEqual([]);
});

it('announces nothing for a hypervisor with a server that has no owner, until one is known', async () => {
  const { campaign, cloud, notices } = await openSite();
  cloud.servers.get('gpu')!.userId = 'bob';
  const { report } = await campaign(ANNOUNCING);
  expect(report?.lines?.join(' ')).toContain('no owner is known');
  expect(notices()).toEqual([]);

  cloud.users.set('bob', 'bob@alpha.example');
  await campaign(RESTARTING);
  expect([cloud.calls, notices().length]).toEqual([[], 1]);
});

it('restarts nothing after the notice has bounced', async () => {
  const { campaign, cloud, control } = await openSite();
  await campaign(ANNOUNCING);
  const value = { state: 'bounced', since: new Date().toISOString(), why: '5.1.1', source: 'bounce' };
  await control.setRow({ table: 'addresses', key: OWNER, value }, { by: 'kim', why: 'test' });
  await campaign(RESTARTING);
  expect(cloud.calls).toEqual([]);
});

it("sends the notice to the project's contact after the relay has refused the owner's address", async () => {
  const { campaign, cloud, control } = await openSite();
  cloud.contacts.set('alpha', { email: 'lead@alpha.example', name: 'alpha', by: 'project' });
  const value = { address: OWNER, reply: '550 5.1.1 No such user', at: new Date().toISOString(), mail: 'm' };
  await control.setRow({ table: 'refusals', key: OWNER, value }, { by: 'kim', why: 'test' });
  await campaign(ANNOUNCING);
  await campaign(RESTARTING);
  expect([cloud.calls, (await control.row(OWNER_NOTICES, 'gpu'))?.email]).toEqual([
    RESTARTED,
    'lead@alpha.example',
  ]);
});

it.each([
  ['large', 'check hv1 before stopping servers'],
  ['gpu', 'stop gpu off hv1, look 2'],
])(
  'stops no server if %s gets another owner just before the step "%s"',
  { tags: 'quick' },
  async (id, step) => {
    const { campaign, cloud, before } = await openSite();
    await campaign(ANNOUNCING);
    before.set(step, () => Object.assign(cloud.servers.get(id)!, { userId: 'bob' }));
    await campaign(RESTARTING);
    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
  },
);

it('tells the owner if a failed reboot leaves the servers down', async () => {
  const { campaign, cloud, notices } = await openSite();
  await campaign(ANNOUNCING);
  cloud.hosts.get('hv1')!.fault = 'comes back with its old kernel';
  await campaign(RESTARTING);
  expect(notices().slice(1)).toMatchObject([{ subject: '2 of your servers are still down' }]);
});

it('restarts the servers of a hypervisor that is above its capacity, although there is room elsewhere', async () => {
  const servers = ['a', 'b'].map((name) => server(name, 'hv1', { size: size(8) }));
  const cloud = new FakeCloud([hypervisor('hv1', { capacity: size(12) }), hypervisor('hv2')], servers);
  cloud.refusesMigrationsAboveCapacity = async () => true;
  cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
  cloud.users.set('alice', OWNER);
  const { campaign, notices } = await openSite({ ...fullWorld(), cloud });
  await campaign(ANNOUNCING);
  expect(notices()).toMatchObject([{ text: expect.stringContaining('overbooked') }]);
  await campaign(RESTARTING);
  expect(cloud.calls.join(', ')).toBe(
    'cordon hv1, stop a, stop b, reboot hv1, start a, start b, uncordon hv1',
  );
});

it('sends the notice that a single reboot has to wait for', async () => {
  const { rebootAlone, cloud, notices } = await openSite();
  for (const one of cloud.servers.values()) one.metadata = { 'nightshift:drain': 'stop' };
  await rebootAlone({ hypervisor: 'hv1', allow: { stop: true }, owners: { noticeHours: 48 } });
  expect([cloud.calls, notices().length]).toEqual([[], 1]);
});

it("stops the servers at once in a single reboot that inherits the site's notice period of 0 hours", async () => {
  const { rebootAlone, cloud } = await openSite();
  for (const one of cloud.servers.values()) one.metadata = { 'nightshift:drain': 'stop' };
  await rebootAlone({ hypervisor: 'hv1', allow: { stop: true }, owners: {}, pollMs: 1 });
  expect(cloud.calls).toEqual(RESTARTED);
});

it("gives the report and the owner the site's date if a run has a shorter notice period", async () => {
  const clients = { optionsOf: () => ({ owners: { ask: true, otherwise: 'restart', noticeHours: 96 } }) };
  const { campaign, cloud, control, notices } = await openSite({ ...fullWorld(), clients });

  const { report } = await campaign(ANNOUNCING);
  await campaign(RESTARTING);

  const { at, restart } = (await control.row(OWNER_NOTICES, 'gpu'))!;
  const [, day] = /restarted on (\w+ \d+ \w+)/.exec(notices()[0]!.subject) ?? [];
  expect(restart!.from - at).toBeGreaterThan(95 * HOUR_MS);
  expect(report?.lines?.join(' ')).toContain(day);
  expect(cloud.calls).toEqual([]);
});
