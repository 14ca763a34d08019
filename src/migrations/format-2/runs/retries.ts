/** Links runs with their retries. Earlier releases named the retried run only in the audit trail. */

import type { StoredData } from '../../stored-data.ts';

const ENTRIES_AT_ONCE = 1000;

export async function linkRetries(data: Pick<StoredData, 'redis' | 'prefix'>): Promise<void> {
  const { redis, prefix } = data;
  // The activity is kept for a year, but the first releases wrote only the audit trail.
  const retried = new Map([...(await readRetries(data, 'activity')), ...(await readRetries(data, 'audit'))]);
  const firstOf = (id: string): string => (retried.has(id) ? firstOf(retried.get(id)!) : id);
  for (const [first, retries] of Map.groupBy(retried.keys(), firstOf)) {
    const family = [first, ...retries];
    for (const id of family) {
      const key = `${prefix}:run:${id}`;
      if ((await redis.exists(key)) === 0) continue;
      await redis.hset(key, {
        family: JSON.stringify(family),
        ...(id !== first && { retryOf: retried.get(id) }),
      });
    }
  }
}

/** Each retry that made changes with the run that it retried, oldest first. */
async function readRetries(
  { redis, prefix }: Pick<StoredData, 'redis' | 'prefix'>,
  stream: string,
): Promise<[retry: string, retried: string][]> {
  const found: [string, string][] = [];
  for (let start = '-'; ;) {
    const entries = await redis.xrange(`${prefix}:${stream}`, start, '+', 'COUNT', ENTRIES_AT_ONCE);
    for (const [, [, run = '', , act, , , , why = '']] of entries) {
      const retried = act === 'create' ? /^retry of (\S+): /.exec(why)?.[1] : undefined;
      // People can type such a reason too, so it must name another run of the same job.
      if (retried !== undefined && retried !== run && jobOf(retried) === jobOf(run))
        found.push([run, retried]);
    }
    if (entries.length < ENTRIES_AT_ONCE) return found;
    start = `(${entries.at(-1)![0]}`;
  }
}

function jobOf(run: string): string | undefined {
  return run.split('~')[0];
}
