/** Adds an entry to the record of a night. */
import type { StepScope } from '../../../../core/context.ts';
import { NIGHTS, type NightEntry, nightTable } from '../nights.ts';

export async function addEntry({ table }: StepScope, date: string, entry: NightEntry): Promise<void> {
  table(nightTable(date)).set(entry.run, entry);
  if ((await table(NIGHTS).get(date)) === undefined) table(NIGHTS).set(date, {});
}

/** The record is for people, so a run neither fails nor waits for it. */
export const NIGHT_RECORD_STEP = { effect: 'read', retry: { tries: 1 } } as const;
