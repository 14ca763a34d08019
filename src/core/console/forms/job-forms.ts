/** Forms of a job: preview, start, and pausing its schedule. */

import { quoteReason } from '../../../common/text/no-reason.ts';
import { describeEndangered } from '../../actions/endangered.ts';
import { PAUSE_SCHEDULE, pausedSchedules, UNPAUSE_SCHEDULE } from '../../actions/schedules.ts';
import type { SchedulePause } from '../../engine/schedule-pauses.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { when } from '../parts/times.ts';
import type { Visit } from '../visit.ts';
import { actionFields } from './action-fields.ts';
import { type ConsoleForms, perform, subjectOf } from './form.ts';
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
      const pause = await findPause(visit, job);
      return {
        title: `Pause the schedule of "${jobTitle(visit.engine, job)}"?`,
        facts: pause ? [`${describePause(pause, visit)} Your pause replaces that one.`] : [],
        details: `Runs that are in progress will continue. Runs that are due during the pause will be skipped. If you enter no end, the pause lasts until somebody unpauses the schedule. ${deadline ?? ''}`,
        fields: actionFields(PAUSE_SCHEDULE),
        button: 'Pause the schedule',
        async submit({ until, why }) {
          await perform(visit, PAUSE_SCHEDULE, { params: { job }, body: { until, why } });
          const undo = pause ? undefined : { form: 'unpause', subject: { job } };
          return { text: 'The schedule is paused.', undo };
        },
      };
    },
  },
  unpause: {
    scope: 'job',
    async open(visit) {
      const job = subjectOf(visit, 'job');
      const pause = await findPause(visit, job);
      return {
        title: `Unpause the schedule of "${jobTitle(visit.engine, job)}"?`,
        // The button Undo submits a form without asking, unless it has facts. Another operator's pause must not end so.
        facts: pause && pause.by !== visit.by ? [describePause(pause, visit)] : [],
        button: 'Unpause the schedule',
        async submit() {
          await perform(visit, UNPAUSE_SCHEDULE, { params: { job } });
          return { text: 'The schedule is no longer paused.' };
        },
      };
    },
  },
};

async function findPause({ control, now }: Visit, job: string): Promise<SchedulePause | undefined> {
  return (await pausedSchedules(control, now)).find((pause) => pause.job === job);
}

function describePause({ by, why, until }: SchedulePause, visit: Visit): string {
  const end = until === undefined ? 'without an end' : `until ${when(until, visit)}`;
  return `${quoteReason(`${by} has paused it ${end}`, why)}.`;
}
