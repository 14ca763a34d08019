/** Starts a run after checking that the job exists, its options are valid, and whether it may act. */

import { type Acting, mayAct } from '../../common/dry-run.ts';
import { shorten } from '../../common/text/shorten.ts';
import { UserError } from '../../common/user-error.ts';
import { didYouMeanMessage } from '../../common/validation-messages.ts';
import { optionFaults } from '../config/options.ts';
import type { Config } from '../config/read-config.ts';
import type { FrontEnd } from '../engine/audit-trail.ts';
import type { Engine } from '../engine/engine.ts';
import type { Json, Trigger } from '../engine/job.ts';
import type { IdempotentRequest } from '../engine/runs/idempotency-key.ts';

const MAX_AUDITED = 2000;

export interface RunRequest {
  readonly job: string;
  /** Override those of the configuration. */
  readonly options: Readonly<Record<string, Json>>;
  readonly trigger: Trigger;
  /** Whether the requester allows changes. */
  readonly go: boolean;
  /** For the audit trail. Default: the command line or the API, according to the trigger. */
  readonly via?: FrontEnd;
  readonly why?: string;
  /** Idempotency key: the same request within a day returns the same run. */
  readonly request?: IdempotentRequest;
}

/** Creates the run, or throws `UserError` with all errors. */
export async function startRun<Clients extends object>(
  { engine, config }: { engine: Engine<Clients>; config: Config },
  request: RunRequest,
): Promise<{ id: string; acting: Acting }> {
  const registered = findJob(engine.jobs, request.job);
  const settings = config.jobs[request.job];
  const options = { ...settings?.options, ...request.options };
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
  const id = await engine.create({
    job: request.job,
    options,
    trigger: request.trigger,
    acting: acting.acting,
    audit: { via: request.via ?? (request.trigger.kind === 'http' ? 'api' : 'cli'), why },
    ...(request.request === undefined ? {} : { request: request.request }),
  });
  return { id, acting };
}

/** The job of that name. Throws `UserError` that suggests a similar name or lists all. */
export function findJob<Job>(jobs: ReadonlyMap<string, Job>, name: string): Job {
  const job = jobs.get(name);
  if (job === undefined) throw new UserError(`${name}: ${didYouMeanMessage('job', name, [...jobs.keys()])}`);
  return job;
}
