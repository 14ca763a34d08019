/** Parallel reboots of empty hypervisors have the same result wherever their process dies. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisors~20261124T224100Z';
const OPTIONS = {
  pollMs: 1,
  migrateAtLeastSeconds: 20,
  stopWithinSeconds: 5,
  parallelEmpty: { atOnce: 2, perZone: 2 },
  rings: [],
};
const AT_ONCE = 8;
/** Campaigns without waves are tested separately; this covers parallel branches. */
const EVERY = 3;
const BOUNDARIES = new Set([
  'create-run',
  'acquire-run',
  'begin-step',
  'finish-step',
  'acquire-lease',
  'acquire-slot',
  'update-run-status',
  'park-run',
  'end-run',
]);

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Two empty hypervisors at once, then one to drain; the owner dies at the nth boundary of the journals. */
async function night(place: string, boundary = Number.POSITIVE_INFINITY) {
  // Empty hypervisors of one kind would try the kernel one at a time.
  const smaller = { capacity: { ramMb: 64 * 1024, vcpus: 32, diskGb: 1000 } };
  const cloud = new FakeCloud(
    [hypervisor('hv1'), hypervisor('hv2', smaller), hypervisor('hv3'), hypervisor('room')],
    [server('a', 'hv3')],
  );
  cloud.mayBeOut = 2;
  cloud.hosts.get('room')!.kernel = '6.1.0-28';
  const world = { cloud, handback: new Map<string, readonly string[]>(), armed: true };
  const home = { place, takeoverMs: 1500 };
  let [seen, begun] = [0, false];
  const deathAt = ({ script }: DeathPoint): boolean => {
    if (!begun || !BOUNDARIES.has(script)) return false;
    seen += 1;
    return seen === boundary;
  };
  const first = await openProcess(testBed, REBOOT_JOBS, world, { ...home, deathAt });
  const second = await openProcess(testBed, REBOOT_JOBS, world, home);
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await first.engine.create({ job: 'reboot-hypervisors', id: ID, options: OPTIONS, trigger, acting: true });
  begun = true;
  await Promise.race([first.died, first.engine.workRunTree(ID)]);
  const run = await eventually('the end of the run', async () => {
    const { run } = await work(second, ID);
    for (const { id } of await second.engine.runs.list({ state: 'needs-decision' })) {
      const asked = await second.engine.runs.get(id);
      const step = asked?.steps.find(({ state }) => state === 'unknown')?.key ?? '';
      const happened = cloud.calls.includes(step) ? 'yes' : 'no';
      await second.engine.control.decide(id, { step, happened, by: 'kim', why: 'looked at it' });
    }
    return isOver(run.state) && run;
  });
  const records = await second.engine.control.rows<{ verdict: string }>('reboots');
  return {
    seen,
    end: {
      state: run.state,
      headline: run.report?.headline,
      notes: run.notes.map(({ subject, verdict }) => `${subject} ${verdict}`).toSorted(),
      calls: cloud.calls.toSorted(),
      drainedLast: cloud.calls.slice(-4),
      world: cloud.state,
      violations: cloud.violations,
      handback: [...world.handback.keys()],
      records: [...records].map(([name, { verdict }]) => `${name} ${verdict}`).toSorted(),
    },
  };
}

it('rebooting a batch of empty hypervisors has the same result if the daemon crashes at any step', async () => {
  const whole = await night('waves-whole');
  const others = await everywhere(
    Array.from({ length: Math.floor(whole.seen / EVERY) }, (_, i) => (i + 1) * EVERY),
    AT_ONCE,
    async (boundary) => {
      const { end } = await night(`waves-${boundary}`, boundary);
      if (JSON.stringify(end) !== JSON.stringify(whole.end)) return { boundary, end };
      return undefined;
    },
  );

  expect(others).toEqual([]);
  expect(whole.seen).toBeGreaterThan(100);
  expect(whole.end).toMatchObject({
    headline: '3 hypervisors needed a reboot. 3 were rebooted.',
    drainedLast: ['cordon hv3', 'migrate a', 'reboot hv3', 'uncordon hv3'],
    violations: [],
    records: ['hv1 done', 'hv2 done', 'hv3 done'],
  });
});
