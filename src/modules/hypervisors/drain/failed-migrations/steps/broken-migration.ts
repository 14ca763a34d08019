/** Opens and ends the stop for a cloud in which live migration is broken. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { BROKEN_MIGRATION, causedBy } from '../../../harm/breakers/causes.ts';
import { endCause, openBreaker } from '../../../harm/breakers/steps/change-breakers.ts';
import { isMigrationBroken } from '../../../harm/breakers/steps/stopped-kernels.ts';
import {
  describeBrokenMigration,
  findBrokenMigration,
  type HostVersions,
  listInvolvedHosts,
} from '../../../harm/doubts/broken-migration.ts';
import { readStopAlarm } from '../../../harm/incidents/steps/read-alarm.ts';
import { LIVE_MIGRATION } from '../../../names/breakers.ts';
import { FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import { RECENT_UPDATES } from '../../../tables/security-updates.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { FAILED_DEPARTURES } from './record-departures.ts';

/** Call it in the step that adds a failed migration to the history of its server. */
export async function stopIfMigrationIsBroken(ctx: Context<unknown>, scope: StepScope): Promise<void> {
  const before = await scope.table(BREAKERS).get(LIVE_MIGRATION);
  if (before?.state === 'open') return;
  const broken = findBrokenMigration(await scope.table(SERVER_MOVES).all(), before);
  if (broken === undefined) return;
  const hosts = await Promise.all(
    listInvolvedHosts(broken.attempts).map((name) => readVersions(scope, name)),
  );
  const why = describeBrokenMigration(broken, hosts, ctx.zone ?? 'UTC');
  scope.log.warn(why);
  await openBreaker(scope, LIVE_MIGRATION, { why, run: ctx.runId, causes: causedBy([BROKEN_MIGRATION]) });
  for (const { server } of broken.attempts) scope.table(FAILED_DEPARTURES).delete(server);
  if (ctx.operators.length === 0) return;
  const alarm = await readStopAlarm(ctx, scope, LIVE_MIGRATION, 'live migration is broken');
  // Drains that open the stop at the same moment send one mail.
  scope.mail('broken migration', { ...alarm, id: `stop.live-migration.${broken.workedAt ?? 0}` });
}

async function readVersions({ table }: StepScope, name: string): Promise<HostVersions> {
  return {
    name,
    boot: (await table(WATCHED_MACHINES).get(name))?.boot,
    open: (await table(FIX_EVIDENCE).get(name))?.answer?.updates?.open ?? [],
    applied: (await table(RECENT_UPDATES).get(name)) ?? [],
  };
}

/** Call it when a server has been live-migrated, whichever job has asked for that. */
export async function endBrokenMigration(scope: StepScope): Promise<void> {
  if (!(await isMigrationBroken(scope))) return;
  await endCause(scope, BROKEN_MIGRATION);
  scope.log.info('Live migration works again, so drains are no longer stopped.');
}
