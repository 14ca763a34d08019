/** Forms of a job: preview, start, and pausing its schedule. */

import { describeEndangered } from '../../actions/endangered.ts';
import { PAUSE_SCHEDULE, UNPAUSE_SCHEDULE } from '../../actions/schedules.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { actionFields } from './action-fields.ts';
import { type ConsoleForms, perform, subjectOf, withWarning } from './form.ts';
import { PREVIEW_FORM } from './preview-form.ts';
import { START_FORM } from './start-form.ts';

export const JOB_FORMS: ConsoleForms = {
  start: START_FORM,
  preview: PREVIEW_FORM,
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
