/** The operator action that lists the audit log: who did what, from where, and why. */

import { z } from 'zod';
import { formatInstant } from '../../common/format.ts';
import { type RecordOf, Timestamp } from '../../common/record-type.ts';
import { rootJobOf } from '../../common/run-names.ts';
import { NO_REASON } from '../../common/text/no-reason.ts';
import { BREAKERS } from '../breakers/breakers.ts';
import { DISMISSED_NEEDS } from '../console/dismissals.ts';
import type { AuditEntry } from '../engine/audit-trail.ts';
import { DISMISSED_FAILURES } from '../engine/open-failures.ts';
import type { Answered } from '../engine/runs/records.ts';
import { PAUSED_SCHEDULES } from '../engine/schedule-pauses.ts';
import { contributions } from '../module-api/contributions.ts';
import { formatText, type ReportText } from '../reports/text.ts';
import { defineRedisAction, integerUpTo, QueryFlag, type RedisActionContext } from './action.ts';

const ActivitySchema = z
  .object({
    at: Timestamp,
    by: z
      .string()
      .describe(
        'The user, token or daemon that performed the action. Empty if the entry records an event of a run',
      ),
    via: z
      .string()
      .describe(
        'The interface that the request came from: cli, api, console, link, or configuration for a change to that file. Empty if no user is recorded',
      ),
    what: z.string(),
    run: z
      .string()
      .describe('The ID of the run that this activity entry is about. Empty if the entry is not about a run'),
    why: z.string(),
  })
  .meta({ id: 'Activity' });
export type Activity = RecordOf<typeof ActivitySchema>;

export const LIST_ACTIVITY = defineRedisAction({
  id: 'activity',
  redis: 'reads',
  route: ['GET', '/activity', 'List the entries of the audit log, newest first'],
  filtersJobs: true,
  query: z.strictObject({
    by: z.string().optional().describe('Show only the activity of this user or token'),
    run: z
      .string()
      .optional()
      .describe('Show only the activity of runs whose ID starts with this text, such as a job name'),
    search: z
      .string()
      .optional()
      .describe('Show only activity entries that contain this text, ignoring case'),
    all: QueryFlag.describe(
      'Also show the events of daemons and runs. Nightshift keeps the latest 100,000 events',
    ),
    limit: integerUpTo(10_000, 50).describe('Maximum number of activity entries to show'),
    cursor: z
      .string()
      .regex(/^[1-9]\d{0,14}-\d{1,9}$/, 'is not a valid cursor; use the one from the previous page')
      .optional()
      .describe('To get the next page of results, pass the cursor that the previous page returned'),
  }),
  result: z.object({
    entries: z.array(ActivitySchema),
    next: z
      .string()
      .optional()
      .describe('The cursor with which to request the next page. Absent on the last page'),
  }),
  run: (query, context) => listActivity(query, context),
  description:
    'Lists what users did in the last year through the command line, the API and the web console, newest first.',
  flags: { by: { placeholder: 'name' } },
  print({ entries, next }) {
    const rows = entries.map(({ at, by, via, what, run, why }) => [{ at }, by, via, what, run, why]);
    return [
      rows.length === 0 ? 'No entries.' : { columns: ['when', 'who', 'via', 'what', 'run', 'why'], rows },
      ...(next === undefined ? [] : [`For older entries, add: --cursor ${next}`]),
    ];
  },
});

interface ActivityQuery {
  readonly by?: string | undefined;
  readonly run?: string | undefined;
  readonly search?: string | undefined;
  readonly all: boolean;
  /** Leaves out the dry runs that the console has started in order to show what a job would do. */
  readonly hidesPreviews?: boolean;
  /** Writes the sentence of an entry. Default: with whole dates, as in an export. */
  readonly say?: ((did: ReportText) => string) | undefined;
  readonly limit: number;
  readonly cursor?: string | undefined;
}

/** `labelsOf` returns what a view shows besides the fields of an entry, so that the search finds that too. */
export async function listActivity(
  { by, run = '', search = '', hidesPreviews, say, ...paging }: ActivityQuery,
  { engine, zone }: Pick<RedisActionContext, 'engine' | 'zone'>,
  labelsOf: (entry: Activity) => readonly string[] = () => [],
): Promise<{ entries: Activity[]; next?: string }> {
  const phrases = await allPhrases();
  const matches = (stored: AuditEntry): boolean => {
    if ((by !== undefined && stored.by !== by) || !runOf(stored).startsWith(run)) return false;
    if (hidesPreviews && isPreviewEntry(stored, engine)) return false;
    if (search === '') return true;
    const entry = describeEntry(stored, phrases, zone, say);
    return [...Object.values(entry), ...labelsOf(entry)]
      .join(' ')
      .toLowerCase()
      .includes(search.toLowerCase());
  };
  const page = await engine.audit.page({ ...paging, matches });
  return { ...page, entries: page.entries.map((entry) => describeEntry(entry, phrases, zone, say)) };
}

