/** Alerts to operators about jobs. Scripts raise alerts; `postAlerts` turns each into exactly one mail. */

import type { Redis } from 'ioredis';
import type { OwnOptions } from '../reports/options-line.ts';
import type { FailedCommand } from '../reports/output-sections.ts';
import type { Mail } from './job.ts';
import { messageIdOf, threadOf, toOutboxItems } from './outbox.ts';
import type { CallScript } from './redis/scripts.ts';
import { readFailedCommands } from './runs/failed-commands.ts';
import { isFailedStart } from './runs/failed-start.ts';
import type { Orphan } from './runs/orphan.ts';
import { Runs } from './runs/runs.ts';

/** An alert for operators. Times are ms since the epoch. */
export type Alert =
  | FailureAlert
  | Recovered
  | Succeeded
  | Missed
  | SkippedAlert
  | Unscheduled
  | WaitingAlert
  | Undecided
  | Retired
  | OrphansFound;

interface Raised {
  readonly job: string;
  /** When it was noticed. */
  readonly at: number;
  /** The job has mailed the failures that this alert is about, so the readers of its reports need no alert. */
  readonly isReported?: true;
}

/** A job has begun to fail, or is still failing. */
export interface FailureAlert extends Raised {
  readonly kind: 'failing' | 'reminder';
  /** The run that failed last. */
  readonly run: string;
  readonly state: 'failed' | 'quarantined';
  readonly since: number;
  /** Runs that failed since then. */
  readonly failures: number;
  readonly why?: string;
  /** The step that a resume would retry. */
  readonly failedStep?: string;
  /** The run has targets that failed or were interrupted, on which it can be retried. */
  readonly hasTargets?: true;
  /** The subjects that are new in a series of failures: targets, as in `host db1`, or '' for the run as a whole. */
  readonly news?: readonly string[];
  /** Not stored, but read from the journal when the mail is written. */
  readonly commands?: readonly FailedCommand[];
  /** Not stored either. See `isFailedStart`. */
  readonly isFailedStart?: boolean;
  /** Read from the run when the mail is written. */
  readonly ownOptions?: OwnOptions | undefined;
}

export interface Recovered extends Raised {
  readonly kind: 'recovered';
  /** The last failure has ended without a successful run of the same work, for example by a dismissal. */
  readonly isUnproven?: true;
  readonly run: string;
  readonly since: number;
  readonly failures: number;
}

/** Raised only for the jobs of `EngineOptions.alertsOnSuccess`. */
export interface Succeeded extends Raised {
  readonly kind: 'succeeded';
  readonly run: string;
  readonly headline?: string;
}

/** Scheduled runs were missed because no daemon was able to start them; one alert per outage. */
export interface Missed extends Raised {
  readonly kind: 'missed';
  readonly first: number;
  readonly last: number;
  readonly missed: number;
  /** A later instant of the same outage is run late, instead of them. */
  readonly late: boolean;
}

/** Scheduled runs are being skipped, because this run has not ended. */
export interface SkippedAlert extends Raised {
  readonly kind: 'skipped';
  readonly run: string;
  readonly skipped: number;
  /** What the run is waiting for, unless it is working. */
  readonly why?: string;
  /** It waits for a decision or an answer. Otherwise it goes on by itself. */
  readonly needsPerson?: true;
}

/** The schedule of the job is invalid; one alert per schedule. */
export interface Unscheduled extends Raised {
  readonly kind: 'unscheduled';
  readonly why: string;
}

/** A run has been waiting for a long time; one alert per wait. */
export interface WaitingAlert extends Raised {
  readonly kind: 'waiting';
  readonly run: string;
  readonly state: 'waiting' | 'needs-decision';
  /** Completes "waits for …". */
  readonly why: string;
  readonly since: number;
  /** When the wait should have ended. */
  readonly promised?: number;
}

/** A run waits for a person, and has not asked by mail itself. */
export interface Undecided extends Raised {
  readonly kind: 'undecided';
  readonly run: string;
  readonly why: string;
}

/** An upgrade has retired a run that no schedule will start again. */
export interface Retired extends Raised {
  readonly kind: 'retired';
  readonly run: string;
  /** It keeps other work away until a person has decided. */
  readonly isOpen: boolean;
}

/** Changes were found that no run is going to undo; one alert for all that were found together. */
interface OrphansFound extends Raised {
  readonly kind: 'orphans';
  readonly orphans: readonly Orphan[];
}

/** Creates the mail for an alert; undefined if there is no recipient. */
export type FormatAlert = (alert: Alert) => Mail | undefined;

export interface AlertContext {
  readonly redis: Redis;
  readonly prefix: string;
  readonly call: CallScript;
  readonly mailHost: string;
  readonly alertMail: FormatAlert;
}

/** An alert as stored, with the id of the alert that began its thread. */
type StoredAlert = Alert & { readonly run?: string; readonly thread?: string };

/**
 * Turns pending alerts into mails, oldest first. Several processes may do so at once; each alert becomes one
 * mail. An alert that cannot be formatted stays for a version that can, and does not delay the others.
 */
export async function postAlerts({ redis, prefix, call, mailHost, alertMail }: AlertContext): Promise<void> {
  const raised = Object.entries(await redis.hgetall(`${prefix}:alerts`))
    .map(([id, text]) => ({ id, alert: JSON.parse(text) as StoredAlert }))
    .toSorted((a, b) => a.alert.at - b.alert.at);
  const failures: unknown[] = [];
  for (const { id, alert } of raised) {
    try {
      const isFailure = alert.kind === 'failing' || alert.kind === 'reminder';
      const mail = alertMail(isFailure ? await withJournalFacts(redis, prefix, alert) : alert);
      const headers = alert.thread === undefined ? {} : threadOf([alertIdOf(alert.thread, mailHost)]);
      const by = { run: alert.run, messageId: alertIdOf(id, mailHost), host: mailHost, headers };
      const mails = mail === undefined ? [] : toOutboxItems(mail, by);
      await call('settle-alert', { id, mails });
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
}

async function withJournalFacts(redis: Redis, prefix: string, alert: FailureAlert): Promise<FailureAlert> {
  const { run: id, failedStep } = alert;
  const runs = new Runs(redis, prefix);
  const [run] = await runs.briefs([id]);
  return {
    ...alert,
    ownOptions: run?.ownOptions,
    commands: await readFailedCommands(redis, prefix, id),
    ...(isFailedStart({ id, failedStep }, await runs.journal(id)) && {
      isFailedStart: true,
    }),
  };
}

/**
 * The id of an alert consists of its subject, kind and time, separated by spaces; names of runs and jobs
 * contain none.
 */
function alertIdOf(id: string, mailHost: string): string {
  const [subject = '', kind, at] = id.split(' ');
  return messageIdOf(subject, `${kind}.${at}`, mailHost);
}
