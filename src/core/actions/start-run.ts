/**
 * Starts a run after checking that the requester may start it, that the job exists, that its options are valid, and
 * whether it may act. Every front end starts runs here, so none of them checks permissions for options itself.
 */

import { type Acting, mayAct } from '../../common/dry-run.ts';
import { formatInstant } from '../../common/format.ts';
import { layerOptions } from '../../common/option-layers.ts';
import { NO_REASON } from '../../common/text/no-reason.ts';
import { shorten } from '../../common/text/shorten.ts';
import { parseDuration } from '../../common/time/duration.ts';
import { parseDeadline, START_FORMATS } from '../../common/time/parse-deadline.ts';
import { becauseAmbiguous } from '../../common/time/spellings.ts';
import { UserError } from '../../common/user-error.ts';
import type { StartedBy } from '../config/access.ts';
import { optionFaults } from '../config/options.ts';
import type { Config } from '../config/read-config.ts';
import type { FrontEnd } from '../engine/audit-trail.ts';
import type { Engine } from '../engine/engine.ts';
import type { Json, Trigger } from '../engine/job.ts';
import { isAttended } from '../engine/runs/attended.ts';
import type { NewRun } from '../engine/runs/create-run.ts';
import type { IdempotentRequest } from '../engine/runs/idempotency-key.ts';
import { assertMayStart } from '../http/option-permissions.ts';
import { ONLY_HOSTS } from '../yaml-jobs/options.ts';
import { scriptMasker } from '../yaml-jobs/shown-scripts.ts';
import { InvalidField, keepResult } from './action.ts';
import { findJob } from './find-job.ts';
import { describeStart, withMembers } from './name-work.ts';
import { findOwnOptions } from './own-options.ts';
import { recordRunAction } from './record-run-action.ts';

const MAX_AUDITED = 2000;
/** A slow vault must not hold up a start. */
const SECRET_WAIT_MS = 3000;

export interface RunRequest {
  readonly job: string;
  /** They are put on those of the configuration, see `layerOptions`. */
  readonly options: Readonly<Record<string, Json>>;
  readonly trigger: Trigger;
  /** Whether the requester allows changes. */
  readonly go: boolean;
  /** For the audit trail. Default: the command line or the API, according to the trigger. */
  readonly via?: FrontEnd;
  readonly why?: string;
  /** For the activity, if the request is more than a start. */
  readonly did?: string;
  /** For the activity, if the options name only a group of hosts. */
  readonly hosts?: readonly string[];
  /** Idempotency key: the same request within a day returns the same run. */
  readonly request?: IdempotentRequest;
  /** See `NewRun`. */
  readonly queues?: boolean;
  readonly startsAt?: Date | undefined;
  readonly retry?: NewRun['retry'];
}

/** Creates the run. Throws a `Problem` if the permission is missing, or `UserError` with all errors. */
export async function startRun<Clients extends object>(
  { engine, config, requester }: { engine: Engine<Clients>; config: Config; requester: StartedBy },
  request: RunRequest,
): Promise<{ id: string; acting: Acting }> {
  const settings = config.jobs[request.job];
  const options = layerOptions(engine.jobs.get(request.job)?.job.options, settings?.options, request.options);
  if (requester !== 'local') await assertMayStart({ engine, config }, requester, request.job, options);
  const registered = findJob(engine.jobs, request.job);
  const faults = optionFaults(registered.job.options, options);
  if (faults.length > 0) throw new UserError(`${request.job} cannot be started with these options:`, faults);
  const acting = mayAct({
    job: request.job,
    dryRun: config.dryRun,
    armed: settings?.armed ?? false,
    go: request.go,
  });
  // The audit trail is kept longer than runs are.
  const audited = registered.job.restricted
    ? `options: ${shorten(JSON.stringify(options), MAX_AUDITED)}`
    : '';
  const why = [request.why, audited].filter(Boolean).join('; ');
  const ownOptions = await findOwnOptions(
    { job: request.job, schema: registered.job.options, configured: settings?.options, options },
    scriptMasker(config, SECRET_WAIT_MS),
  );
  const start = { job: request.job, options, acting: acting.acting, startsAt: request.startsAt };
  const did =
    (acting.acting && request.did) ||
    (await describeStart(start, { now: Date.now(), zone: config.timezone }));
  const id = await engine.create({
    job: request.job,
    options,
    ownOptions,
    trigger: await findTrigger(engine, request),
    acting: acting.acting,
    queues: request.queues,
    startsAt: request.startsAt,
    retry: request.retry,
    // A mail that starts a job is no person's activity.
    ...(request.trigger.kind !== 'mail' && {
      audit: {
        via: request.via ?? (request.trigger.kind === 'http' ? 'api' : 'cli'),
        why,
        did: withMembers(did, request.hosts),
      },
    }),
    ...(request.request === undefined ? {} : { request: request.request }),
  });
  const { by } = request.trigger;
  if (acting.acting && by !== undefined) {
    const action = {
      run: { id, job: request.job, options },
      kind: 'start',
      did,
      why: request.why ?? NO_REASON,
    };
    await recordRunAction({ control: engine.control, by }, action).catch(keepResult);
  }
  return { id, acting };
}

/** Nightshift chooses the hosts of a retry. So they count as named only if a person has named them for the first run. */
async function findTrigger({ runs }: Pick<Engine, 'runs'>, { retry, trigger }: RunRequest): Promise<Trigger> {
  const first = retry && (await runs.getWithoutChildren(retry.of));
  const wereNamed =
    first === undefined || (isAttended(first.trigger) && ONLY_HOSTS in (first.options as object));
  return wereNamed ? trigger : { ...trigger, attended: false };
}

/** The start of a run as people write it, in the field `at`. Throws `InvalidField`. */
export function parseStartTime(text: string, now: Date, zone: string): Date {
  // As a deadline, a day alone would mean its last minute.
  const isExact = text.includes(':') || parseDuration(text) !== undefined;
  const at = isExact ? parseDeadline(text, zone, now) : undefined;
  if (at === undefined)
    throw new InvalidField(
      'at',
      `"${text}" is not a valid start time${becauseAmbiguous(text)}; write ${START_FORMATS}`,
    );
  if (at <= now) throw new InvalidField('at', `${formatInstant(at, zone)} is in the past`);
  return at;
}
