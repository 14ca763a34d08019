/** However a wait ends, the owners learn what has become of their servers. The operators hear if it was in vain. */

import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { judgeShutdown } from '../../../../src/modules/hypervisors/notices/outcomes/shutdowns.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { WAITING_HYPERVISORS } from '../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { followWaits, openProcess, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisor~20261124T224100Z';
const QUICK = { pollMs: 1, stopWithinSeconds: 20, waitPollSeconds: 0.01 };
const OWNERS = { ask: true, noticeHours: 0, gatherMinutes: 0 };
const KIM = { by: 'kim', why: 'agreed on the phone' };
const GPU = { pinned: 'PCI device of class gpu' };
const [OPERATORS, ALICE, BOB] = ['ops@example.org', 'alice@alpha.example', 'bob@alpha.example'];

let testBed: TestBed;
let place = 0;
let cloud: FakeCloud;
let process: TestEngine<Clients>;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** hv1 runs gpu-a of alice and gpu-b of bob. */
beforeEach(async () => {
  place += 1;
  cloud = new FakeCloud(
    ['hv1', 'hv2'].map((name) => hypervisor(name)),
    [server('gpu-a', 'hv1', GPU), server('gpu-b', 'hv1', { ...GPU, userId: 'bob' })],
  );
  cloud.users.set('alice', ALICE).set('bob', BOB);
  const world = { cloud, handback: new Map(), armed: true };
  process = await openProcess(testBed, REBOOT_JOBS, world, { place: `wait-${place}` });
});

async function startWait(more: Record<string, Json> = {}): Promise<void> {
  const options = { hypervisor: 'hv1', wait: true, ...QUICK, owners: OWNERS, ...more };
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await process.engine.create({ job: 'reboot-hypervisor', id: ID, options, trigger, acting: true });
  await work(process, ID);
}

async function answer(answers: Record<string, 'yes' | 'no'>): Promise<void> {
  for (const [id, given] of Object.entries(answers))
    await process.engine.control.approve(
      ID,
      { key: `stop ${id}`, answer: given, ...KIM },
      { isStillAsking: true },
    );
}

/** Follows the wait to its end. Returns the mails since the last call, without the questions. */
async function finish() {
  await eventually('the end of the wait', async () => {
    await followWaits(process);
    for (const { id } of await process.engine.runs.open()) await work(process, id);
    return (await process.engine.control.rows(WAITING_HYPERVISORS)).size === 0;
  });
  await process.engine.sendMails();
  const mails = testBed.sent.splice(0).filter(({ subject }) => !subject.startsWith('May we restart'));
  const subjects = mails.map(({ to, subject }) => `${to.join()}: ${subject}`).toSorted();
  const textTo = (address: string) => mails.find(({ to }) => to.includes(address))?.text;
  return { subjects, textTo };
}

it('reboots the hypervisor with the options of its wait, and tells each owner that the server is running again', async () => {
  await startWait();
  await answer({ 'gpu-a': 'yes', 'gpu-b': 'yes' });

  const { subjects, textTo } = await finish();

  expect(subjects).toEqual([
    `${ALICE}: Your server gpu-a is running again`,
    `${BOB}: Your server gpu-b is running again`,
  ]);
  expect(textTo(ALICE)).not.toContain('gpu-b');
});

it('tells an owner who shut the server down that it can be started, and does not write about a deleted server', async () => {
  await startWait();
  await cloud.stop('gpu-a');
  cloud.servers.delete('gpu-b');
  cloud.allocations.delete('gpu-b');

  const { subjects, textTo } = await finish();

  expect(subjects).toEqual([`${ALICE}: The restart of your server gpu-a is called off`]);
  expect(textTo(ALICE)).toContain('You can start it');
});

it('tells an owner who has agreed that nothing will happen after another owner has refused', async () => {
  await startWait();
  await answer({ 'gpu-a': 'yes', 'gpu-b': 'no' });

  expect((await finish()).subjects).toEqual([
    `${ALICE}: The restart of your server gpu-a is postponed`,
    `${OPERATORS}: [nightshift] hv1 was not rebooted after its wait`,
  ]);
});

it('sends the operators a single mail with their choices when the deadline has passed', async () => {
  await startWait();
  const { control } = process.engine;
  const wait = (await control.row(WAITING_HYPERVISORS, 'hv1'))!;
  await control.setRow(
    { table: WAITING_HYPERVISORS, key: 'hv1', value: { ...wait, until: wait.since } },
    KIM,
  );

  const { subjects, textTo } = await finish();

  expect(subjects).toEqual([
    `${ALICE}: The restart of your server gpu-a is postponed`,
    `${BOB}: The restart of your server gpu-b is postponed`,
    `${OPERATORS}: [nightshift] hv1 is still blocked after its wait`,
  ]);
  expect(textTo(OPERATORS)).toContain('openstack server set --property nightshift:drain=stop gpu-b');
});

it('reports a wait that an operator has ended by enabling the hypervisor', async () => {
  await startWait();
  await cloud.uncordon('hv1');

  expect(await finish()).toMatchObject({
    subjects: [
      `${ALICE}: The restart of your server gpu-a is postponed`,
      `${BOB}: The restart of your server gpu-b is postponed`,
      `${OPERATORS}: [nightshift] hv1 was not rebooted after its wait`,
    ],
  });
});

it('returns the hypervisor to service if it is claimed when its owners have agreed', async () => {
  await startWait();
  const value = { by: 'kim', reason: 'disk swap', since: Date.now(), until: Date.now() + 3_600_000 };
  await process.engine.control.setRow({ table: CLAIMS, key: 'hv1', value }, KIM);
  await answer({ 'gpu-a': 'yes', 'gpu-b': 'yes' });

  await finish();

  expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
});

it('says which servers are still down after a failed reboot, and after a resume tells owners only what is new', async () => {
  cloud.hosts.get('hv1')!.fault = 'comes back with its old kernel';
  await startWait({ backWithinMinutes: 1 / 600 });
  await answer({ 'gpu-a': 'yes' });
  cloud.servers.delete('gpu-b');
  cloud.allocations.delete('gpu-b');

  const first = await finish();
  const [reboot] = await process.engine.runs.list({ job: 'reboot-hypervisor', limit: 1 });
  cloud.hosts.get('hv1')!.kernel = '6.1.0-28';
  await process.engine.control.resume(reboot!.id, KIM);
  const second = await finish();

  expect([reboot?.state, first.subjects]).toEqual(['failed', [`${ALICE}: Your server gpu-a is still down`]]);
  expect(second.subjects.filter((subject) => subject.startsWith(ALICE))).toEqual([
    `${ALICE}: Your server gpu-a is running again`,
  ]);
});

it('still writes to the operators if Nova cannot say what has become of the servers', async () => {
  await startWait();
  await cloud.uncordon('hv1');
  cloud.server = () => Promise.reject(Object.assign(new Error('Nova says 403'), { retryable: false }));

  const { subjects, textTo } = await finish();

  expect(subjects).toEqual([`${OPERATORS}: [nightshift] hv1 was not rebooted after its wait`]);
  expect(textTo(OPERATORS)).toContain('no owner was told');
});

const STOPPED = { at: Date.parse('2026-11-24T23:00:00Z'), isConfirmed: true };
const STOP_FAILED = { ...STOPPED, isConfirmed: false };

it.each([
  ['ACTIVE', true, STOPPED, 'restarted'],
  ['SHUTOFF', true, STOPPED, 'still-down'],
  ['ERROR', true, STOPPED, 'still-down'],
  ['SHUTOFF', false, STOPPED, 'left-down'],
  ['ACTIVE', true, STOP_FAILED, 'untouched'],
  ['SHUTOFF', true, STOP_FAILED, 'still-down'],
  ['SHUTOFF', false, undefined, 'off'],
  ['ACTIVE', false, undefined, 'untouched'],
])(
  'judges a server in %s (last action by Nightshift: %s) after the shutdown %j as %s',
  (status, isLastActionOurs, shutdown, fate) => {
    expect(judgeShutdown({ status, isLastActionOurs }, shutdown)).toBe(fate);
  },
);
