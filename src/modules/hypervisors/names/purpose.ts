/** The work for which a run acts on a hypervisor. Events store it, so that no view has to guess it from the name of a run. */

import { rootJobOf } from '../../../common/run-names.ts';
import { CAMPAIGN_JOB, DEFRAGMENT_JOB, DRAIN_JOB, REBOOT_JOB } from './jobs.ts';
import { formatSet } from './maintenance-name.ts';
import { campaignWork, formatWork, maintenanceWork, type Work } from './work.ts';

export type Purpose = {
  readonly work: Work;
  /** The hypervisor, the hosts and aggregates of a maintenance as they were typed, or the name of a site's job. */
  readonly of: string;
  /** The run that names the maintenance, if the work is one. */
  readonly maintenance?: string | undefined;
};

export interface ActingRun {
  readonly runId: string;
  readonly options: unknown;
  /** Set while the run acts in the name of a maintenance. */
  readonly purpose?: Purpose | undefined;
}

export function purposeOfMaintenance(
  row: Parameters<typeof maintenanceWork>[0] & { readonly run: string; readonly name: string },
): Purpose {
  return { work: maintenanceWork(row), of: row.name, maintenance: row.run };
}

export function purposeOfRun({ runId, options, purpose }: ActingRun, hypervisor: string): Purpose {
  if (purpose !== undefined) return purpose;
  const job = rootJobOf(runId);
  if (job === REBOOT_JOB || job === CAMPAIGN_JOB)
    return { work: campaignWork((options as { grant?: string }).grant), of: hypervisor };
  if (job === DRAIN_JOB) return { work: 'drain', of: hypervisor };
  return { work: job === DEFRAGMENT_JOB ? 'defragmentation' : 'job', of: job };
}

/** `the outage of rack-a`, or `the job patch-gpus`. */
export function formatPurpose({ work, of }: Purpose): string {
  if (work === 'job') return `the job ${of}`;
  return work === 'defragmentation' ? 'a defragmentation' : formatWork(work, formatSet(of));
}
