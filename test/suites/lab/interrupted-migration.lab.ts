/** A migration ends while no daemon is running. The next daemon learns from Nova when the server has arrived. */
import { expect, it, onTestFinished } from 'vitest';
import { SERVER_MOVES } from '../../../src/modules/hypervisors/tables/servers.ts';
import { WATCHED_SERVERS } from '../../../src/modules/hypervisors/tables/watched-servers.ts';
import { cloud, createServers, migrationOf } from './support/cloud.ts';
import { HYPERVISORS, resetLab, setMigrations, until } from './support/lab.ts';
import { Site } from './support/site.ts';

const [HV01] = HYPERVISORS;

it("dates the move and its watch from the server's arrival, and not from the daemon's return", async () => {
  resetLab();
  const { web } = await createServers({ web: { on: HV01 } });
  setMigrations({ [web]: 10 });
  const site = new Site();
  onTestFinished(() => site.close());
  const daemon = await site.daemon();
  const campaign = await site.start('--option', `hosts=${HV01}`);
  await migrationOf(web);

  await daemon.kill();
  const killedAt = Date.now();
  await until(async () => expect(await cloud.migrations(web)).toMatchObject([{ status: 'completed' }]));
  await site.daemon();
  const returnedAt = Date.now();
  await site.reached(campaign, 'succeeded');

  const [move] = (await site.row(SERVER_MOVES, web))!;
  expect(await cloud.migrations(web)).toMatchObject([{ updatedAt: new Date(move!.endedAt).toISOString() }]);
  expect(move!.endedAt).toBeGreaterThan(killedAt);
  expect(move!.endedAt).toBeLessThan(returnedAt);
  expect(await site.row(WATCHED_SERVERS, web)).toMatchObject({ since: move!.endedAt });
});
