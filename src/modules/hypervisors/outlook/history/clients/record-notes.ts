/** Adds what a site's jobs, and others without events of their own, note about hypervisors to their histories. */

import { rootJobOf } from '../../../../../common/run-names.ts';
import type { Note } from '../../../../../core/engine/job.ts';
import type { RunControl } from '../../../../../core/engine/runs/run-control.ts';
import { JOBS_WITH_EVENTS } from '../../../names/jobs.ts';
import { recordNote } from '../../../tables/steps/record-note.ts';

export async function recordNotes(
  control: RunControl,
  { id, job }: { readonly id: string; readonly job: string },
  notes: readonly Note[],
): Promise<void> {
  if (JOBS_WITH_EVENTS.has(job) || JOBS_WITH_EVENTS.has(rootJobOf(id))) return;
  await control.observe(async (scope) => {
    await Promise.all(
      notes.map(async ({ subject, verdict, code, why }) => {
        const host = /^hypervisor (\S+)$/.exec(subject)?.[1];
        if (host !== undefined) await recordNote(scope, host, id, { verdict, code, why });
      }),
    );
  });
}
