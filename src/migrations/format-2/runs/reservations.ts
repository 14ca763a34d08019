/**
 * Releases up to 0.10.0 started a run that waited for the end of each reservation. The daemon now ends the rows, so
 * such a run finishes at its next look, and the runs that started it no longer reach their steps for that.
 */

import type { StoredData } from '../../stored-data.ts';
import { forEachRun, mayContinue, readJournal, writeSteps } from './stored-runs.ts';

const JOBS = new Set<string | undefined>(['reboot-hypervisors', 'defragment-hypervisors', 'return-reserved']);
const REMOVED_STEPS = new Set(['begin to reserve', 'start reserved', 'end of reserving']);

export async function leaveReservationsToDaemon(data: StoredData): Promise<void> {
  await forEachRun(data, async (run) => {
    if (!JOBS.has(run.fields.job) || !mayContinue(run)) return;
    const journal = await readJournal(data, run);
    const removed = [...journal].filter(([key]) => REMOVED_STEPS.has(key));
    await writeSteps(data, run, new Map(removed.map(([key, step]) => [key, { ...step, optional: true }])));
  });
  await data.redis.del(`${data.prefix}:table:emptying`);
}
