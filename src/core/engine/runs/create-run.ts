/** Creates runs, for people, programs, schedules and other runs. Never creates the same run twice. */

import { randomBytes, randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { childKeyOrId, formatRunId } from '../../../common/run-names.ts';
import type { OwnOptions } from '../../reports/options-line.ts';
import type { ReportText } from '../../reports/text.ts';
import type { FrontEnd } from '../audit-trail.ts';
import type { Clock } from '../clock.ts';
import { Cancelled, RefusedError } from '../errors.ts';
import type { ChildRun } from '../execution/execution.ts';
import type { Json, Trigger } from '../job.ts';
import type { CallScript } from '../redis/scripts.ts';
import type { RegisteredJob, Registry } from '../registry.ts';
import { version } from '../version.ts';
import {
  hashRequest,
  IdempotencyKeyReused,
  type IdempotentRequest,
  runOfRequest,
} from './idempotency-key.ts';
import { choicesOf } from './run-choices.ts';
import { appliedDefaults, parseOptions } from './run-options.ts';

/** It is read at once, because an upgrade replaces the files of a running process. */
export const RELEASE = version();

export interface NewRun {
  /** For the audit trail, if a person starts it. */
  readonly audit?: { readonly via: FrontEnd; readonly why: string; readonly did?: ReportText };
  readonly job: string;
  readonly options: Json;
  /** What people are shown of the options. */
  readonly ownOptions?: OwnOptions | undefined;
  readonly trigger: Trigger;
  readonly acting: boolean;
  /** Default: generated from the name of the job, the time and a random part. */
  readonly id?: string;
  /** The idempotency key, if the request has one: repeating the request returns the run that it created. */
  readonly request?: IdempotentRequest;
  /** The run waits for its turn even if its job has `overlap: refuse`. */
  readonly queues?: boolean | undefined;
  /** The run waits until then. It neither refuses nor is refused by other runs meanwhile, and then queues. */
  readonly startsAt?: Date | undefined;
  /** The run that it retries. `seen` is the job's `retryCount`: it is refused if another retry or a resume has come first. */
  readonly retry?: { readonly of: string; readonly seen?: number | undefined } | undefined;
}

interface RunFactoryOptions<Clients> {
  readonly call: CallScript;
  readonly redis: Redis;
  readonly prefix: string;
  readonly clock: Clock;
  readonly jobs: Registry<Clients>;
  readonly schedules: readonly Pick<NewRun, 'job' | 'options'>[];
  /** See `EngineOptions`. */
  readonly subjectOptions?: ReadonlyMap<string, string>;
  readonly notify: (run: string) => Promise<void>;
}

export class RunFactory<Clients> {
  readonly #options: RunFactoryOptions<Clients>;

  constructor(options: RunFactoryOptions<Clients>) {
    this.#options = options;
  }

  /** See `Engine.create`. */
  async create(wanted: NewRun): Promise<string> {
    const { call, clock, notify } = this.#options;
    const { job: name, options, id, request, retry } = wanted;
    parseOptions(name, this.#job(name).job.options, options);
    const run = id ?? newRunId(name, clock.now());
    const hashed = request === undefined ? undefined : hashRequest(request);
    const { verdict, rest } = await call('create-run', {
      run,
      ...this.fieldsOf(wanted),
      retry,
      ...(hashed === undefined ? {} : { request: hashed }),
    });
    if (verdict === 'ASKED') {
      const [existing, digest] = rest as [string, string];
      if (digest !== hashed?.digest) throw new IdempotencyKeyReused(existing);
      return existing;
    }
    if (verdict === 'OVERLAP')
      throw new RefusedError(
        `${name} was not started, because ${String(rest[0])} has not ended and the job allows one run at a time`,
      );
    if (verdict === 'RETRIED')
      throw new RefusedError(
        `Nothing was started, because a run of ${name} has just been retried or resumed`,
      );
    // The generated id is already taken.
    if (verdict === 'EXISTS' && id === undefined) return this.create(wanted);
    await notify(run);
    return run;
  }

  /**
   * Creates a run that another run starts, or finds the existing one by its id. Throws `FenceLost` if the
   * parent has another owner or has ended, `Cancelled` if it was cancelled.
   */
  async child({
    id,
    job,
    options: given,
    inherited,
    acting,
    parent,
    fence,
    attached,
  }: ChildRun): Promise<void> {
    const schema = this.#job(job).job.options;
    parseOptions(job, schema, given);
    const options = inherited.reduce((merged, name) => {
      const withSwitch = { ...(merged as object), [name]: true };
      return schema.safeParse(withSwitch).success ? withSwitch : merged;
    }, given);
    const trigger: Trigger = { kind: 'run', by: parent };
    const fields = this.fieldsOf({ job, options, trigger, acting }, attached ? undefined : childKeyOrId(id));
    const by = { parent, fence, ...(attached ? { attached } : {}) };
    const { verdict, rest } = await this.#options.call('create-run', { run: id, ...fields, ...by });
    if (verdict === 'CANCELLED') throw new Cancelled(`cancelled by ${String(rest[0])}`);
    await this.#options.notify(id);
  }

  /** See `Engine.runOf`. */
  async runOf(request: IdempotentRequest): Promise<string | undefined> {
    return runOfRequest(this.#options.redis, this.#options.prefix, request);
  }

  /** The fields of a new run, as the scripts expect them. */
  fieldsOf(
    {
      job: name,
      options,
      ownOptions,
      trigger,
      acting,
      audit,
      queues,
      startsAt,
    }: Omit<NewRun, 'id' | 'request'>,
    childKey?: string,
  ): object {
    const { schedules, subjectOptions } = this.#options;
    const scheduled = schedules.filter(({ job }) => job === name).map((schedule) => schedule.options);
    const origin = { scheduled, childKey, subjectOption: subjectOptions?.get(name) };
    const { definition, source, job } = this.#job(name);
    return {
      job: name,
      nonce: randomUUID(),
      options: JSON.stringify(options),
      ...(ownOptions && { ownOptions: JSON.stringify(ownOptions) }),
      trigger: JSON.stringify(trigger),
      acting: acting ? '1' : '',
      definition,
      release: RELEASE,
      jobVersion: job.version ?? 1,
      defaults: JSON.stringify(appliedDefaults(job.options, options)),
      choices: JSON.stringify(choicesOf(job, options, { ...origin, isYamlJob: source !== undefined })),
      ...(source === undefined ? {} : { source }),
      by: trigger.by ?? trigger.kind,
      ...audit,
      ...(acting &&
        job.overlap !== undefined && {
          alone: true,
          refusesOverlap: job.overlap === 'refuse' && !queues && !startsAt,
        }),
      ...(job.alerts === false && { withoutAlerts: true }),
      ...(startsAt && { startsAt: String(startsAt.getTime()) }),
      ...(job.timeoutMs === undefined ? {} : { timeoutMs: job.timeoutMs }),
    };
  }

  #job(name: string): RegisteredJob<Clients> {
    const { jobs } = this.#options;
    const job = jobs.get(name);
    if (job === undefined)
      throw new RefusedError(`there is no job ${name}; available jobs: ${[...jobs.keys()].join(', ')}`);
    return job;
  }
}

export function newRunId(job: string, now: Date): string {
  return formatRunId(job, now, `-${randomBytes(2).toString('hex')}`);
}
