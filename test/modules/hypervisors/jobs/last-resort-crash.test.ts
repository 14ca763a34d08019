/** An announced restart has the same result, with one notice, one shutdown and one mail about the outcome, wherever its process dies. */
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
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

/** The other steps of a campaign have crash tests of their own. */
const STEPS =
  /^(announce|write to the owners|tell owners|look at hv1|check hv1 before|stop (gpu|large)|reboot hv1|start (gpu|large))/;
const AT_ONCE = 8;

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

async function announceAndRestart(place: string, boundary?: number) {
  const world = fullWorld();
  const { cloud } = world;
  const boundaries: string[] = [];
  const deathAt = ({ script, when, key = '' }: DeathPoint): boolean => {
    if (!STEPS.test(key)) return false;
    boundaries.push(`${when} ${script} ${key}`);
    return boundaries.length - 1 === boundary;
  };
  const home = { place, takeoverMs: 1500 };
  const first = await openProcess(testBed, JOBS, world, { ...home, deathAt });
  const second = await openProcess(testBed, JOBS, world, home);
  for (const id of [ANNOUNCING, RESTARTING]) {
    await createCampaign(second, id);
    const isAlive = boundaries.length <= (boundary ?? Infinity);
    if (isAlive) await Promise.race([first.died, first.engine.workRunTree(id)]);
    await eventually('the end of the campaign', async () => {
      const { run } = await work(second, id);
      return isOver(run.state);
    });
    await second.engine.sendMails();
  }
  const notices = testBed.sent.filter(
    ({ messageId, to }) => messageId.endsWith(`@${place}>`) && to.includes(OWNER),
  );
  const { calls, violations } = cloud;
  return {
    boundaries,
    end: { calls, violations, notices: notices.length, handback: [...world.handback.keys()] },
  };
}

it('notifies the owner once and restarts each server once, wherever the daemon crashes', async () => {
  const whole = await announceAndRestart('whole');
  expect(whole.end).toEqual({ calls: RESTARTED, violations: [], notices: 2, handback: [] });
  expect(whole.boundaries.length).toBeGreaterThan(30);

  const others = await everywhere(whole.boundaries.keys(), AT_ONCE, async (boundary) => {
    const { end } = await announceAndRestart(`crash-${boundary}`, boundary);
    // A request that may or may not have been sent is not repeated, so the servers are started without a reboot.
    const isRequestInDoubt = whole.boundaries[boundary] === 'after pass-point reboot hv1';
    if (isRequestInDoubt) {
      expect(end.calls).toEqual(RESTARTED.filter((call) => !/^(reboot|uncordon)/.test(call)));
      return undefined;
    }
    return isDeepStrictEqual(end, whole.end) ? undefined : { boundary: whole.boundaries[boundary], end };
  });
  expect(others).toEqual([]);
});
