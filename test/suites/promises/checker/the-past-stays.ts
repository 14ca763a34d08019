/** Promise 1: the evidence for a period is the same whenever it is read after the period's end. */
import { memoizeWeakly } from '../../../../src/common/memoize.ts';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { typedDay } from '../events/event-kind.ts';
import type { Site } from '../site/site.ts';
import { START } from '../site/start.ts';
import type { Case, Checks } from './check.ts';

const WEEK_MS = 7 * DAY_MS;
const FIRST_MONDAY = Date.parse(typedDay(START));

/** `saved` has the rows by the query of their period. `compared` waits for the next judgement. */
const filesOf = memoizeWeakly<Site, { readonly saved: Map<string, string[]>; readonly compared: Case[] }>(
  () => ({ saved: new Map(), compared: [] }),
);

export const THE_PAST_STAYS: Checks = {
  *'the evidence for a period that has ended never changes'({ site }) {
    yield* filesOf(site).compared.splice(0);
  },
};

export async function saveFinishedWeeks(site: Site): Promise<void> {
  for (let monday = FIRST_MONDAY; monday + WEEK_MS <= site.world.now; monday += WEEK_MS)
    await savePeriod(site, monday, monday + 6 * DAY_MS);
}

/** Only the first reading of a period is kept. */
export async function savePeriod(site: Site, firstDay: number, lastDay: number): Promise<void> {
  const { saved } = filesOf(site);
  const query = `from=${typedDay(firstDay)}&to=${typedDay(lastDay)}`;
  if (!saved.has(query)) saved.set(query, await readRows(site, query));
}

export async function readSavedPeriodsAgain(site: Site): Promise<void> {
  const { saved, compared } = filesOf(site);
  for (const [query, before] of saved) {
    const after = await readRows(site, query);
    const lost = before.find((row) => !after.includes(row)) ?? 'no row';
    const gained = after.find((row) => !before.includes(row)) ?? 'no row';
    if (before.length + after.length > 0)
      compared.push({
        isKept: before.join() === after.join(),
        fault: `the evidence for ${query} has lost ${lost}, and gained ${gained}`,
      });
  }
}

/** The version of an update that was held back may become known later, so it is left out. */
async function readRows({ readJson }: Site, query: string): Promise<string[]> {
  const { updates, fixes } = await readJson<Record<'updates' | 'fixes', object[]>>(
    `/security-updates/evidence?${query}`,
  );
  return [...updates, ...fixes].map((row) => JSON.stringify({ ...row, version: undefined })).toSorted();
}
