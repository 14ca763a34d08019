/** An OSISM upgrade runs the site's commands in order on a fake manager, and tells customers how it ended. */
import { randomUUID } from 'node:crypto';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { readLabels } from '../../../support/step-labels.ts';
import { OsismManager } from '../support/osism-manager.ts';
import { ALL, begin, engineOn, hasEnded, workUntil } from './support/osism-upgrade.ts';

const KIM = { by: 'kim', why: 'looked at it' };

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

let manager: OsismManager;
beforeEach(async () => {
  manager = await OsismManager.start();
});
afterEach(() => manager.close());

async function play(
  options: object,
  { acting = true, ...clients }: Partial<Clients> & { acting?: boolean } = {},
): Promise<RunRecord> {
  const engine = await engineOn(testBed, manager, clients);
  return workUntil(engine, await begin(engine, options, { acting }), hasEnded);
}

async function mailsTo(address: string) {
  await (await engineOn(testBed, manager)).engine.sendMails();
  return testBed.sent.filter(({ to }) => to.includes(address));
}

it('an OSISM upgrade runs the configured commands in order, and reports the installed versions', async () => {
  expect(await play({})).toMatchObject({
    state: 'succeeded',
    report: {
      headline: 'keystone and nova have been updated.',
      lines: expect.arrayContaining([expect.stringContaining('Installed: kolla-ansible 9.5.0 (2024.2)')]),
    },
  });
  expect(manager.told).toEqual(ALL);
});

it('an OSISM upgrade continues after SSH connections drop, and starts no play twice', async () => {
  manager.hold('nova');
  const ended = play({});
  await eventually('the play', async () => manager.told.length === 3);

  manager.sshd.signalSessions('SIGKILL');
  manager.letGo('nova');

  expect(await ended).toMatchObject({ state: 'succeeded' });
  expect(manager.told).toEqual(ALL);
});

it('an OSISM upgrade starts at the role that the option `from` names', async () => {
  expect(await play({ from: 'nova' })).toMatchObject({ state: 'succeeded' });
  expect(manager.told).toEqual(ALL.slice(2));
});

it('a security fix pulls all images before it replaces the containers of the selected services', async () => {
  await play({ services: ['nova', 'cinder'], limit: 'compute' });

  expect(manager.told).toEqual([
    'apply -a pull nova -l compute',
    'apply -a pull cinder -l compute',
    'apply -a refresh-containers nova -l compute',
    'apply -a refresh-containers cinder -l compute',
  ]);
});

it('an OSISM upgrade mails each server owner once before and once after the work', async () => {
  const cloud = new FakeCloud(
    [hypervisor('hv1')],
    [server('a', 'hv1'), server('b', 'hv1'), server('c', 'hv1', { userId: 'gone' })],
  );
  cloud.users.set('alice', 'alice@example.org');

  const { notes } = await play(
    { services: ['nova'], customers: { owners: true }, noticeHours: 0 },
    { cloud },
  );

  const subjects = (await mailsTo('alice@example.org')).map(({ subject }) => subject).toSorted();
  expect(subjects).toEqual([
    expect.stringContaining('Cloud maintenance from'),
    'Cloud maintenance is complete',
  ]);
  expect(notes[0]?.why).toMatch(/^queued 1 mail.*no owner is known for 1 server$/);
});

it.each([
  ['reaches no host', { services: ['nova'] }, 'failed'],
  ['changes nothing', { services: ['nova'] }, 'failed'],
  ['only restarts', {}, 'failed'],
  ['fails', {}, 'failed'],
  ['changes nothing', {}, 'succeeded'],
  ['reaches no host', {}, 'succeeded'],
] as const)(
  'if the play of nova %s in a run with %j, the run has %s, and customers are told so',
  async (how, options, state) => {
    manager.set('nova', how);
    const address = `${randomUUID()}@example.org`;

    expect(await play({ ...options, customers: { to: [address] }, noticeHours: 0 })).toMatchObject({ state });

    expect((await mailsTo(address)).map(({ subject }) => subject).toSorted()).toEqual([
      expect.stringContaining('Cloud maintenance from'),
      expect.stringContaining(state === 'failed' ? 'has stopped' : 'is complete'),
    ]);
  },
);

it.each([
  ['cancel', 'is cancelled'],
  ['kill', 'has stopped'],
] as const)(
  'after a %s during the notice period, one closing mail says that the work %s',
  async (action, words) => {
    const address = `${action}@example.org`;
    const daemon = await engineOn(testBed, manager);
    const id = await begin(daemon, { services: ['nova'], customers: { to: [address] } });
    await workUntil(daemon, id, ({ state }) => state === 'waiting');

    await daemon.engine.control[action](id, KIM);
    await workUntil(daemon, id, hasEnded);
    await daemon.engine.sendMails();

    const subjects = testBed.sent.filter(({ to }) => to.includes(address)).map(({ subject }) => subject);
    expect(subjects.toSorted()).toEqual([
      expect.stringContaining('maintenance from'),
      expect.stringContaining(words),
    ]);
  },
);

it('the steps of an OSISM upgrade declare their labels', async () => {
  const engine = await engineOn(testBed, manager);
  const { id } = await workUntil(engine, await begin(engine, {}), hasEnded);

  expect(await readLabels(engine.engine, id)).toMatchObject({
    '3 upgrade nova': 'Run command 3: upgrade nova',
    'lock 1 before 3 upgrade nova': 'Check whether OSISM is locked',
  });
});

it('an OSISM upgrade with `limit` completes its commands, and then fails with the host that is left', async () => {
  manager.loseNode();

  const { error } = await play({ limit: 'all:!hv2' });

  expect(manager.told).toEqual([ALL[0], ...ALL.slice(1).map((command) => `${command} -l 'all:!hv2'`)]);
  expect(error).toContain('unreachable or outdated: hv2.');
});

it('with thenReboot, the campaign covers only the hypervisors with new containers, and both mails announce migrations', async () => {
  const cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    [],
  );
  const options = {
    services: ['nova'],
    limit: 'compute',
    thenReboot: true,
    customers: { to: ['reboots@example.org'] },
    noticeHours: 0,
  };

  const unarmed = await play(options, { cloud, acting: false, scheduleOf: () => ({ armed: false }) });
  const preview = await play(options, { cloud, acting: false });
  const run = await play(options, { cloud });

  const { runs } = (await engineOn(testBed, manager)).engine;
  expect(unarmed).toMatchObject({ state: 'failed', failedStep: 'plan' });
  expect(preview.report?.lines).toContainEqual(expect.stringContaining('hv1 and hv2'));
  expect((await runs.get(`${run.id}~reboots`))?.options).toMatchObject({ hosts: ['hv1'] });
  const mails = await mailsTo('reboots@example.org');
  expect(mails.map(({ text }) => text.includes('live-migrated'))).toEqual([true, true]);
  expect(mails.map(({ subject }) => subject).join()).not.toContain('complete');
});
