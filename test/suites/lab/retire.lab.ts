/** One command retires two hypervisors. `web` moves live, `idle` moves while it is stopped, and `db` prefers a restart. */
import { expect, it, onTestFinished } from 'vitest';
import { cloud, createServers, disabled, setMetadata, standing } from './support/cloud.ts';
import { HAS_NAMESPACES, serviceHost, until } from './support/lab.ts';
import { ALICE } from './support/owners.ts';
import { FIRST, PAIR, SECOND, setUpPair } from './support/pair.ts';

it.runIf(HAS_NAMESPACES)('empties a set of hypervisors for good, and moves each server once', async () => {
  const { site } = await setUpPair({ 'jobs.reboot-hypervisors.schedule': undefined });
  onTestFinished(() => site.close());
  const { web, db, idle } = await createServers({
    web: { on: FIRST, by: ALICE },
    db: { on: SECOND, by: ALICE },
    idle: { on: FIRST, by: ALICE, is: 'SHUTOFF' },
  });
  await setMetadata(db, { 'nightshift:drain': 'cold' });
  await site.startDaemon();

  const flags = ['--stop-servers', '--ignore-limits', '--outside-window', '--go'];
  await site.nightshift('drain', 'rack-b', '--by', '1h', '--reason', 'These machines are retired', ...flags);
  await until(async () => expect(await site.stages()).toEqual({ [FIRST]: 'ready', [SECOND]: 'ready' }));

  const kinds = await Promise.all(
    [web, db, idle].map(async (id) => (await cloud.migrations(id)).map(({ kind }) => kind)),
  );
  expect(kinds).toEqual([['live-migration'], ['migration'], ['migration']]);
  expect(await standing()).toEqual({
    web: expect.stringMatching(/^ACTIVE /),
    db: expect.stringMatching(/^ACTIVE /),
    idle: expect.stringMatching(/^SHUTOFF /),
  });
  expect(Object.keys(await disabled()).toSorted()).toEqual(PAIR.map(serviceHost));
  await until(() => expect(site.mailsTo(ALICE.email)).toHaveLength(2));
});
