/**
 * Ends a step whose updates may conflict with those of other runs. After a conflict, the steps of this process that update
 * the table take turns, so each is sent at most twice. Conflicts with other daemons are retried after a random pause.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { memoizeWeakly } from '../../../common/memoize.ts';
import { backoffMs, withJitter } from '../../../common/time/backoff.ts';
import type { ScriptResult } from '../redis/scripts.ts';
import { repeatUpdates, type TableWrite } from '../tables.ts';

type Send = (writes: readonly TableWrite[]) => Promise<ScriptResult>;

const PAUSES = { firstMs: 10, maxMs: 1000 };

/** The last turn in the queue of each table that has one. */
const queuesOn = memoizeWeakly<Redis, Map<string, Promise<unknown>>>(() => new Map());

export async function commitWrites(redis: Redis, writes: readonly TableWrite[], send: Send): Promise<void> {
  const queues = queuesOn(redis);
  const queued = writes.find(({ table, basis }) => basis !== undefined && queues.has(table))?.table;
  const table = queued ?? findConflict(await send(writes));
  if (table === undefined) return;
  const turn = Promise.resolve(queues.get(table)).then(() => repeatUntilAccepted(writes, table, send));
  const ended = turn.catch(() => {});
  queues.set(table, ended);
  await turn.finally(() => queues.get(table) === ended && queues.delete(table));
}

async function repeatUntilAccepted(first: readonly TableWrite[], changed: string, send: Send): Promise<void> {
  let writes = first;
  let table: string | undefined = changed;
  for (let tries = 0; table !== undefined; tries += 1) {
    // The other daemon works in real time, also during a rehearsal.
    if (tries > 0) await sleep(withJitter(backoffMs(PAUSES, tries), Math.random()));
    writes = await repeatUpdates(writes, table);
    table = findConflict(await send(writes));
  }
}

/** Redis writes nothing if a row has changed since the step updated it, and names the table. */
function findConflict({ verdict, rest }: ScriptResult): string | undefined {
  return verdict === 'CHANGED' ? (rest[0] as string) : undefined;
}
