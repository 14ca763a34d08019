/** Whether the return of an orphaned hypervisor that a released version has begun is finished by this one. */
import { expect, it, onTestFinished } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { listOrphans, syncOrphans } from '../../src/core/orphans/find-orphans.ts';
import { openTestBed } from '../support/engine.ts';
import { openInstallation } from './installation.ts';
import { openMaintenanceSite } from './maintenance-site.ts';
import { answerUntil, HOUR_MS, load, releasesWith, UNCONVERTED, unfinished } from './next-release.ts';
import { KILLED } from './play-orphan.ts';

it.each(releasesWith('orphan'))('returns the orphaned hypervisor that %s was returning', async (release) => {
  const testBed = await openTestBed();
  const before = await load(testBed, release, 'orphan');
  const site = await openMaintenanceSite(before.site);
  const installation = await openInstallation(testBed, site, await ownJobs());
  onTestFinished(async () => {
    await installation.engine.close();
    await testBed.close();
    await site.close();
  });
  expect(await listOrphans(installation.engine, testBed.stateDir)).not.toEqual([]);

  await answerUntil(installation, site.world.now + HOUR_MS);
  await syncOrphans(installation.engine, testBed.stateDir);

  const isRetired = !UNCONVERTED.includes(release);
  const killed = await installation.engine.runs.get(KILLED);
  expect([killed?.state, killed?.retired !== undefined]).toEqual(['cancelled', isRetired]);
  expect(await unfinished(installation, before)).toEqual(
    isRetired ? [] : [expect.stringMatching(`^${KILLED} cancelled`)],
  );
  expect(await listOrphans(installation.engine, testBed.stateDir)).toEqual([]);
  expect(site.world.named('hv06').disabled).toBe(false);
});
