/** Forms of a job: preview, start, and pausing its schedule. */

import { describeEndangered } from '../../actions/endangered.ts';
import { findJob } from '../../actions/find-job.ts';
import { PAUSE_SCHEDULE, UNPAUSE_SCHEDULE } from '../../actions/schedules.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { optionsFrom, settableFields } from '../parts/option-fields.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { actionFields } from './action-fields.ts';
import { type ConsoleForms, perform, subjectOf, withWarning } from './form.ts';
import { START_FORM, startDryRun } from './start-form.ts';

/** Most dry runs end within this time, so that the next page shows the result even without JavaScript. */
const PREVIEW_WAIT_MS = 3000;

export const JOB_FORMS: ConsoleForms = {
  start: START_FORM,
  preview: {
    scope: 'job',
    async open(visit) {
      const { name, job } = findJob(visit.engine.jobs, subjectOf(visit, 'job'));
      return {
        title: `Preview "${jobTitle(visit.engine, name)}"`,
        fields: await settableFields(visit, name),
        button: 'Preview',
        async submit(values) {
          const options = optionsFrom(values, job.options);
          const { id } = await startDryRun(visit, { job: name, options }, PREVIEW_WAIT_MS);
          return { text: '', next: withQuery(pathTo('jobs', name), { preview: id }) };
        },
      };
    },
  },
  pause: {
    scope: 'job',
    async open(visit) {
      const job = subjectOf(visit, 'job');
      const deadline = await describeEndangered({ kind: 'pause', job, isPlanned: true }, visit);
      return {
        title: `Pause the schedule of "${jobTitle(visit.engine, job)}"?`,
        details: `Runs that are in progress will continue. Runs that are due during the pause will be skipped. If you enter no end, the pause lasts until somebody resumes the schedule. ${deadline ?? ''}`,
        fields: actionFields(PAUSE_SCHEDULE),
        button: 'Pause the schedule',
        async submit({ until, why }) {
          await perform(visit, PAUSE_SCHEDULE, { params: { job }, body: { until, why } });
          const outcome = { text: 'The schedule is paused.', undo: { form: 'unpause', subject: { job } } };
          return withWarning(outcome, await describeEndangered({ kind: 'pause', job }, visit));
        },
      };
    },
  },
  unpause: {
    scope: 'job',
    open(visit) {
      const job = subjectOf(visit, 'job');
      return {
        title: `Unpause the schedule of "${jobTitle(visit.engine, job)}"?`,
        button: 'Unpause the schedule',
        async submit() {
          await perform(visit, UNPAUSE_SCHEDULE, { params: { job } });
          return { text: 'The schedule has been resumed.' };
        },
      };
    },
  },
};
