/** Up to 0.10.0, a deadline counted only while a run of `watch-deadline` reported on it. Now its row alone counts. */

import { shortName } from '../../../common/names.ts';
import { readStoredRows, type StoredData } from '../../stored-data.ts';
import { isOpen } from './stored-runs.ts';

type OldDeadline = {
  readonly by: string;
  readonly at: number;
  readonly due?: readonly string[];
  readonly since?: number;
};

type OldFixWatch = { readonly run?: string; readonly met?: string };

export async function convertDeadlines(data: StoredData): Promise<void> {
  const table = `${data.prefix}:table:deadlines`;
  const names = [...(await readStoredRows(data, 'hypervisors')).keys()].toSorted();
  for (const [run, { by, at, due = [], since }] of await readStoredRows<OldDeadline>(data, 'deadlines')) {
    if (since !== undefined) continue;
    const { isWatching, startedAt, hosts } = await readWatch(data, run);
    const isCovered = (name: string): boolean =>
      isWatching && (hosts.length === 0 || hosts.some((typed) => shortName(typed) === shortName(name)));
    // Only the journal knows which of the other hypervisors are done, and those must not become due again.
    const covered = (due.length > 0 ? due : names).filter(isCovered);
    const key = new Date(at).toISOString();
    const twin = JSON.parse((await data.redis.hget(table, key)) ?? '{}') as { hosts?: []; due?: [] };
    const row = {
      by,
      at,
      since: startedAt,
      hosts: [...new Set([...covered, ...(twin.hosts ?? [])])],
      due: [...new Set([...due.filter(isCovered), ...(twin.due ?? [])])],
    };
    await data.redis.multi().hset(table, key, JSON.stringify(row)).hdel(table, run).exec();
  }
}

export async function convertFixWatches(data: StoredData): Promise<void> {
  const { redis, prefix, now } = data;
  for (const [id, { run, met }] of await readStoredRows<OldFixWatch>(data, 'fix-watches')) {
    if (run === undefined) continue;
    // The evidence has been sent, and must not be sent again.
    const report = { situation: `met ${met}`, night: now.toISOString().slice(0, 10) };
    if (met !== undefined) await redis.hsetnx(`${prefix}:table:deadline-reports`, id, JSON.stringify(report));
    const { isWatching, startedAt } = await readWatch(data, run);
    if (isWatching) await redis.hset(`${prefix}:table:fix-watches`, id, JSON.stringify({ since: startedAt }));
    else await redis.hdel(`${prefix}:table:fix-watches`, id);
  }
}

async function readWatch({ redis, prefix, now }: StoredData, id: string) {
  const key = `${prefix}:run:${id}`;
  const fields = await redis.hgetall(key);
  const { hosts = [] } = JSON.parse(fields.options ?? '{}') as { readonly hosts?: readonly string[] };
  const isWatching = isOpen({ id, key, fields }) && fields.cancel === undefined;
  return { isWatching, startedAt: Number(fields.createdAt ?? now), hosts };
}
