/** The loop starts what a watch finds due only once, with any number of daemons. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { defineJob } from '../../../../src/context.ts';
import type { BackgroundContext } from '../../../../src/core/installation/background-work.ts';
import { type DueRun, keepWatch } from '../../../../src/modules/hypervisors/watch/watch-loop.ts';
import { openRehearsal } from '../../../support/rehearsal.ts';

const JOB = defineJob({ summary: 'Do nothing', options: z.strictObject({}), run: async () => {} });

async function openLoop() {
  const site = await openRehearsal({ check: JOB }, { hypervisors: 1 });
  onTestFinished(() => site.close());
  const installation = { config: {}, engine: () => site.engine } as unknown as BackgroundContext;
  return {
    pass: site.pass,
    countRuns: async () => (await site.runs()).length,
    /** Each call is a daemon that has just started. */
    look: (...due: Pick<DueRun, 'key' | 'repeatAfterMs'>[]) =>
      keepWatch(installation, () => ({
        what: 'look',
        everyMs: MINUTE_MS,
        async *findDue() {
          for (const one of due)
            yield { ...one, kind: 'new-run', job: 'check', options: {}, trigger: { kind: 'cron' } };
        },
      })).work(),
  };
}

it.for([undefined, HOUR_MS])(
  'two daemons that look at the same time start one run (%s)',
  async (repeatAfterMs) => {
    const { look, countRuns } = await openLoop();

    await Promise.all([look({ key: 'loss', repeatAfterMs }), look({ key: 'loss', repeatAfterMs })]);

    expect(await countRuns()).toBe(1);
  },
);

it('starts a run for the same key again only after its time, even across restarts', async () => {
  const { look, pass, countRuns } = await openLoop();
  const counts: number[] = [];

  for (const minutes of [0, 20, 39, 1]) {
    await pass(minutes * MINUTE_MS);
    await look({ key: 'loss', repeatAfterMs: HOUR_MS });
    counts.push(await countRuns());
  }

  expect(counts).toEqual([1, 1, 1, 2]);
});

it('starts one run at a time, and a key that has had its run holds back no other', async () => {
  const { look, countRuns } = await openLoop();
  const counts: number[] = [];

  for (let turn = 0; turn < 3; turn++) {
    await look({ key: 'crash' }, { key: 'loss' });
    counts.push(await countRuns());
  }

  expect(counts).toEqual([1, 2, 2]);
});

it.for([
  ['Redis is trusted', undefined, 1],
  ['Redis has lost data', 'Redis is empty', 0],
] as const)('decides whether a watch may look if %s', async ([, doubt, expected]) => {
  const engine = () => ({ doubt, clock: { now: () => new Date(0) } });
  let looks = 0;

  await keepWatch({ engine } as unknown as BackgroundContext, () => ({
    what: 'look',
    everyMs: MINUTE_MS,
    async *findDue() {
      looks += 1;
      yield* [];
    },
  })).work();

  expect(looks).toBe(expected);
});
