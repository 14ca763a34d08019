/** One command retires two hypervisors. `web` moves live, `idle` moves while it is stopped, and `db` prefers a restart. */
import { expect, it, onTestFinished } from 'vitest';
import { installDebian } from './support/archive.ts';
import { cloud, createServers, disabled, setMetadata, standing } from './support/cloud.ts';
import { setUpLabSite } from './support/daemon-site.ts';
import { HAS_NAMESPACES, HYPERVISORS, resetLab, serviceHost, until } from './support/lab.ts';
import { ALICE } from './support/owners.ts';

/** All three are in one zone. Zed does not say whether a server may leave its zone, so none does. */
const [FIRST, SECOND, REMAINING] = HYPERVISORS;
const RETIRED = [FIRST, SECOND];

it.runIf(HAS_NAMESPACES)('empties a set of hypervisors for good, and moves each server once', async () => {
  const machines = [FIRST, SECOND, REMAINING] as const;
  resetLab();
  await installDebian(machines);
  const edits = { 'jobs.reboot-hypervisors.schedule': undefined, 'jobs.drain-hypervisor': { armed: true } };
  const site = await setUpLabSite({ machines, edits });
  onTestFinished(() => site.close());
  const { web, db, idle } = await createServers({
    web: { on: FIRST, by: ALICE, zone: 'az1' },
    db: { on: SECOND, by: ALICE, zone: 'az1' },
    idle: { on: FIRST, by: ALICE, zone: 'az1', is: 'SHUTOFF' },
  });
  await setMetadata(db, { 'nightshift:drain': 'cold' });
  await site.startDaemon();

  const flags = ['--stop-servers', '--ignore-limits', '--outside-window', '--go'];
  await site.nightshift(
    'drain',
    ...RETIRED,
    '--by',
    '1h',
    '--reason',
    'These machines are retired',
    ...flags,
  );
  await until(async () => expect(await site.stages()).toEqual({ [FIRST]: 'ready', [SECOND]: 'ready' }));

  const kinds = await Promise.all(
    [web, db, idle].map(async (id) => (await cloud.migrations(id)).map(({ kind }) => kind)),
  );
  expect(kinds).toEqual([['live-migration'], ['migration'], ['migration']]);
  expect(await standing()).toEqual({
    web: `ACTIVE on ${REMAINING}`,
    db: `ACTIVE on ${REMAINING}`,
    idle: `SHUTOFF on ${REMAINING}`,
  });
  expect(Object.keys(await disabled()).toSorted()).toEqual(RETIRED.map(serviceHost));
  await until(() => expect(site.mailsTo(ALICE.email)).toHaveLength(2));
});
