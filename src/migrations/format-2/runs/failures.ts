/** Converts the lists of open failures, and the dismissals of failures. */

import { readStoredRows, type StoredData } from '../../stored-data.ts';

export async function convertFailures(data: StoredData): Promise<void> {
  const { redis, prefix } = data;
  // Earlier releases stored a dismissal under the name of the job.
  const dismissals = `${prefix}:table:dismissed-failures`;
  for (const [key, run] of await readStoredRows<string>(data, 'dismissed-failures'))
    if (key !== run)
      await redis.multi().hset(dismissals, run, JSON.stringify(run)).hdel(dismissals, key).exec();

  // Releases up to 0.4.0 made no entry for a run as a whole.
  const pages: string[][] = await redis.scanStream({ match: `${prefix}:alert:*`, count: 5000 }).toArray();
  for (const key of pages.flat()) {
    const { run, ...others } = await redis.hgetall(key);
    if (run !== undefined && !Object.keys(others).some((field) => field.startsWith('target ')))
      await redis.hset(key, `target \t${run}`, `- ${run}`);
  }
}
