/** Making room, and looking for room again, have the same result wherever the process dies. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';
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
  makeRoom: 1,
  hosts: ['hv1', 'hv3'],
};
const AT_ONCE = 8;
/** The other steps of a campaign have their own crash tests. */
const ROOM_STEP = /room for |, room \d|look for room|plan again/;

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** x makes way for big. The plan sees no room for the server of hv3, but a stopped server is deleted during the night. */
async function night(place: string, boundary = Number.POSITIVE_INFINITY) {
  const cloud = new FakeCloud(
    ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name)),
    [
      server('big', 'hv1', { size: size(64) }),
      server('parked', 'hv1', { size: size(64), status: 'SHUTOFF' }),
      server('x', 'hv2', { size: size(40) }),
      server('z', 'hv2', { size: size(56) }),
      server('y', 'hv3', { size: size(80) }),
    ],
  );
  cloud.onCall = (call) => {
    if (call !== 'reboot hv1') return;
    cloud.servers.delete('parked');
    cloud.allocations.delete('parked');
  };
  const world = { cloud, handback: new Map<string, readonly string[]>(), armed: true };
  const home = { place, takeoverMs: 1500 };
  let seen = 0;
  const deathAt = ({ key = '' }: DeathPoint): boolean => {
    if (!ROOM_STEP.test(key)) return false;
    seen += 1;
    return seen === boundary;
  };
  const first = await openProcess(testBed, REBOOT_JOBS, world, { ...home, deathAt });
  const second = await openProcess(testBed, REBOOT_JOBS, world, home);
  const trigger = { kind: 'cli', by: 'kim' } as const;
  await first.engine.create({ job: 'reboot-hypervisors', id: ID, options: OPTIONS, trigger, acting: true });
  await Promise.race([first.died, first.engine.workRunTree(ID)]);
  const { state, report } = await eventually('the end of the run', async () => {
    const { run } = await work(second, ID);
    return isOver(run.state) && run;
  });
  const room = report?.sections?.find(({ key }) => key === 'room')?.items;
  const { calls, violations } = cloud;
  return {
    seen,
    end: { state, room, calls, violations, world: cloud.state, handback: [...world.handback.keys()] },
  };
}

it('a night that makes room has the same result if the daemon crashes at any of those steps', async () => {
  const whole = await night('room-whole');
  const others = await everywhere(
    Array.from({ length: whole.seen }, (_, i) => i + 1),
    AT_ONCE,
    async (boundary) => {
      const { end } = await night(`room-${boundary}`, boundary);
      return JSON.stringify(end) === JSON.stringify(whole.end) ? undefined : { boundary, end };
    },
  );

  expect(others).toEqual([]);
  expect(whole.seen).toBeGreaterThan(20);
  expect(whole.end).toMatchObject({ state: 'succeeded', violations: [], handback: [] });
  expect(whole.end.calls.filter((call) => !call.includes('cordon'))).toEqual([
    'migrate x to hv3',
    'migrate big to hv2',
    'reboot hv1',
    'migrate x to hv1',
    'migrate y to hv1',
    'reboot hv3',
  ]);
});
