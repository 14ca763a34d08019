/** Machines that become ready between two runs of their job get one run in the first window. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { WEEKDAYS } from '../../../../src/common/time/window.ts';
import { defineJob } from '../../../../src/context.ts';
import { PAUSED_SCHEDULES } from '../../../../src/core/engine/schedule-pauses.ts';
import type { BackgroundContext } from '../../../../src/core/installation/background-work.ts';
import { jobSchedule } from '../../../../src/core/installation/scheduled-starts.ts';
import { findRunInFirstWindow } from '../../../../src/modules/hypervisors/watch/first-window.ts';
import { keepWatch } from '../../../../src/modules/hypervisors/watch/watch-loop.ts';
import { openRehearsal } from '../../../support/rehearsal.ts';

const JOB = defineJob({ summary: 'Do nothing', options: z.looseObject({}), run: async () => {} });
const NIGHTLY = { open: '22:00', startBy: '01:00', backBy: '02:00', days: WEEKDAYS, except: [] };
const KIM = { by: 'kim', why: 'not now' };

/** It is Tuesday 22:30, and hv1 has just become ready. */
async function openSite({ dryRun = false, needMs = HOUR_MS, ...settings }: Record<string, unknown> = {}) {
  const site = await openRehearsal({ patch: JOB }, { hypervisors: 1 });
  onTestFinished(() => site.close());
  const patch = { armed: true, window: 'nightly', options: { limit: 3, hosts: [] }, ...settings };
  const config = { dryRun, timezone: 'UTC', windows: { nightly: NIGHTLY }, jobs: { patch } };
  const clients = { scheduleOf: () => jobSchedule(config as never, 'patch'), optionsOf: () => patch.options };
  const installation = {
    config,
    clientsOf: () => clients,
    engine: () => site.engine,
  } as unknown as BackgroundContext;
  const ready = { job: 'patch', only: { hosts: ['hv1'] }, since: site.simulator.world.now, needMs };
  const watch = keepWatch(installation, () => ({
    what: 'look',
    everyMs: MINUTE_MS,
    async *findDue(now) {
      const run = await findRunInFirstWindow(installation, { ...ready, needMs: Number(needMs) }, now);
      if (run !== undefined) yield run;
    },
  }));
  async function countRunsAfter(ms: number): Promise<number> {
    await site.pass(ms);
    await watch.work();
    return (await site.runs()).length;
  }
  return { ...site, countRunsAfter };
}

it("starts one run in each opening of the window, with the site's options and only these machines", async () => {
  const site = await openSite({ schedule: '30 22 * * sat' });
  const counts: number[] = [];

  for (const hours of [0, 1, 12, 11]) counts.push(await site.countRunsAfter(hours * HOUR_MS));

  expect(counts).toEqual([1, 1, 1, 2]);
  const [run] = await site.runs();
  expect((await site.engine.runs.get(run!.id))?.options).toEqual({ limit: 3, hosts: ['hv1'] });
});

it('starts one run a day for a job without a window', async () => {
  const site = await openSite({ window: undefined });
  const counts: number[] = [];

  for (const ms of [0, 12 * HOUR_MS, DAY_MS]) counts.push(await site.countRunsAfter(ms));

  expect(counts).toEqual([1, 1, 2]);
});

it.for([
  ['the job is not armed', { armed: false }],
  ['the site makes only dry runs', { dryRun: true }],
  ['too little of the window is left', { needMs: 4 * HOUR_MS }],
  ['the schedule starts the job later in this window', { schedule: '0 23 * * *' }],
] as const)('starts nothing if %s', async ([, settings]) => {
  expect(await (await openSite(settings)).countRunsAfter(0)).toBe(0);
});

it('starts nothing during a freeze or a pause', async () => {
  const { control, countRunsAfter } = await openSite();
  const pause = { table: PAUSED_SCHEDULES, key: 'patch' };

  await control.setMode('freeze', KIM);
  expect(await countRunsAfter(0)).toBe(0);
  await control.setMode('', KIM);
  await control.setRow({ ...pause, value: { ...KIM, job: 'patch', since: '2026-11-24T00:00:00Z' } }, KIM);
  expect(await countRunsAfter(0)).toBe(0);
  await control.setRow(pause, KIM);
  expect(await countRunsAfter(0)).toBe(1);
});
