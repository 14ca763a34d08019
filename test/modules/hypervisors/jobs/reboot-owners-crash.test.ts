/** A wait for owners has the same result and sends no mail twice, wherever its process dies. */

import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WAITING_HYPERVISORS } from '../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { followWaits, openProcess, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisor~20261124T224100Z';
const OPTIONS = {
  hypervisor: 'hv1',
  wait: true,
  pollMs: 1,
  stopWithinSeconds: 5,
  waitPollSeconds: 0.01,
  owners: { ask: true, noticeHours: 0, gatherMinutes: 0 },
};
const GPU = { pinned: 'PCI device of class gpu' };
const [ALICE, BOB, OPERATORS] = ['alice@alpha.example', 'bob@alpha.example', 'ops@example.org'];
const BOUNDARIES = new Set([
  'create-run',
  'acquire-run',
  'begin-step',
  'pass-point',
  'finish-step',
  'acquire-lease',
  'acquire-slot',
  'release-lease',
  'update-run-status',
  'park-run',
  'end-run',
]);
const AT_ONCE = 8;

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Alice agrees at once by metadata; an operator records the answer of Bob. */
async function wait(place: string, answer: 'yes' | 'no', boundary?: number) {
  const cloud = new FakeCloud(
    ['hv1', 'hv2'].map((name) => hypervisor(name)),
    [server('gpu-a', 'hv1', GPU), server('gpu-b', 'hv1', { ...GPU, userId: 'bob' })],
  );
  cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
  for (const user of ['alice', 'bob']) cloud.users.set(user, `${user}@alpha.example`);
  cloud.servers.get('gpu-a')!.metadata = { 'nightshift:drain': 'stop' };
  const world = { cloud, handback: new Map<string, readonly string[]>(), armed: true };
  const boundaries: string[] = [];
  let begun = false;
  const deathAt = ({ script, when, key }: DeathPoint): boolean => {
    if (!begun || !BOUNDARIES.has(script)) return false;
    boundaries.push(`${when} ${script} ${key ?? ''}`.trim());
    return boundaries.length - 1 === boundary;
  };
  const home = { place, takeoverMs: 1500 };
  const first = await openProcess(testBed, REBOOT_JOBS, world, { ...home, deathAt });
  const second = await openProcess(testBed, REBOOT_JOBS, world, home);
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await first.engine.create({ job: 'reboot-hypervisor', id: ID, options: OPTIONS, trigger, acting: true });
  begun = true;

  const bobsAnswer = { key: 'stop gpu-b', answer, by: 'kim', why: 'bob said so' };
  let isDead = false;
  void first.died.then(() => (isDead = true));
  const finishRuns = () =>
    eventually('the end of the runs', async () => {
      for (const { id } of await second.engine.runs.open()) await work(second, id);
      return (await second.engine.runs.open()).length === 0;
    });
  await Promise.race([first.died, first.engine.workRunTree(ID)]);
  await finishRuns();
  await second.engine.control.approve(ID, bobsAnswer, { isStillAsking: true });
  if (!isDead) await Promise.race([first.died, followWaits(first)]);
  await finishRuns();
  await followWaits(second);
  const runs = await second.engine.runs.list({});
  const notes = (await Promise.all(runs.map(({ id }) => second.engine.runs.get(id)))).flatMap(
    (run) => run!.notes,
  );
  await second.engine.sendMails();
  const mails = testBed.sent.filter(({ messageId }) => messageId.endsWith(`@${place}>`));
  return {
    boundaries,
    end: {
      state: runs.every(({ state }) => state === 'succeeded') ? 'succeeded' : 'failed',
      waits: [...(await second.engine.control.rows(WAITING_HYPERVISORS)).keys()],
      calls: cloud.calls,
      world: cloud.state,
      violations: cloud.violations,
      handback: [...world.handback.keys()],
      notes: [...new Set(notes.map(({ subject, verdict }) => `${subject} ${verdict}`))].toSorted(),
      // The engine tells the operators of a failed run in a mail of its own.
      mails: mails
        .filter(({ to, subject }) => to[0] !== OPERATORS || subject.includes('after its wait'))
        .map(({ to }) => to.join(', '))
        .toSorted(),
    },
  };
}

/** The result without a crash, and all different results. */
async function killEverywhere(answer: 'yes' | 'no') {
  const whole = await wait(`whole-${answer}`, answer);
  const others = await everywhere(whole.boundaries.keys(), AT_ONCE, async (boundary) => {
    const { end } = await wait(`${answer}-${boundary}`, answer, boundary);
    return isDeepStrictEqual(end, whole.end) ? undefined : { boundary: whole.boundaries[boundary], end };
  });
  return { whole, others };
}

it('a reboot that needs the consent of server owners has the same result if the daemon crashes at any step', async () => {
  const { whole, others } = await killEverywhere('yes');

  // A request that may or may not have been sent is not repeated, so the servers are started without a reboot.
  const calls = ['cordon hv1', 'cordon hv1', 'stop gpu-a', 'stop gpu-b', 'start gpu-a', 'start gpu-b'];
  expect(others).toMatchObject([
    {
      boundary: 'after pass-point reboot hv1',
      end: { state: 'failed', calls, violations: [], mails: whole.end.mails },
    },
  ]);
  expect(whole.end).toMatchObject({
    state: 'succeeded',
    waits: [],
    violations: [],
    calls: [
      'cordon hv1',
      'cordon hv1',
      'stop gpu-a',
      'stop gpu-b',
      'reboot hv1',
      'start gpu-a',
      'start gpu-b',
      'uncordon hv1',
    ],
    // Each owner gets the question and the result.
    mails: [ALICE, ALICE, BOB, BOB],
  });
  expect(whole.boundaries.length).toBeGreaterThan(60);
});

it('a reboot that a server owner refuses has the same result if the daemon crashes', async () => {
  const { whole, others } = await killEverywhere('no');

  expect(others).toEqual([]);
  expect(whole.end).toMatchObject({
    state: 'succeeded',
    waits: [],
    violations: [],
    calls: ['cordon hv1', 'uncordon hv1'],
    mails: [ALICE, ALICE, BOB, OPERATORS],
  });
  expect(whole.end.notes).toContain('server gpu-b refused');
  expect(whole.boundaries).toContainEqual(expect.stringMatching(/^before finish-step stop waiting for hv1/));
});
