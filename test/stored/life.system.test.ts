/** Whether this version finishes the retirement and the reinstallation that a released version has begun. */
import { expect, it, onTestFinished } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { openTestBed } from '../support/engine.ts';
import { listMaintenances } from '../support/list-maintenances.ts';
import { openInstallation } from './installation.ts';
import { expectMailsOnce, load, releasesWith, unfinished } from './next-release.ts';
import { listErased, OPTIONS, openLifeSite } from './play-life.ts';
import { inNovember, tendMaintenances } from './play-outage.ts';

it.each(releasesWith('life'))(
  'erases each host once, and empties the host that %s was retiring',
  async (release) => {
    const testBed = await openTestBed();
    const before = await load(testBed, release, 'life');
    const site = await openLifeSite(before.site);
    const installation = await openInstallation(testBed, site, await ownJobs());
    onTestFinished(async () => {
      await installation.engine.close();
      await testBed.close();
      await site.close();
    });
    const { world } = site;
    const retiring = world.named('hv09');
    const servers = world.aboard(retiring.host);
    expect([listErased(site).length, servers.length]).toEqual([1, 1]);

    await tendMaintenances(installation, site, inNovember(28, 13));

    expect(listErased(site).toSorted()).toEqual(OPTIONS.hosts);
    expect(site.cloud.log.flatMap((event) => (event.what === 'erased' ? event.servers : []))).toEqual([]);
    expect(OPTIONS.hosts.filter((name) => world.named(name).disabled)).toEqual([]);
    expect([retiring.disabled, world.aboard(retiring.host)]).toEqual([true, []]);
    expect(servers.filter(({ domain }) => !domain?.running)).toEqual([]);
    expect(await listMaintenances(installation.engine)).toMatchObject([
      { stage: 'ready', isRetirement: true },
    ]);
    expect(await unfinished(installation, before)).toEqual([]);
    expectMailsOnce(installation, before);
  },
);
