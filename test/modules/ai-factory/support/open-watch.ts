/** A daemon that watches announcements, and what it has stored and mailed. */
import { RELEASES, type ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { RELEASE_PLANS, type UpdatePlan } from '../../../../src/modules/ai-factory/update/plan-format.ts';
import type { TestBed } from '../../../support/engine.ts';
import { toldAt, WatchedSite, watchOnce } from './release-watch.ts';

export async function openWatch(testBed: TestBed, site = new WatchedSite('one')) {
  const living = await site.process(testBed);
  return {
    site,
    living,
    watch: (asked?: Parameters<typeof watchOnce>[1]) => watchOnce(living, asked),
    cases: async () => Object.fromEntries(await living.engine.control.rows<ReleaseRecord>(RELEASES)),
    plans: async () => Object.fromEntries(await living.engine.control.rows<UpdatePlan>(RELEASE_PLANS)),
    subjects: async () => (await toldAt(testBed, site.place)).map(({ subject }) => subject),
  };
}
