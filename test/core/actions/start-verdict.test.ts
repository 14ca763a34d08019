/** The verdict on a start, which the command line and the console share. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { WEEKDAYS } from '../../../src/common/time/window.ts';
import { whyNoRealRetry } from '../../../src/core/actions/pending-actions.ts';
import { judgeStart, type WantedStart } from '../../../src/core/actions/start-verdict.ts';
import type { RunDetails } from '../../../src/core/engine/runs/runs.ts';
import { NOTHING_TO_DO, REFUSED, REFUSED_BY_WINDOW } from '../../../src/core/steps/refused.ts';

const CONFIG = {
  dryRun: false,
  timezone: 'UTC',
  windows: { nightly: { open: '22:00', startBy: '04:00', backBy: '05:00', days: [...WEEKDAYS], except: [] } },
  jobs: { a: { armed: true, window: 'nightly' }, b: { armed: true } },
};
const JOB = { options: z.object({}) };
const at = (time: string) => new Date(`2026-11-24T${time}Z`);
const judge = (wanted: Partial<WantedStart>) =>
  judgeStart(CONFIG, { name: 'a', job: JOB, options: {}, now: at('12:00'), ...wanted });
const needing = (ms: number) => ({ ...JOB, windowNeededMs: () => ms });
const previewWith = (outcome: string) => ({ preview: { state: 'succeeded', outcome } as const });

const [POSSIBLE, NO] = [{ kind: 'possible' }, { kind: 'refused' }];
const [WAITS, IN_VAIN] = [false, true].map((isInVain) => ({ kind: 'closed-window', isInVain }));

it.for<[string, Partial<WantedStart>, object]>([
  ['in the window', { now: at('22:30') }, POSSIBLE],
  ['of a job without a window', { name: 'b' }, POSSIBLE],
  ['that ignores the window', { options: { outsideWindow: true } }, POSSIBLE],
  ['by day', {}, WAITS!],
  ['by day, of a run that only plans', { job: { ...needing(0), needsNoWindow: () => true } }, POSSIBLE],
  ['by day, of a job that does not wait', { job: needing(0) }, IN_VAIN!],
  ['too late in the window', { job: needing(2 * 3_600_000), now: at('03:30') }, IN_VAIN!],
  ['of a job that borrows a window', { name: 'b', job: { ...JOB, windowFrom: 'a' } }, WAITS!],
  ['of a job that is not armed', { name: 'c' }, NO],
  ['after a failed preview', { preview: { state: 'failed' } }, NO],
  ['after a preview that refuses', previewWith(REFUSED), NO],
  ['after a preview without work', previewWith(NOTHING_TO_DO), NO],
  ['that only the window has refused', previewWith(REFUSED_BY_WINDOW), WAITS!],
  ['whose window has opened since', { ...previewWith(REFUSED_BY_WINDOW), now: at('22:01') }, NO],
  [
    'that may not overlap',
    { job: { ...JOB, overlap: 'refuse' }, openRuns: [{ job: 'a', acting: true }] },
    NO,
  ],
])('judges a start %s', ([, wanted, verdict]) => {
  expect(judge(wanted)).toMatchObject(verdict);
});

it('says when a closed window opens', () => {
  expect(judge({})).toMatchObject({
    why: expect.stringMatching(/^The maintenance window "nightly" is closed until Tue 24 Nov 2026 22:00 UTC/),
  });
});

it.for([
  ['a', undefined],
  ['renamed', expect.stringContaining('no longer a job named renamed')],
  ['unarmed', expect.stringContaining('cannot make changes')],
])('offers a retry of the job %s only if it can start', ([job, why]) => {
  const engine = { jobs: new Map(['a', 'unarmed'].map((name) => [name, {} as never])) };
  const run = { id: 'r', job, state: 'failed', steps: [], notes: [] } as unknown as RunDetails;

  expect(whyNoRealRetry({ engine, config: CONFIG }, run)).toEqual(why);
});
