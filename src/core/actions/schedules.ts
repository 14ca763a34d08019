/** Operator actions on schedules: list, pause and resume. A pause stops no run, and skipped runs are not started later. */

import { z } from 'zod';
import { formatInstant } from '../../common/format.ts';
import { quoteReason, withReason } from '../../common/text/no-reason.ts';
import { endSentence, joinClauses } from '../../common/text/sentence.ts';
import { RefusedError } from '../engine/errors.ts';
import {
  HeldSchedulesSchema,
  type Instant,
  InstantSchema,
  ScheduleFaultSchema,
} from '../engine/runs/records.ts';
import type { RunControl } from '../engine/runs/run-control.ts';
import { PAUSED_SCHEDULES, PauseSchema, type SchedulePause } from '../engine/schedule-pauses.ts';
import { mayRead } from '../http/permissions.ts';
import type { Sheet } from '../reports/sheet.ts';
import { defineAction, integerUpTo, OptionalWhy, parseUntil, ReasonBody, timeField } from './action.ts';
import { describeEndangered } from './endangered.ts';
import { findJob } from './find-job.ts';
import { NO_DAEMON, unlessDaemonLives } from './no-daemon.ts';
import { parseCount } from './parse-value.ts';

export const ScheduleFaults = z
  .array(ScheduleFaultSchema)
  .describe('Jobs that are not started automatically because their schedule is not valid');

const ScheduleSchema = z
  .object({
    ahead: z.array(InstantSchema).describe('Upcoming runs of each job, soonest first'),
    past: z.array(InstantSchema).describe('Outcome of the latest scheduled runs, newest first'),
    held: z.array(HeldSchedulesSchema).describe('Daemons that have paused their schedules'),
    paused: z.array(PauseSchema).optional().describe('Schedules that operators have paused'),
    scheduleFaults: ScheduleFaults.optional(),
  })
  .meta({ id: 'Schedule' });

const ScheduleQuery = z.strictObject({
  next: integerUpTo(100, 3).describe('How many upcoming runs to list for each job'),
  limit: integerUpTo(1000, 50).describe('How many past scheduled runs to list'),
});

const params = z.object({ job: z.string() });

export const LIST_SCHEDULE = defineAction({
  id: 'schedule',
  route: [
    'GET',
    '/schedule',
    'List upcoming runs of scheduled jobs, and the outcome of recent scheduled runs',
  ],
  filtersJobs: true,
  query: ScheduleQuery,
  result: ScheduleSchema,
  async run({ next, limit }, { engine, control, now, requester }) {
    const paused = (await pausedSchedules(control, now)).filter(
      ({ job }) => requester === 'local' || mayRead(requester.may, job),
    );
    const scheduleFaults = engine.cron.faults(now);
    return {
      ahead: engine.cron.forecast(now, next).map((instant) => {
        const pause = paused.find((one) => one.job === instant.job && covers(one, instant.at));
        return pause === undefined
          ? instant
          : { ...instant, leftOut: withReason(`paused by ${pause.by}`, pause.why) };
      }),
      past: await engine.cron.history(limit),
      held: await engine.heldSchedules(),
      ...(paused.length > 0 && { paused }),
      ...(scheduleFaults.length > 0 && { scheduleFaults }),
    };
  },
  description:
    'Lists the upcoming runs of every scheduled job and the outcome of recent scheduled runs, including why any were skipped.',
  flags: { next: { parse: parseCount }, limit: false },
  // The limits of the query protect the daemon; a command may ask for more.
  resolve: async (_, options) => ({ ...ScheduleQuery.parse({}), ...options }),
  print({ ahead, past, held, paused = [], scheduleFaults = [] }, { zone }) {
    if (ahead.length === 0 && scheduleFaults.length === 0) return ['No job has a schedule.'];
    const problems = [
      ...held.map(({ daemon, why }) =>
        joinClauses(
          `Daemon ${daemon} has paused its schedules`,
          why,
          'Correct the clocks of the daemon and the Redis server; the schedules then resume automatically.',
        ),
      ),
      ...scheduleFaults.map(({ job, why }) =>
        endSentence(
          joinClauses(`${job} will not start automatically, because its schedule is not valid`, why),
        ),
      ),
      ...paused.map((pause) => formatPause(pause, zone)),
    ];
    const rows = ahead.map((instant) => [
      { at: instant.at },
      formatScheduled(instant) + (instant.leftOut === undefined ? '' : ' (paused)'),
    ]);
    return [
      ...problems,
      ...(problems.length === 0 ? [] : ['']),
      { columns: ['next', 'job'], rows },
      '',
      outcomesOf(past),
    ];
  },
  warn: async ({ ahead }, { engine }) =>
    ahead.length === 0 ? undefined : unlessDaemonLives(engine, NO_DAEMON.schedule),
});

