/**
 * Texts about runs for the command line, the API and the dashboard: their states, and modes such as freeze.
 */

import { formatCount, formatDuration, formatInstant } from '../../common/format.ts';
import { shortRunName } from '../../common/run-names.ts';
import { withoutNoReason } from '../../common/text/no-reason.ts';
import { asSentence, endSentence } from '../../common/text/sentence.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import type { JobHealth } from '../engine/open-failures.ts';
import type { Mode } from '../engine/runs/run-control.ts';
import { isWaitingForPerson, type RunDetails, type RunSummary } from '../engine/runs/runs.ts';

export type FailingJob = Extract<JobHealth, { state: 'failing' }>;

/** Who or what started the run: `kim`, `the schedule`, or the job of its parent. */
export function formatStarter({ trigger: { kind, by } }: Pick<RunSummary, 'trigger'>): string {
  if (kind === 'cron') return 'the schedule';
  return kind === 'run' && by !== undefined ? shortRunName(by) : (by ?? kind);
}

/** How long a run or step took or has taken so far; null if it has not started. */
export function formatRuntime(
  { startedAt, endedAt }: { readonly startedAt?: string; readonly endedAt?: string },
  now: Date,
): string | null {
  if (startedAt === undefined) return null;
  const end = endedAt === undefined ? now : new Date(endedAt);
  // A run may have started after `now` was taken.
  const ms = Math.max(0, end.getTime() - Date.parse(startedAt));
  return `${formatDuration(ms)}${endedAt === undefined ? ' so far' : ''}`;
}

export function formatProgress({ done, total, unit }: NonNullable<RunSummary['progress']>): string {
  return `${done} of ${total} ${unit}`;
}

/** By outcome, the names of runs that ended without a fault because a person, the window or an obstacle has said no. */
const HELD_BACK = new Map<string | undefined, string>([
  ['not-approved', 'not approved'],
  ['held', 'held back'],
  ['held-back', 'held back'],
  ['partly-held-back', 'partly held back'],
]);

/** Undefined unless the run would wrongly read as a success. */
export function heldBackName({ state, outcome }: Pick<RunSummary, 'state' | 'outcome'>): string | undefined {
  return state === 'succeeded' ? HELD_BACK.get(outcome) : undefined;
}

/** The state of a run as people read it. JSON has the state itself. */
export function runStateName(
  run: Pick<RunSummary, 'id' | 'state' | 'waiting' | 'questions' | 'outcome' | 'killed'>,
): string {
  if (isWaitingForPerson(run)) return 'needs attention';
  if (run.killed && run.state === 'cancelled') return 'killed';
  return waitsForChild(run) ? 'running' : (heldBackName(run) ?? run.state);
}

/** To people, a campaign is running while one of its hypervisors is being worked on. */
export function waitsForChild({ state, waiting }: Pick<RunSummary, 'state' | 'waiting'>): boolean {
  return state === 'waiting' && waiting?.code === 'child';
}

export function needsAttention({ state }: Pick<RunSummary, 'state'>): boolean {
  return state === 'failed' || state === 'quarantined' || state === 'needs-decision';
}

/** The keys of a run's open questions. */
export function questionsOf({ questions = [] }: RunDetails): string[] {
  return questions.map(({ key }) => key);
}

/** Whether disruptive actions are allowed, and why not. */
export function formatMode({ mode, why, since }: Mode, zone: string, now?: Date): string {
  if (mode === '') return 'The freeze is lifted.';
  const from = since === undefined ? '' : ` since ${formatInstant(new Date(since), zone, now)}`;
  const [word, migrations] =
    mode === 'freeze' ? ['Frozen', ''] : ['Halted', 'migrations in progress are aborted, '];
  return toSingleLine(
    `${word}${from} by ${endSentence(withoutNoReason(why))} Disruptive work is paused, ${migrations}and cleanup continues. To resume: nightshift thaw`,
  );
}

/** Since when a job has been failing, and the latest error. */
export function formatFailing({ since, failures, error }: FailingJob, zone: string): string {
  return `${formatCount(failures, 'run has', 'runs have')} failed since ${formatInstant(new Date(since), zone)}. ${asSentence(error)}`;
}
