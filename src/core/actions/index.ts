/** The operator actions of the core. */
import type { ActionEntry, ActionList } from './catalogue.ts';

/** Its command has a handler of its own. */
export const RESUME: ActionEntry = {
  usage: 'resume <run>',
  summary: 'resume a run from its last completed step',
  load: async () => (await import('./run-control.ts')).RESUME_RUN,
};

/** Its command has a handler of its own. */
export const RETRY: ActionEntry = {
  usage: 'retry <run>',
  summary: 'start a job again on the hosts where a run has failed',
  load: async () => (await import('./retry-run.ts')).RETRY_RUN,
};

export const ORPHAN = {
  name: 'orphan',
  summary: 'list and undo changes left behind by lost or killed runs',
  description:
    'An orphan is a change that no run is going to undo, because its run was killed or lost in a restore.',
};

const actions: ActionList = {
  top: [
    {
      usage: 'status',
      summary: 'show what is running and what needs attention',
      load: async () => (await import('./status.ts')).SHOW_STATUS,
    },
    RESUME,
    {
      usage: 'approve <run> [question]',
      summary: 'answer a question that a run has asked',
      load: async () => (await import('./approve.ts')).APPROVE_RUN,
    },
    {
      usage: 'cancel <run>',
      summary: 'stop a run gracefully: clean up, then end',
      load: async () => (await import('./run-control.ts')).CANCEL_RUN,
    },
    {
      usage: 'freeze',
      summary: 'pause all disruptive actions; cleanup continues',
      load: async () => (await import('./mode.ts')).FREEZE,
    },
    {
      usage: 'thaw',
      summary: 'end a freeze or halt, so that paused runs continue',
      aliases: ['unfreeze'],
      load: async () => (await import('./mode.ts')).THAW,
    },
  ],
  job: [
    {
      usage: 'schedule',
      summary: 'list scheduled jobs with their next and latest runs',
      load: async () => (await import('./schedules.ts')).LIST_SCHEDULE,
    },
    {
      usage: 'pause <job>',
      summary: 'pause the schedule of a job',
      load: async () => (await import('./schedules.ts')).PAUSE_SCHEDULE,
    },
    {
      usage: 'unpause <job>',
      summary: 'unpause a schedule',
      load: async () => (await import('./schedules.ts')).UNPAUSE_SCHEDULE,
    },
    RETRY,
    {
      usage: 'decide <run>',
      summary: 'tell Nightshift whether a step took effect, and continue the run',
      load: async () => (await import('./run-control.ts')).DECIDE_RUN,
    },
    {
      usage: 'kill <run>',
      summary: 'kill a run immediately, without cleanup',
      load: async () => (await import('./run-control.ts')).KILL_RUN,
    },
    {
      usage: 'grep <run> [text]',
      summary: 'search the log of a run and of its child runs',
      load: async () => (await import('./search-log.ts')).SEARCH_LOG,
    },
    {
      usage: 'breaker',
      summary: 'list circuit breakers and why they opened',
      load: async () => (await import('./breakers.ts')).LIST_BREAKERS,
    },
    {
      usage: 'reset-breaker <name>',
      summary: 'close a circuit breaker so that blocked jobs can run again',
      load: async () => (await import('./breakers.ts')).RESET_BREAKER,
    },
  ],
  admin: [
    {
      usage: 'halt',
      summary: 'pause disruptive actions and abort running migrations',
      load: async () => (await import('./mode.ts')).HALT,
    },
    {
      usage: 'activity',
      summary: 'list who did what, and why',
      load: async () => (await import('./activity.ts')).LIST_ACTIVITY,
    },
    {
      parent: ORPHAN,
      usage: 'list',
      summary: 'list changes left behind by runs, and how to undo them',
      load: async () => (await import('./orphans.ts')).LIST_ORPHANS,
    },
    {
      usage: 'sessions',
      summary: 'list who is signed in to the web console',
      load: async () => (await import('./sessions.ts')).LIST_SESSIONS,
    },
    {
      usage: 'sign-out <who>',
      summary: 'sign a user out of the web console',
      load: async () => (await import('./sessions.ts')).END_SESSIONS,
    },
  ],
};

export default actions;
