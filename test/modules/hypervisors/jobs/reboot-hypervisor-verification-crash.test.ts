/** The update, the checks, the canary server and the observation period give the same result after a crash at any step. */
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { hypervisor } from '../../../support/builders.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { UPDATE, UPDATE_PROBE } from '../../../support/fake-host.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisor~20261124T224100Z';
const CANARY = `nightshift-canary-${ID}`;
const OPTIONS = {
  hypervisor: 'hv1',
  pollMs: 1,
  stopWithinSeconds: 5,
  update: UPDATE,
  updateProbe: UPDATE_PROBE,
  checks: { ceph: 'exit 0' },
  canary: { flavor: 'm1.tiny', image: 'cirros', timeoutSeconds: 30 },
  soakMinutes: 0.001,
};
const BOUNDARIES = new Set([
  'create-run',
  'acquire-run',
  'begin-step',
  'pass-point',
  'finish-step',
  'acquire-lease',
  'acquire-slot',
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

/** An interrupted test deletes its server, and begins again. */
function withoutRepeatedTest(calls: readonly string[]): string[] {
  const test = `create ${CANARY} on hv1\ndelete ${CANARY}`;
  return calls.join('\n').replace(`${test}\n${test}`, test).split('\n');
}

/** The reboot of one hypervisor; the first owner dies at the nth boundary of the journal, or just after a call. */
async function way(place: string, { boundary, call }: { boundary?: number; call?: string } = {}) {
  const cloud = new FakeCloud([hypervisor('hv1')]);
  const world = { cloud, handback: new Map<string, readonly string[]>(), armed: true };
  const home = { place, takeoverMs: 1500 };
  const boundaries: string[] = [];
  let begun = false;
  const deathAt = ({ script, when, key = '' }: DeathPoint): boolean => {
    if (!begun || !BOUNDARIES.has(script)) return false;
    boundaries.push(`${when} ${script} ${key}`.trim());
    return boundaries.length - 1 === boundary;
  };
  const first = await openProcess(testBed, REBOOT_JOBS, world, { ...home, deathAt });
  const second = await openProcess(testBed, REBOOT_JOBS, world, home);
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await first.engine.create({ job: 'reboot-hypervisor', id: ID, options: OPTIONS, trigger, acting: true });
  begun = true;
  cloud.onCall = (made) => {
    if (made !== call) return;
    cloud.onCall = () => {};
    first.die();
  };
  await Promise.race([first.died, first.engine.workRunTree(ID)]);
  const asked: string[] = [];
  const run = await eventually('the end of the run', async () => {
    const { run } = await work(second, ID);
    const unknown = run.state === 'needs-decision' && run.steps.find(({ state }) => state === 'unknown');
    if (unknown) {
      asked.push(unknown.key);
      const happened = cloud.calls.includes(unknown.key) ? 'yes' : 'no';
      await second.engine.control.decide(ID, { step: unknown.key, happened, by: 'kim', why: 'looked' });
    }
    return isOver(run.state) && run;
  });
  const note = run.notes.find(({ subject }) => subject === 'hypervisor hv1');
  return {
    boundaries,
    asked,
    end: {
      state: run.state,
      calls: withoutRepeatedTest(cloud.calls),
      violations: cloud.violations,
      world: cloud.state,
      handback: [...world.handback.keys()],
      note: note && `${note.verdict}: ${note.why}`.replaceAll(/\d+ m?s\b/g, 'a while'),
    },
  };
}

it('a reboot with a package update and a canary server has the same result if the daemon crashes at any step', async () => {
  const whole = await way('whole');
  const others = await everywhere(whole.boundaries.keys(), AT_ONCE, async (boundary) => {
    const { boundaries, asked, end } = await way(`boundary-${boundary}`, { boundary });
    const died = boundaries[boundary];
    const doubt = died === 'after pass-point reboot hv1' ? ['reboot hv1'] : [];
    if (!isDeepStrictEqual(end, whole.end) || !isDeepStrictEqual(asked, doubt)) return { died, asked, end };
    return undefined;
  });

  expect(others).toEqual([]);
  expect(whole.boundaries.length).toBeGreaterThan(40);
  expect(whole.end.calls).toEqual([
    'cordon hv1',
    'update hv1',
    'reboot hv1',
    'uncordon hv1',
    `create ${CANARY} on hv1`,
    `delete ${CANARY}`,
  ]);
  expect(whole.end.world.servers).toEqual({});
});

it.each(['update hv1', `create ${CANARY} on hv1`, `delete ${CANARY}`])(
  'a verified reboot has the same result if the daemon crashes during "%s"',
  async (call) => {
    const whole = await way(`beside ${call}`);

    const { end, asked } = await way(`amid ${call}`, { call });

    expect(end).toEqual(whole.end);
    expect(asked).toEqual([]);
  },
);
