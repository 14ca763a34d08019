/** Adds an entry to the record of a night. */
import type { StepScope } from '../../../../core/context.ts';
import { NIGHTS, type NightEntry, nightTable } from '../nights.ts';

/** The table `NIGHTS` also lists the nights, so each needs a row before its totals are known. */
const NOT_COUNTED_YET = {};

export async function addNightEntry({ table }: StepScope, date: string, entry: NightEntry): Promise<void> {
  table(nightTable(date)).set(entry.run, entry);
  if ((await table(NIGHTS).get(date)) === undefined) table(NIGHTS).set(date, NOT_COUNTED_YET);
}

/** The options of a step that saves a night. It changes nothing in the cloud, and is not worth a second try. */
export const NIGHT_RECORD_STEP = { effect: 'read', retry: { tries: 1 } } as const;
