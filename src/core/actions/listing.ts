/** Searching, sorting and paging for actions that list many rows. */

import { setImmediate } from 'node:timers/promises';
import { z } from 'zod';
import { formatCount } from '../../common/format.ts';
import { compareText } from '../../common/text/compare-text.ts';
import { integerUpTo } from './action.ts';

const DEFAULT_LIMIT = 100;
const BATCH_SIZE = 500;
export const Filter = z.string().trim().min(1).max(300).optional();
export const Named = z.object({ id: z.string(), name: z.string() });
export const PAGE_FIELDS = {
  limit: integerUpTo(10_000, DEFAULT_LIMIT).describe('The number of rows on each page'),
  page: integerUpTo(1_000_000, 1).describe('The number of the page to show'),
};

export function searchFor(search: string): (text: string | undefined) => boolean {
  const wanted = search.toLowerCase();
  return (text) => text?.toLowerCase().includes(wanted) ?? false;
}

export function pageOf<Row>(rows: readonly Row[], { limit = DEFAULT_LIMIT, page = 1 }): Row[] {
  return rows.slice((page - 1) * limit, page * limit);
}

export function formatPage(noun: string, total: number, { limit = DEFAULT_LIMIT, page = 1 }): string {
  const pages = Math.ceil(total / limit);
  const position = pages === 1 && page === 1 ? '' : `, page ${page} of ${pages}`;
  return `${formatCount(total, noun)}${position}.${page < pages ? ` For more, add --page ${page + 1}` : ''}`;
}

/**
 * A large cloud takes seconds, and the daemon has to renew the leases of its runs meanwhile. An empty list gives one
 * empty batch.
 */
export async function* sliceInTurns<T>(items: readonly T[]): AsyncGenerator<T[]> {
  for (let start = 0; start === 0 || start < items.length; start += BATCH_SIZE) {
    yield items.slice(start, start + BATCH_SIZE);
    await setImmediate();
  }
}

export async function flatMapInBatches<T, U>(
  items: readonly T[],
  map: (item: T) => readonly U[],
): Promise<U[]> {
  return (await Array.fromAsync(sliceInTurns(items), (batch) => batch.flatMap(map))).flat();
}

/** A stable sort that is fast if many items share a key, as due dates do. */
export function sortedByKey<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  const groups = Map.groupBy(items, keyOf);
  return [...groups.keys()].toSorted().flatMap((key) => groups.get(key)!);
}

export function sortedByName<T extends { readonly id: string; readonly name: string }>(
  items: readonly T[],
): T[] {
  return items.toSorted((a, b) => compareText(a.name, b.name) || compareText(a.id, b.id));
}
