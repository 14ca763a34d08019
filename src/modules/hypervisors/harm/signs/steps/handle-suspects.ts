/** Tells the operators of suspected servers, and keeps runs from disturbing them. For use inside a step. */

import { joinClauses } from '../../../../../common/text/sentence.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Mail } from '../../../../../core/engine/job.ts';
import { isSuspect, type Suspect, WATCHED_SERVERS } from '../../../tables/watched-servers.ts';
import { readAlarmSection } from '../../incidents/steps/read-alarm.ts';
import { describeSuspects, endOfSuspicionMail, suspicionMail } from '../describe-signs.ts';
import {
  listHeldBreakers,
  listNewsForOperators,
  listUntoldSuspects,
  mayBeHarmed,
  whoShouldHear,
} from '../suspects.ts';
import { openStops, readWatchedServers } from './record-signs.ts';

/** Operators hear of the end of a suspicion only if they have heard of its start. Returns whether anything was due. */
export async function reportSuspects(
  ctx: Context<unknown>,
  scope: StepScope,
  { areOwnersMailed }: { readonly areOwnersMailed: boolean },
): Promise<boolean> {
  const now = scope.now().getTime();
  // Steps that ran side by side have each seen only their own suspect.
  if ((await readWatchedServers(scope)).some(({ suspicion }) => suspicion?.told === 'nobody'))
    await openStops(scope);
  const untold = listUntoldSuspects(await readWatchedServers(scope), now);
  for (const { id, suspicion } of untold) {
    const told = whoShouldHear(suspicion, now);
    await scope
      .table(WATCHED_SERVERS)
      .update(id, (row) => (row?.suspicion ? { ...row, suspicion: { ...row.suspicion, told } } : row));
  }
  const breakers = await scope.table(BREAKERS).all();
  const send = (key: string, suspects: readonly Suspect[], write: () => Mail): void => {
    // Runs that notice the same suspects at the same moment send one mail.
    const [first] = suspects.map(({ id, suspicion }) => `${id}.${suspicion.noticedAt}`).toSorted();
    if (first === undefined || ctx.operators.length === 0) return;
    scope.mail(key, {
      ...write(),
      id: `${key}.${first}.${suspects.length}`,
    });
  };
  const { begun, doubts, ended } = listNewsForOperators(untold, { now, areOwnersMailed });
  const incidents = await readAlarmSection(ctx, scope, { suspects: begun });
  const held = new Set(ended.flatMap((suspect) => listHeldBreakers(suspect, breakers)));
  send('suspicion', begun, () => suspicionMail(ctx, begun, incidents));
  send('doubt', doubts, () => suspicionMail(ctx, doubts));
  send('end-of-suspicion', ended, () => endOfSuspicionMail(ctx, ended, [...held].toSorted()));
  return untold.length > 0;
}

/** A move or a restart would destroy the evidence, and perhaps what is left of the guest's work. */
export async function whySuspectsMustStay(
  { table }: Pick<StepScope, 'table'>,
  guests: readonly { readonly id: string }[],
): Promise<string | undefined> {
  const rows = await Promise.all(guests.map(({ id }) => table(WATCHED_SERVERS).get(id)));
  if (!rows.some(isSuspect)) return undefined;
  const breakers = await table(BREAKERS).all();
  const suspects = rows.filter((row) => mayBeHarmed(row, breakers));
  if (suspects.length === 0) return undefined;
  return joinClauses(
    describeSuspects(suspects),
    'Nightshift does not move or restart such a server, so the drain has to wait for its repair',
  );
}
