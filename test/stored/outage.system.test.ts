/** Whether this version ends the outages that a released version has planned, and keeps its records of the past. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { CAMPAIGN_JOB } from '../../src/modules/hypervisors/names/jobs.ts';
import { BATCHES } from '../../src/modules/hypervisors/tables/batches.ts';
import { MAIL_RECEIPTS } from '../../src/modules/openstack/owners/tables.ts';
import { listExemptions } from '../../src/modules/patching/actions/exemptions.ts';
import { powerOn } from '../../src/simulation/cloud/power.ts';
import { openTestBed, type TestBed } from '../support/engine.ts';
import { listMaintenances } from '../support/list-maintenances.ts';
import { readWholeEvidence } from '../support/whole-evidence.ts';
import { type Installation, OPERATORS, openInstallation } from './installation.ts';
import { expectMailsOnce, type Loaded, load, releasesWith, unfinished } from './next-release.ts';
import { inNovember, OPTIONS, openOutageSite, tendMaintenances } from './play-outage.ts';
import type { RuleSite } from './rule-site.ts';

describe.each(releasesWith('outage'))('the outages and records that %s has stored', (release) => {
  let testBed: TestBed;
  let site: RuleSite;
  let installation: Installation;
  let before: Loaded;

  beforeAll(async () => {
    testBed = await openTestBed();
    before = await load(testBed, release, 'outage');
    site = await openOutageSite(before.site, '14d');
    installation = await openInstallation(testBed, site, await ownJobs());
    await tendMaintenances(installation, site, inNovember(28, 18));
    powerOn(site.world, site.world.named('hv12'));
    await tendMaintenances(installation, site, inNovember(30, 22));
    await installation.engine.create({
      job: CAMPAIGN_JOB,
      options: OPTIONS,
      trigger: { kind: 'cron' },
      acting: false,
    });
    await tendMaintenances(installation, site, inNovember(30, 23));
  });
  afterAll(async () => {
    await installation?.engine.close();
    await testBed.close();
    await site?.close();
  });

  function hoursOf(what: string, host?: string): string[] {
    return site.cloud.log
      .filter(
        (event) => event.what === what && (!host || ('hypervisor' in event && event.hypervisor === host)),
      )
      .map(({ at }) => new Date(at).toISOString().slice(8, 13));
  }

  it('starts the servers that were off when the power is back, and tells their owners once', () => {
    expect([hoursOf('guest stopped'), hoursOf('guest started')]).toEqual([
      ['28T04', '28T04'],
      ['28T18', '28T18'],
    ]);
    const toOwners = installation.mails.filter(({ to }) => !to.includes(OPERATORS[0]!));
    expect(toOwners.map(({ to }) => to[0]!).toSorted()).toEqual([
      'alice@alpha.example',
      'frank@zeta.example',
    ]);
    expectMailsOnce(installation, before);
  });

  it('ends each outage at the time that was last given for it', async () => {
    expect([hoursOf('uncordoned', 'hv12'), hoursOf('uncordoned', 'hv03')]).toEqual([['28T18'], ['30T20']]);
    expect(site.world.listedOn('hv03').filter(({ domain }) => domain?.running)).toEqual([]);
    expect(await listMaintenances(installation.engine)).toEqual([]);
    expect(await unfinished(installation, before)).toEqual([]);
  });

  it('still reports the missed deadline, although the site now allows more time', async () => {
    const view = { now: site.world.now, zone: 'UTC', rule: undefined };
    const days = { from: '2026-11-23', to: '2026-11-27' };

    const { updates, note } = await readWholeEvidence(installation.engine.control, view, days);

    expect(note).toBeUndefined();
    expect(updates.filter(({ machine }) => machine === 'hv02')).toMatchObject([
      { package: 'kernel', state: 'late', due: '2026-11-24T12:00:00.000Z' },
    ]);
  });

  it('keeps a host in the batch of its firmware', async () => {
    const { batches } = (await installation.engine.control.row(BATCHES, 'hv04'))!;
    expect(batches).toEqual(['firmware of 2026-11-23']);
  });

  it('keeps both exemptions of one finding, and the receipts of mails to owners', async () => {
    const { control } = installation.engine;
    const exemptions = await listExemptions(control, new Date(inNovember(28, 12)));
    expect(exemptions.map(({ reason }) => reason)).toEqual([
      'the vendor has no fix',
      'not reachable from outside',
    ]);
    expect((await control.rows(MAIL_RECEIPTS)).size).toBe(2);
  });
});
