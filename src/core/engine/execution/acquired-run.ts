/** A run as its new owner receives it from Redis. */
import type { Json, Trigger } from '../job.ts';
import type { ScriptResult } from '../redis/scripts.ts';
import type { OptionValues } from '../runs/run-options.ts';
import { parseJournal, type StepRecord } from './journal.ts';

export interface AcquiredRun {
  readonly id: string;
  /** A token that changes with each owner. Redis refuses every write that carries an older one. */
  readonly fence: string;
  /** Identifies the last decision of a person about it; empty if there was none. */
  readonly said: string;
  readonly job: string;
  /** Digest of the definition that the run began with. */
  readonly definition: string;
  /** The highest version of the job that has created or advanced it. */
  readonly jobVersion: number;
  /** Another definition has added steps to its journal. */
  readonly jobChanged: boolean;
  /** Digest of a definition that would have ended it too early, about which a person was asked. */
  readonly endQuestioned: string | undefined;
  readonly options: Json;
  /** The defaults that applied when it was created. */
  readonly defaults: OptionValues;
  readonly trigger: Trigger;
  readonly acting: boolean;
  /** How often it was resumed, and the keys of the retries among these, which no person has asked for. */
  readonly resumes: number;
  readonly retries: readonly string[];
  /** The last of these was a retry. */
  readonly isRetry: boolean;
  /** When a person last resumed it after it had ended, by the clock of the jobs. */
  readonly reopenedAt: Date | undefined;
  /** It exceeded its time limit: it cleans up and ends. */
  readonly expired: boolean;
  readonly cancel: string | undefined;
  /** Set by `cancel --now`: a JSON list of the protected commands that may be stopped too, each as `RUN/STEP`. */
  readonly interrupt: string | undefined;
  /** The state in which it has already ended. It is open again only to stop the commands that it left running. */
  readonly endedAs: string | undefined;
  /** Only one run of the job is active at a time; the others wait for their turn. */
  readonly alone: boolean;
  /** The run that has called this one, and is waiting for its end. */
  readonly caller: string | undefined;
  /** It was created for a later time. */
  readonly wasDeferred: boolean;
  /** The run whose work this run or its parent repeats, because it is outdated. */
  readonly repeats: string | undefined;
  readonly journal: Map<string, StepRecord>;
}

/**
 * Returns the new fence if nobody has touched the run since this process parked it. `acquire-run` then replies with the
 * fence alone, and the run continues from memory.
 */
export function fenceIfUntouched({ verdict, rest }: ScriptResult): string | undefined {
  return verdict === 'OK' && rest.length === 1 ? String(rest[0]) : undefined;
}

/** Parses the reply of the script `acquire-run`. */
export function parseAcquired(id: string, answer: ScriptResult): AcquiredRun {
  const [fence, flat, journal] = answer.rest as [string, string[], string[]];
  const fields = new Map<string, string>();
  for (let i = 0; i + 1 < flat.length; i += 2) fields.set(flat[i] as string, flat[i + 1] as string);
  return {
    id,
    fence,
    said: fields.get('said') ?? '',
    job: fields.get('job') ?? '',
    definition: fields.get('definition') ?? '',
    jobVersion: Number(fields.get('jobVersion')),
    jobChanged: fields.has('jobChanged'),
    endQuestioned: fields.get('endQuestioned'),
    defaults: JSON.parse(fields.get('defaults') ?? '{}') as AcquiredRun['defaults'],
    options: JSON.parse(fields.get('options') ?? '{}') as Json,
    trigger: JSON.parse(fields.get('trigger') ?? '{}') as Trigger,
    acting: fields.get('acting') === '1',
    resumes: Number(fields.get('resumes') ?? 0),
    retries: JSON.parse(fields.get('retriedFor') ?? '[]') as string[],
    isRetry: fields.has('isRetry'),
    reopenedAt: fields.has('reopenedAt') ? new Date(fields.get('reopenedAt')!) : undefined,
    expired: fields.has('expiredAt'),
    cancel: fields.get('cancel'),
    interrupt: fields.get('interrupt'),
    endedAs: fields.get('endedAs'),
    alone: fields.has('alone'),
    caller: fields.has('attached') ? fields.get('parent') : undefined,
    wasDeferred: fields.has('startsAt'),
    repeats: fields.get('repeats'),
    journal: parseJournal(journal),
  };
}
