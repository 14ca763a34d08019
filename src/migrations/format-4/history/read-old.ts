/** Reads the sources that the histories of hypervisors and of servers have shared. */

import { readStoredRows, type StoredData } from '../../stored-data.ts';
import type { OldMaintenance, OldNote } from './old-rows.ts';

export async function readOldMaintenances(data: StoredData): Promise<OldMaintenance[]> {
  const open = await readStoredRows<OldMaintenance>(data, 'maintenances');
  const finished = await readStoredRows<OldMaintenance>(data, 'finished-maintenances');
  return [...new Map([...open, ...finished]).values()];
}

/** Newest first. Events outlast runs, and an owner can have her data erased, so her address is left out. */
export async function readOldNotes({ redis, prefix }: StoredData, subject: string): Promise<OldNote[]> {
  const text = await redis.hget(`${prefix}:why`, subject);
  if (text === null) return [];
  const {
    note,
    earlier = [],
    ...origin
  } = JSON.parse(text) as { run: string; at: number; note: string; earlier?: OldNote[] };
  return [{ ...(JSON.parse(note) as OldNote), ...origin }, ...earlier].map(
    ({ run, at, verdict, code, why }) => ({
      run,
      at,
      verdict,
      code,
      why: why.replaceAll(/[\w.+-]{1,64}@[\w-]+(?:\.[\w-]+)+/g, 'its owner'),
    }),
  );
}