function isPreviewEntry({ act, via, run }: AuditEntry, { jobs }: RedisActionContext['engine']): boolean {
  return act === 'dry run' && via === 'console' && jobs.get(rootJobOf(run))?.job.hasNoDryRun !== true;
}

const DISMISSAL = `set ${DISMISSED_FAILURES} `;

/** A dismissal is stored as a change to a table, whose key is the run. */
function runOf({ run, act }: AuditEntry): string {
  return act.startsWith(DISMISSAL) ? act.slice(DISMISSAL.length) : run;
}

/** Stored acts, or their first words, and how they read if the entry has no sentence of its own. The first match counts. */
export type AuditPhrases = Readonly<Record<string, string>>;

const PHRASES: AuditPhrases = {
  create: 'started a run',
  'dry run': 'started a dry run',
  cancel: 'cancelled a run',
  kill: 'killed a run',
  retire: 'retired a run during an upgrade',
  resume: 'resumed a run',
  decide: 'decided the outcome of a step',
  verify: 'checked the outcome of a step again',
  'sign-out': 'ended a session',
  freeze: 'froze all jobs',
  halt: 'halted all jobs',
  thaw: 'ended the freeze',
  'accept-redis': 'accepted a Redis that lost data',
  claim: 'started executing a run',
  decline: 'passed a run on to another daemon',
  seize: 'took over a run from its daemon',
  expire: 'stopped a run that exceeded its time limit',
  'follow the clock': 'adjusted time limits after the Redis clock jumped',
  'leave out': 'skipped a scheduled run',
  [`set ${BREAKERS.name}`]: 'reset the breaker',
  [`set ${PAUSED_SCHEDULES}`]: 'paused the schedule of',
  [`delete ${PAUSED_SCHEDULES}`]: 'unpaused the schedule of',
  [`set ${DISMISSED_FAILURES}`]: 'dismissed the failure of',
  [`set ${DISMISSED_NEEDS}`]: 'dismissed the item about',
  upgrade: 'carried over from an earlier release:',
  set: 'changed',
  delete: 'deleted from',
};

async function allPhrases(): Promise<[string, string][]> {
  return [...(await contributions('auditPhrases')), PHRASES].flatMap((some) => Object.entries(some));
}

export async function describeEntries(entries: readonly AuditEntry[], zone: string): Promise<Activity[]> {
  const phrases = await allPhrases();
  return entries.map((entry) => describeEntry(entry, phrases, zone));
}

/** The stored audit trail has the question and the answer of an approval in one text, so that form cannot change. */
function describeEntry(
  audited: AuditEntry,
  phrases: readonly [string, string][],
  zone: string,
  say = (did: ReportText) => formatText(did, zone),
): Activity {
  const { act, why, until, did, ...entry } = { ...audited, run: runOf(audited) };
  if (did !== undefined) return { ...entry, what: say(did), why: reasonIn(why, entry.by) };
  const [, question, json] = (act === 'approve' && /^(.*): (\{"answer":.*\})$/s.exec(why)) || [];
  if (json !== undefined) {
    const storedAnswer = JSON.parse(json) as Answered;
    return {
      ...entry,
      what: `answered ${storedAnswer.answer} to "${question}"`,
      why: reasonIn(storedAnswer.why, entry.by),
    };
  }
  if (act === 'sign-in') return { ...entry, what: `signed in ${why}`, why: '' };
  const [stored = '', phrase = ''] = phrases.find(([start]) => `${act} `.startsWith(`${start} `)) ?? [];
  const end = until === undefined ? '' : `, ending on ${formatInstant(new Date(until), zone)}`;
  return { ...entry, what: phrase + act.slice(stored.length) + end, why: reasonIn(why, entry.by) };
}

/** Some stored reasons repeat the name of the person. */
function reasonIn(stored: string, by: string): string {
  const name = [`killed by ${by}: `, `${by}: `].find((start) => stored.startsWith(start)) ?? '';
  const reason = stored.slice(name.length);
  return reason === NO_REASON ? '' : reason;
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** How changes to the module's tables read in the list of activity. */
    readonly auditPhrases: AuditPhrases;
  }
}
