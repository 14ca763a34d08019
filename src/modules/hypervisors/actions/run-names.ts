/** Lets people name a run by its hypervisor, and the question to an owner by the name of the server. */

import type { RunNames } from '../../../core/actions/run-names.ts';
import { DRAIN_JOB, REBOOT_JOB, RESET_JOB, RETURN_JOB } from '../names/jobs.ts';
import { recordNotes } from '../outlook/history/clients/record-notes.ts';
import { WAITING_HYPERVISORS } from '../tables/waiting-hypervisors.ts';
import { nameWork } from './name-work.ts';

/** People can name a run of these jobs by the value of its option `hypervisor`. */
const JOBS_OF_ONE_HYPERVISOR = [REBOOT_JOB, DRAIN_JOB, RETURN_JOB, RESET_JOB];

const runNames: RunNames = {
  subjectOptions: Object.fromEntries(JOBS_OF_ONE_HYPERVISOR.map((job) => [job, 'hypervisor'])),
  nameWork,
  recordAction: async (context, action) =>
    (await import('../outlook/history/clients/record-action.ts')).recordDeedOnRun(context, action),
  recordNotes,
  failedRuns: async ({ control }, name) =>
    (await import('../reboot/repair/failed-runs.ts')).readFailedRuns(control, name),
  askingRuns: async ({ control }) =>
    [...(await control.rows(WAITING_HYPERVISORS)).values()].map(({ run }) => run),
  cancelWork: async (context, run, why) =>
    run.job === DRAIN_JOB
      ? (await import('./maintenance.ts')).cancelMaintenance(context, run, why)
      : undefined,
  openQuestions: async ({ control }, { id }) =>
    (await import('./restart-questions.ts')).listRestartQuestions(control, id),
  // A YAML job with the step `reboot` may have other questions too.
  async findQuestion({ control }, { id, job }, typed) {
    const { findRestartQuestion, isAskingAbout } = await import('./restart-questions.ts');
    return job === REBOOT_JOB || (await isAskingAbout(control, id, typed))
      ? findRestartQuestion(control, id, typed)
      : undefined;
  },
};

export default runNames;
