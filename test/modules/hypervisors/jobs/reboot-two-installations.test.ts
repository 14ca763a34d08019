/** Two installations that reboot the same cloud on the same schedule, as after a move, so that their runs have equal ids. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openProcess, work } from '../../../support/run-job.ts';

const ID = 'reboot-hypervisors~20261124T224100Z';
const OPTIONS = { pollMs: 1, migrateAtLeastSeconds: 20, stopWithinSeconds: 0.3 };

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

it.each([0, 10, 30, 100])(
  'two installations that start %i ms apart never enable a hypervisor that the other is working on',
  async (apartMs) => {
    const cloud = new FakeCloud(
      ['hv1', 'hv2'].map((name) => hypervisor(name)),
      [server('a', 'hv1')],
    );
    cloud.mayBeOut = 2;
    await Promise.all(
      [0, apartMs].map(async (delayMs, index) => {
        const world = { cloud, handback: new Map<string, readonly string[]>(), armed: true };
        const process = await openProcess(testBed, REBOOT_JOBS, world, { place: `${apartMs}-${index}` });
        await new Promise((resolve) => setTimeout(resolve, delayMs));
        const trigger = { kind: 'cron' } as const;
        const run = { job: 'reboot-hypervisors', id: ID, options: OPTIONS, trigger, acting: true };
        await process.engine.create(run);
        await eventually('the end of the night', async () => isOver((await work(process, ID)).run.state));
      }),
    );

    expect(cloud.violations).toEqual([]);
    expect(cloud.calls).toContain('reboot hv2');
  },
);
