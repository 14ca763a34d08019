/** Promise 1: the evidence and the patch report of a period are the same whenever they are read after its end. */
import { memoizeWeakly } from '../../../../src/common/memoize.ts';
import { SavedReports } from '../../../support/saved-reports.ts';
import type { Site } from '../site/site.ts';
import { START } from '../site/start.ts';
import type { Case, Checks } from './check.ts';

export const savedReportsOf = memoizeWeakly<Site, SavedReports>(
  (site) =>
    new SavedReports(START, {
      control: () => site.daemon!.engine.control,
      readEvidence: ({ from, to }) => site.readJson(`/security-updates/evidence?from=${from}&to=${to}`),
      readPatchReport: (period) => site.readJson(`/patch-report?period=${period}`),
    }),
);

/** They wait for the next judgement. */
const casesOf = memoizeWeakly<Site, Record<'evidence' | 'patch report', Case[]>>(() => ({
  evidence: [],
  'patch report': [],
}));

export const THE_PAST_STAYS: Checks = {
  *'the evidence for a period that has ended never changes'({ site }) {
    yield* casesOf(site).evidence.splice(0);
  },
  *'the patch report of a period that has ended never changes'({ site }) {
    yield* casesOf(site)['patch report'].splice(0);
  },
};

export async function readSavedPeriodsAgain(site: Site): Promise<void> {
  for (const { name, report, before, after } of await savedReportsOf(site).readAgain()) {
    const lost = before.find((row) => !after.includes(row)) ?? 'no row';
    const gained = after.find((row) => !before.includes(row)) ?? 'no row';
    const fault = `${name} has lost ${lost}, and gained ${gained}`;
    casesOf(site)[report].push({ isKept: before.join() === after.join(), fault });
  }
}
