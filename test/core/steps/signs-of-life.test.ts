/** Operators hear once that a source has fallen silent, and once that it is back. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import type { Mail, StepScope } from '../../../src/core/engine/job.ts';
import {
  describeSources,
  recordSignOfLife,
  reportSilence,
  type SignOfLife,
} from '../../../src/core/steps/signs-of-life.ts';

const SOURCE = { title: 'the feed pakiti', sign: 'entry', advice: 'Check it.' };

/** Reads the source on each of 200 days. `signs` has the day of the newest sign that some readings find. */
async function watch(signs: Readonly<Record<number, number>>) {
  const rows = new Map<string, SignOfLife>();
  const [mails, daysWithNeed]: [string[], number[]] = [[], []];
  for (let day = 0; day < 200; day += 1) {
    const scope = {
      now: () => new Date(day * DAY_MS),
      table: () => ({ get: async (key: string) => rows.get(key), set: rows.set.bind(rows) }),
      mail: (_: string, { subject }: Mail) => void mails.push(`${day}: ${subject}`),
    } as unknown as StepScope;
    await recordSignOfLife(scope, SOURCE, signs[day] && signs[day]! * DAY_MS);
    await reportSilence({ operators: ['ops@example.org'] }, scope, SOURCE);
    if (describeSources([SOURCE], rows, day * DAY_MS).needs.length > 0) daysWithNeed.push(day);
  }
  return { mails, need: [daysWithNeed[0], daysWithNeed.at(-1)] };
}

const SILENT = '[nightshift] Nothing has come from the feed pakiti for over 60 days';
const BACK = '[nightshift] News from the feed pakiti is arriving again';

it.each([
  ['never shows life', {}, [`60: ${SILENT}`], [60, 199]],
  ['shows life every 50 days', { 50: 50, 100: 100, 150: 150 }, [], [undefined, undefined]],
  ['loses its newest entry', { 20: 20, 21: 3 }, [`80: ${SILENT}`], [80, 199]],
  ['has an entry from the future', { 5: 5000 }, [`65: ${SILENT}`], [65, 199]],
  ['comes back', { 5: 5, 170: 170 }, [`65: ${SILENT}`, `170: ${BACK}`], [65, 169]],
])('watches a source that %s', async (_, signs, mails, need) => {
  expect(await watch(signs)).toEqual({ mails, need });
});
