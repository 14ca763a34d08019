/** Whether updates that a released version has begun are finished by this one. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { handbackDir, handbackIn } from '../../src/core/installation/handback.ts';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { listOrphans, syncOrphans } from '../../src/core/orphans/find-orphans.ts';
import { ALL } from '../modules/osism/jobs/support/osism-upgrade.ts';
import { openTestBed, type TestBed } from '../support/engine.ts';
import { type Installation, openInstallation } from './installation.ts';
import {
  answerUntil,
  expectMailsOnce,
  HOUR_MS,
  KIM,
  type Loaded,
  load,
  releasesWith,
  unfinished,
} from './next-release.ts';
import { openUpdatesSite, type UpdatesSite } from './updates-site.ts';

/** All upgrades of these releases are retired. */
const OLDEST = ['0.1.0', '0.2.0', '0.3.0', '0.4.0'];
/** Of the later ones, only `roll-services` is. */
const RETIRED = [...OLDEST, '0.5.0', '0.6.0', '0.7.0'];
const SESSIONS = 'sessions of Backend.AI';
const ACCEPT_SESSIONS = 'ssh manager1 backend.ai mgr etcd put manager/status running';
const THURSDAY_NOON = Date.UTC(2026, 10, 26, 12);

describe.each(releasesWith('updates'))('updates that were half-way when %s was stored', (release) => {
  const startsAgain = OLDEST.includes(release);
  let testBed: TestBed;
  let site: UpdatesSite;
  let installation: Installation;
  let before: Loaded;
  let retired: string[];

  beforeAll(async () => {
    testBed = await openTestBed();
    // Real sites have this file, but the samples were stored without it.
    const handback = handbackIn(handbackDir(testBed.stateDir), 'upgrade-backend-ai~20261124T120000Z');
    before = await load(testBed, release, 'updates', () => handback.write(SESSIONS, [ACCEPT_SESSIONS]));
    site = await openUpdatesSite(before.site);
    site.world.advance(site.world.now + HOUR_MS / 6);
    installation = await openInstallation(testBed, site, await ownJobs());
    site.manager.lock(false);
    await syncOrphans(installation.engine, testBed.stateDir);
    await installation.engine.sendMails();
    // An operator starts the retired runs again, oldest first.
    const { runs, control } = installation.engine;
    retired = (await runs.list({ state: 'needs-decision' })).map(({ id }) => id).toReversed();
    for (const id of retired) await control.resume(id, KIM);
    await answerUntil(installation, THURSDAY_NOON);
  });
  afterAll(async () => {
    await installation?.engine.close();
    await testBed.close();
    site?.close();
  });

  it('tells the operators how to go on with each run that is too old to continue', () => {
    expect(retired.length > 0).toBe(RETIRED.includes(release));
    const told = installation.mails.filter(({ subject }) => subject.includes('was retired by an upgrade'));
    for (const id of retired)
      expect(told.map(({ text }) => text).join()).toContain(`nightshift resume ${id}`);
  });

  it('completes all update runs that an earlier release stored, or their successors', async () => {
    expect(await unfinished(installation, before)).toEqual([]);
  });

  it.runIf(startsAgain)(
    'tells the operators that Backend.AI still refuses sessions, and how to end that',
    async () => {
      const mailAbout = (subject: string) =>
        installation.mails.find((mail) => mail.subject.includes(subject))?.text;

      expect(mailAbout('upgrade-backend-ai was retired')).toContain('nightshift orphan list');
      expect(mailAbout('orphan')).toContain(SESSIONS);
      expect(await listOrphans(installation.engine, testBed.stateDir)).toMatchObject([
        { subject: SESSIONS, lines: [ACCEPT_SESSIONS] },
      ]);
    },
  );

  it('restarts, installs and migrates nothing twice, and repeats no step of a run that continues', () => {
    const { machines, manager, operators, bastion, cluster, releases } = site;
    const done = {
      machines: machines.actions,
      osism: manager.told,
      operators: operators.actions,
      bastion: bastion.commands(),
      // Packages are installed side by side.
      backendAi: cluster.read('acts').toSorted(),
      fetched: releases.fetched,
    };
    const components = ['agent', 'manager', 'webserver'];
    // Once before the database is saved, and once more after what a person has done.
    const stops = [...components, ...components, ...(startsAgain ? components : [])];
    expect(done).toEqual({
      machines: ['reboot ctl2', 'restart ctl3', 'restart ctl1'],
      // A new run begins with the first play, as its mail has said.
      osism: [...(startsAgain ? ALL.slice(0, 2) : []), ...ALL],
      operators: [
        'patch openstack {"targetVersion":"18.0.4"}',
        'create nightshift-ovn-18-0-4-a1',
        'create nightshift-update-services-18-0-4-a1',
        startsAgain
          ? expect.stringMatching(/^create nightshift-update-system-/)
          : 'create nightshift-update-system-20261124t220900z-a1',
      ],
      bastion: [
        '3.0.0 --bootstrap --tags docker-registry',
        '3.0.0 --upgrade',
        '3.0.0 --check',
        // A new run asks again which components to update, and this time nobody adds the management cluster.
        ...(startsAgain ? [] : ['3.0.0 --tags management']),
        '3.0.0 --tags management-provision',
        '3.0.0 --tags provision',
      ],
      backendAi: [
        'install backend.ai-accelerator-cuda-open==24.09.0',
        ...components.map((name) => `install backend.ai-${name}==24.09.0`),
        'migrate r3',
        'migrate r5',
        'save the database',
        'sessions frozen',
        // A new run makes its own backup, and leaves frozen what it has found frozen.
        startsAgain ? 'save the database' : 'sessions running',
        ...components.map((name) => `start backendai-${name}`),
        ...stops.map((name) => `stop backendai-${name}`),
      ].toSorted(),
      fetched: [],
    });
  });

  it('sends each mail exactly once when continuing updates from an earlier release', () =>
    expectMailsOnce(installation, before));
});
