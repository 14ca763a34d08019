/** Whether work on single hypervisors that a released version has begun is finished by this one. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { listBreakers, resetBreaker } from '../../src/core/actions/breakers.ts';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { listOrphans, syncOrphans } from '../../src/core/orphans/find-orphans.ts';
import { undrain } from '../../src/modules/hypervisors/actions/maintenance.ts';
import { DEADLINES } from '../../src/modules/hypervisors/tables/deadlines.ts';
import { openTestBed, type TestBed } from '../support/engine.ts';
import { listMaintenances } from '../support/list-maintenances.ts';
import { type Installation, openInstallation } from './installation.ts';
import { type MaintenanceSite, openMaintenanceSite } from './maintenance-site.ts';
import {
  answerUntil,
  expectMailsOnce,
  HOUR_MS,
  KIM,
  LAST_OF_FORMAT_1,
  type Loaded,
  listRetired,
  load,
  REPLAYED,
  releasesWith,
  tendRetiredRuns,
  unfinished,
} from './next-release.ts';
import { begin } from './play-maintenance.ts';

const HUNG = 'reboot-hypervisors~20261123T220000Z';

/** No daemon is watching here, so a person ends the maintenance that the migration has stored. */
async function endMaintenance({ engine }: Installation, { world }: MaintenanceSite): Promise<void> {
  await undrain('hv06', KIM, {
    engine,
    control: engine.control,
    by: 'kim',
    now: new Date(world.now),
    zone: 'UTC',
  });
}

describe.each(REPLAYED)('maintenance that was under way when %s was stored', (release) => {
  let testBed: TestBed;
  let site: MaintenanceSite;
  let installation: Installation;
  let before: Loaded;

  beforeAll(async () => {
    testBed = await openTestBed();
    before = await load(testBed, release, 'maintenance');
    site = await openMaintenanceSite(before.site);
    site.world.advance(site.world.now + HOUR_MS / 6);
    installation = await openInstallation(testBed, site, await ownJobs());
    site.manager.lock(false);
    await answerUntil(installation, Date.UTC(2026, 10, 24, 22));
    const { control } = installation.engine;
    await control.resume(`${HUNG}~hv02`, KIM);
    for (const { name } of await listBreakers(control))
      await resetBreaker(control, { name, ...KIM }, new Date(site.world.now));
    await answerUntil(installation, Date.UTC(2026, 10, 25, 9));
    await endMaintenance(installation, site);
    await answerUntil(installation, Date.UTC(2026, 10, 25, 22));
    await begin(installation, site, 'reboot-hypervisors', { hosts: ['hv03'] });
    await answerUntil(installation, Date.UTC(2026, 10, 26, 12));
  });
  afterAll(async () => {
    await installation?.engine.close();
    await testBed.close();
    await site?.close();
  });

  it('completes all runs that an earlier release stored, except a campaign in which a hypervisor hung', async () => {
    expect(await unfinished(installation, before)).toEqual([expect.stringMatching(`^${HUNG} failed`)]);
  });

  it('returns every hypervisor to service after continuing maintenance from an earlier release', async () => {
    const { cloud } = site.clients('audit-cloud', (work) => work);
    for (const name of ['hv02', 'hv03', 'hv06'])
      expect((await cloud.service(name)).disabled, name).toBeUndefined();
  });

  it('repeats no finished step when continuing maintenance from an earlier release', () => {
    expect(site.resets).toEqual(['hv02']);
    const booted = site.cloud.log.flatMap((each) => (each.what === 'booted' ? [each.hypervisor] : []));
    expect(booted).toEqual(['hv02', 'hv03']);
    expect(site.manager.told.slice(0, 6)).toEqual([
      'apply configuration',
      'reconciler sync',
      'apply operator -u osism -l hv1',
      'apply bootstrap -l hv1',
      'apply nova -l hv1',
      'apply facts',
    ]);
  });

  it('keeps the deadline that a run was watching, and says when it is done', async () => {
    const retired = await listRetired(installation);
    if (release === LAST_OF_FORMAT_1) expect(retired).toContain('watch-deadline cancelled');
    else expect(retired).toEqual([]);
    expect(installation.mails.filter(({ text }) => text.includes('Reboots due Sat 28 Nov'))).toHaveLength(1);
  });

  it('sends each mail once when continuing maintenance from an earlier release', () =>
    expectMailsOnce(installation, before));
});

it.each(releasesWith('maintenance').filter((release) => !REPLAYED.includes(release)))(
  'stores the maintenance of %s, and leaves its failed reboot to a person, who can end both',
  async (release) => {
    const testBed = await openTestBed();
    const before = await load(testBed, release, 'maintenance');
    const site = await openMaintenanceSite(before.site);
    const installation = await openInstallation(testBed, site, await ownJobs());
    onTestFinished(async () => {
      await installation.engine.close();
      await testBed.close();
      await site.close();
    });
    const { engine } = installation;
    const areDisabled = () => ['hv02', 'hv06'].map((name) => site.world.named(name).disabled);
    site.manager.lock(false);

    await tendRetiredRuns(installation, testBed.stateDir);
    await answerUntil(installation, site.world.now + 3 * HOUR_MS);

    expect(areDisabled()).toEqual([true, true]);
    expect(await listRetired(installation)).toEqual(expect.arrayContaining(['reboot-hypervisor failed']));
    expect(await listMaintenances(engine)).toMatchObject([{ hypervisor: 'hv06', state: 'empty', by: 'kim' }]);

    for (const { id } of await engine.runs.list({ state: 'needs-decision' }))
      await engine.control.resume(id, KIM);
    await answerUntil(installation, site.world.now + 2 * HOUR_MS);
    const trigger = { kind: 'cli', by: 'kim' } as const;
    await engine.create({ job: 'return-orphan', options: { hypervisor: 'hv02' }, trigger, acting: true });
    await endMaintenance(installation, site);
    await answerUntil(installation, site.world.now + 2 * HOUR_MS);
    await syncOrphans(engine, testBed.stateDir);

    expect((await unfinished(installation, before)).filter((run) => !run.startsWith(HUNG))).toEqual([]);
    expect([...(await engine.control.rows(DEADLINES)).values()]).toMatchObject([{ by: '4d', due: ['hv03'] }]);
    expect(areDisabled()).toEqual([false, false]);
    expect(await listOrphans(engine, testBed.stateDir)).toEqual([]);
    expect(site.resets).toEqual(['hv02']);
    expectMailsOnce(installation, before);
  },
);
