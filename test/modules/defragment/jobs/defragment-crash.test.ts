/** Defragmentation has the same result wherever its process dies, between steps or within one. */
// @module-tag slow
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { DEFRAGMENT_JOBS } from '../../../support/defragment-jobs.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { openProcess, work } from '../../../support/run-job.ts';

const ID = 'defragment-hypervisors~20261124T220000Z';
const OPTIONS = { pollMs: 1, migrateAtLeastSeconds: 20, iterations: 5, keepEmpty: 0 };
const AT_ONCE = 8;
/** All scripts that write to the journal, except for renewals, which depend on the clock. */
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
let nights = 0;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

interface Death {
  /** Unique name of this crash. */
  readonly place: string;
  /** The nth boundary of the journal. */
  readonly boundary?: number;
  /** During a step: just after this call. */
  readonly call?: string;
}

/**
 * A run on a separate cloud whose first owner dies. One migration fails, so that the rest is replanned and its hypervisor
 * given back; in the end a person cancels the wait for the campaign.
 */
async function night({ place: where, boundary, call }: Death) {
  // A repeated test gets a new run.
  const place = `${where} ${(nights += 1)}`;
  const cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    [
      ...['a', 'b'].map((id, i) => server(id, `hv${i + 1}`)),
      ...['c', 'd', 'e'].map((id) => server(id, 'hv3')),
    ],
  );
  cloud.faults.set('b', 'rolled back');
  cloud.mayBeOut = 3;
  const world = { cloud, handback: new Map<string, readonly string[]>(), armed: true };
  const home = { place, takeoverMs: 1500 };
  const boundaries: string[] = [];
  let begun = false;
  const deathAt = (point: DeathPoint): boolean => {
    if (!BOUNDARIES.has(point.script)) return false;
    boundaries.push(`${point.when} ${point.script} ${point.key ?? ''}`.trim());
    return boundaries.length - 1 === boundary;
  };
  const first = await openProcess(testBed, DEFRAGMENT_JOBS, world, {
    ...home,
    deathAt: (point) => begun && deathAt(point),
  });
  const second = await openProcess(testBed, DEFRAGMENT_JOBS, world, home);
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await first.engine.create({
    job: 'defragment-hypervisors',
    id: ID,
    options: OPTIONS,
    trigger,
    acting: true,
  });
  begun = true;
  cloud.onCall = (made) => {
    if (made !== call) return;
    cloud.onCall = () => {};
    first.die();
  };
  await Promise.race([first.died, first.engine.workRunTree(ID)]);
  const run = await eventually('the end of the run', async () => {
    const { run } = await work(second, ID);
    return isOver(run.state) && run;
  });
  const kept = { ...cloud.state, handback: [...world.handback.keys()] };
  const options = { run: ID, until: '2020-11-24T05:00:00.000Z' };
  const returning = await second.engine.create({ job: 'return-reserved', options, trigger, acting: true });
  await eventually('the end of the reservations', async () =>
    isOver((await work(second, returning)).run.state),
  );
  await second.engine.sendMails();
  const mails = testBed.sent.filter(({ messageId }) => messageId.endsWith(`@${place}>`));
  return {
    boundaries,
    violations: cloud.violations,
    end: {
      state: run.state,
      // Parallel migrations may start in any order.
      calls: cloud.calls.toSorted(),
      kept: timeless(kept),
      world: timeless(cloud.state),
      handback: [...world.handback.keys()],
      report: timeless(run.report),
      notes: timeless(run.notes.toSorted((a, b) => (a.subject < b.subject ? -1 : 1))),
      mails: timeless(mails.map(({ subject }) => subject)),
    },
  };
}

function timeless(value: unknown): string {
  return (
    JSON.stringify(value)
      .replaceAll(/\w{3} \d+ \w{3} \d{4} \d\d:\d\d UTC/g, 'then')
      .replaceAll(/"at":"[^"]+"/g, '"at":"then"')
      // The run may last past midnight.
      .replaceAll(/\w{3} \d+ \w{3} \d{4}/g, 'that day')
      .replaceAll(/ \(attempt \d\)/g, '')
      .replaceAll(/until \d\d:\d\d UTC/g, 'until then')
      .replaceAll(/migration-?\s?\d+/g, 'migration')
  );
}

it('a defragmentation has the same result if its daemon crashes at any point in the journal', async () => {
  const whole = await night({ place: 'whole' });
  const others = await everywhere(whole.boundaries.keys(), AT_ONCE, async (boundary) => {
    const { boundaries, violations, end } = await night({ place: `boundary-${boundary}`, boundary });
    if (isDeepStrictEqual(end, whole.end) && violations.length === 0) return undefined;
    return { boundary: boundaries[boundary], violations, end };
  });

  expect(others).toEqual([]);
  expect(whole.boundaries.length).toBeGreaterThan(80);
  expect(whole.end).toMatchObject({
    state: 'succeeded',
    handback: [],
    calls: [
      'cordon hv1',
      'cordon hv2',
      'migrate a to hv3',
      'migrate b to hv3',
      'uncordon hv1',
      'uncordon hv2',
    ],
  });
  expect(whole.end.kept).toContain('kept empty for reboot-hypervisors until then');
  expect(whole.end.mails).toBe('["[nightshift] Defragmentation could not move 1 server"]');
});

it('a defragmentation has the same result if its daemon crashes during a migration', { tags: 'quick' }, () =>
  expectSameEnd('migrate a to hv3'),
);

it.each(['cordon hv1', 'migrate b to hv3', 'uncordon hv2', 'uncordon hv1'])(
  'a defragmentation has the same result if its daemon crashes during "%s"',
  expectSameEnd,
);

async function expectSameEnd(call: string) {
  const whole = await night({ place: `beside ${call}` });

  const { violations, end } = await night({ place: `amid ${call}`, call });

  expect(end).toEqual(whole.end);
  expect(violations).toEqual([]);
}
