/** Releases up to 0.9.0 remembered in which night a mail had named a hypervisor. Format 2 remembers each fact instead. */

import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';

/** The keys of `since` are the code of an obstacle, which may be followed by the ID of a server. */
type OldAges = { readonly since: Readonly<Record<string, string>>; readonly reportedOn?: string };

export async function migrateMailedObstacles(data: StoredData): Promise<void> {
  const facts = listMailedFacts(await readStoredRows<OldAges>(data, 'obstacle-ages'));
  // The rows of this table are texts, and this one contains JSON. If it exists, a later mail has written it.
  const row = JSON.stringify(JSON.stringify(facts));
  if (Object.keys(facts).length > 0)
    await data.redis.hsetnx(`${data.prefix}:table:update-reminders`, 'morning mail', row);
  await rewriteRows<OldAges>(data, 'obstacle-ages', ({ since }) => ({ since }));
}

/** The obstacles of a hypervisor count as told in the night in which it was named. */
export function listMailedFacts(ages: ReadonlyMap<string, OldAges>): Record<string, string> {
  const facts = [...ages].flatMap(([name, { since, reportedOn }]) =>
    reportedOn === undefined
      ? []
      : Object.keys(since).map((key) => [`${name} ${key.split(' ')[0]}`, reportedOn] as const),
  );
  return Object.fromEntries(facts);
}
