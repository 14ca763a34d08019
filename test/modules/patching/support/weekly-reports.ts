/** Gives a site of several months hypervisors that are late, and checks that both reports of each finished week stay. */
import { expect } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { readView } from '../../../../src/modules/hypervisors/actions/read-view.ts';
import { CAMPAIGN_JOB } from '../../../../src/modules/hypervisors/names/jobs.ts';
import type { FindingsContext } from '../../../../src/modules/patching/actions/open-findings.ts';
import { readPatchReport } from '../../../../src/modules/patching/actions/read-patch-report.ts';
import { hypervisor } from '../../../support/builders.ts';
import { FakeHost } from '../../../support/fake-host.ts';
import { SavedReports } from '../../../support/saved-reports.ts';
import { readWholeEvidence } from '../../../support/whole-evidence.ts';
import type { PatchedSite } from './patching.ts';

type Engine = Awaited<ReturnType<PatchedSite['process']>>['engine'];

/** By week, from 1. A kernel comes in every week. hv1 boots it a week later, which is late, and the others never do. */
const EVENTS: Readonly<Record<number, (site: PatchedSite) => unknown>> = {
  3: ({ cloud }) => cloud.hosts.delete('hv2'),
  4: ({ cloud }) => cloud.hosts.get('hv3')!.updateService('waits for a disk'),
  5: ({ cloud }) => (cloud.hosts.get('hv1')!.kernel = '6.1.0-18'),
  6: (site) => (site.patchWithin = '30d'),
  7: (site) => (site.patchWithin = undefined),
};

/** The site's process needs the job `reboot-hypervisors`. Its first week is that of `site.now`. */
export function openWeeklyReports(site: PatchedSite, engine: Engine, context: () => FindingsContext) {
  const { cloud } = site;
  const start = site.now.getTime();
  site.patchWithin = '3d';
  for (const name of ['hv2', 'hv3']) cloud.hosts.set(name, new FakeHost(cloud, hypervisor(name)));
  const reports = new SavedReports(start, {
    control: () => engine.control,
    readPatchReport: (period) => readPatchReport({ period }, context()),
    async readEvidence(period) {
      const config = { timezone: 'UTC', jobs: {}, patchWithin: site.patchWithin };
      const view = await readView(engine, { config, now: site.now });
      return readWholeEvidence(engine.control, view, period);
    },
  });
  let checkedWeek = 0;

  async function checkHypervisors(week: number): Promise<void> {
    const hv1 = cloud.hosts.get('hv1')!;
    if (week > 1) hv1.kernel = hv1.next;
    for (const host of cloud.hosts.values()) host.next = `6.1.0-${27 + week}`;
    EVENTS[week]?.(site);
    const run = await engine.create({
      job: CAMPAIGN_JOB,
      options: {},
      trigger: { kind: 'cron' },
      acting: false,
    });
    await engine.workRunTree(run);
    expect(await engine.runs.get(run)).toMatchObject({ state: 'succeeded' });
  }

  return {
    /** Call it after every run. The first call in a week saves the week before, and then checks the hypervisors. */
    async save(): Promise<void> {
      const now = site.now.getTime();
      await reports.saveFinishedWeeks(now);
      const week = Math.floor((now - start) / (7 * DAY_MS)) + 1;
      if (week > checkedWeek) await checkHypervisors((checkedWeek = week));
    },
    /** Returns how many of the compared rows were about late servers, and about late hypervisors. */
    async expectUnchanged(): Promise<Record<'servers' | 'hypervisors', number>> {
      const comparisons = await reports.readAgain();
      for (const { name, before, after } of comparisons) expect(after, name).toEqual(before);
      const count = (pattern: RegExp) =>
        comparisons.flatMap(({ before }) => before).filter((row) => pattern.test(row)).length;
      return { servers: count(/^late /), hypervisors: count(/"state":"(late|overdue)"/) };
    },
  };
}