export const PAUSE_SCHEDULE = defineAction({
  id: 'pauseSchedule',
  history: 'It concerns a job, and no particular host.',
  route: ['POST', '/jobs/:job/pause', 'Pause the schedule of a job; it can still be started by hand'],
  params,
  body: z
    .strictObject({
      until: timeField('When the pause ends by itself').optional(),
      why: OptionalWhy,
    })
    .prefault({}),
  result: PauseSchema,
  async run({ job, until, why }, context) {
    const { engine, control, by, now } = context;
    findJob(engine.jobs, job);
    if (!engine.cron.has(job)) throw new RefusedError(`${job} has no schedule; nothing was changed`);
    const end = until === undefined ? {} : { until: parseUntil(until, context).toISOString() };
    const value = { job, by, why, since: now.toISOString(), ...end };
    await control.setRow({ table: PAUSED_SCHEDULES, key: job, value }, { by, why, ...end });
    return value;
  },
  description:
    'Pauses the schedule of a job. Runs in progress continue, and the job can still be started by hand. ' +
    'Runs that are due during the pause are skipped and are not started later.',
  print: (pause, { zone }) => [formatPause(pause, zone)],
  warn: ({ job }, context) => describeEndangered({ kind: 'pause', job }, context),
});

export const UNPAUSE_SCHEDULE = defineAction({
  id: 'unpauseSchedule',
  history: 'It concerns a job, and no particular host.',
  route: ['POST', '/jobs/:job/unpause', 'Unpause the schedule of a job'],
  params,
  body: ReasonBody,
  result: PauseSchema,
  async run({ job, why }, { control, by, now }) {
    const pause = (await pausedSchedules(control, now)).find((one) => one.job === job);
    if (pause === undefined)
      throw new RefusedError(`the schedule of ${job} is not paused; to list pauses: nightshift schedule`);
    await control.setRow({ table: PAUSED_SCHEDULES, key: job }, { by, why });
    return { ...pause, until: now.toISOString() };
  },
  description: 'Ends the pause of a schedule. The job runs again at its next due time.',
  print: ({ job }) => [`${job} runs on its schedule again.`],
  warn: (_, { engine }) => unlessDaemonLives(engine, NO_DAEMON.schedule),
});

export async function pausedSchedules(control: RunControl, now: Date): Promise<SchedulePause[]> {
  const rows = await control.rows(PAUSED_SCHEDULES);
  return [...rows.values()].filter((pause) => covers(pause, now.toISOString()));
}

function covers({ until }: SchedulePause, time: string): boolean {
  return until === undefined || time < until;
}

function formatPause({ job, by, why, until }: SchedulePause, zone: string): string {
  const end = until === undefined ? '' : ` until ${formatInstant(new Date(until), zone)}`;
  return `The schedule of ${job} is paused${end}. ${quoteReason(`${by} paused it`, why)}. To unpause it: nightshift unpause ${job}`;
}

function formatScheduled({ job, schedule }: Instant): string {
  return schedule === undefined ? job : `${job} (${schedule})`;
}

function outcomesOf(past: readonly Instant[]): Sheet | string {
  if (past.length === 0) return 'No scheduled runs yet.';
  const rows = past.map((one) => [{ at: one.at }, formatScheduled(one), one.run ?? one.leftOut ?? '']);
  return { columns: ['was due', 'job', 'outcome'], rows };
}
