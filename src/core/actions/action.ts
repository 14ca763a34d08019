/** The definition of an operator action, from which both its route and its command are generated. */

import { z } from 'zod';
import type { RecordOf } from '../../common/record-type.ts';
import { NO_REASON } from '../../common/text/no-reason.ts';
import { DEADLINE_FORMATS, deadlineFrom } from '../../common/time/parse-deadline.ts';
import { UserError } from '../../common/user-error.ts';
import type { Requester, StartedBy } from '../config/access.ts';
import type { Config } from '../config/read-config.ts';
import type { FrontEnd } from '../engine/audit-trail.ts';
import type { Engine } from '../engine/engine.ts';
import type { Sheet } from '../engine/job.ts';
import type { Access } from '../engine/redis/redis-trust.ts';
import type { RunControl } from '../engine/runs/run-control.ts';
import type { StructuredReport } from '../reports/report.ts';
import { type ReportAction } from '../reports/report.ts';

/** What is available even if the configuration is invalid. */
export interface RedisActionContext {
  readonly engine: Engine;
  /** Unlike `engine.control`, it records changes as those of a person. */
  readonly control: RunControl;
  /** The configuration as far as it can be read. It may be invalid. */
  readonly config: unknown;
  readonly stateDir: string;
  readonly hasJob: (name: string) => Promise<boolean>;
  /** The user or the token, for the audit log. */
  readonly by: string;
  readonly via: FrontEnd;
  readonly now: Date;
  readonly zone: string;
}

export interface ActionContext extends RedisActionContext {
  readonly config: Config;
  readonly requester: StartedBy;
}

/** `user`: the login name at the command line, or a token or user of the console. */
export function actionContext(
  { engine, config }: Pick<ActionContext, 'engine' | 'config'>,
  user: string | Requester,
  via: FrontEnd,
): ActionContext {
  const { stateDir, timezone: zone } = config;
  const hasJob = async (name: string) => engine.jobs.has(name);
  return {
    engine,
    control: engine.control.via(via),
    config,
    stateDir,
    hasJob,
    ...(typeof user === 'string' ? { by: user, requester: 'local' } : { by: user.name, requester: user }),
    via,
    now: new Date(),
    zone,
  };
}

export interface OperatorAction<
  Params = unknown,
  Body = unknown,
  Result extends z.ZodType = z.ZodType,
  Context = ActionContext,
> {
  /** The `operationId`. The API returns a list in a field of this name. */
  readonly id: string;
  /** The path is below `/api/v1`. */
  readonly route: readonly [method: 'GET' | 'POST' | 'PUT' | 'DELETE', path: string, summary: string];
  /** The parameters of the path, which are the arguments of the command. */
  readonly params?: z.ZodType<Params>;
  readonly body?: z.ZodType<Body>;
  /** In place of a body. Values arrive as text, from the query string or the command's options. */
  readonly query?: z.ZodType<Body>;
  /** The part of the query that the API accepts. Default: all of it. */
  readonly request?: z.ZodType;
  readonly result: Result;
  /** The part of the result that the API returns. Default: all of it. */
  readonly response?: z.ZodType;
  run(input: Params & Body, context: Context): Promise<RecordOf<Result>>;
  /**
   * Adds what the action has done to the histories of the hosts that it concerns. A text says why it adds nothing. Every
   * action that changes something needs one or the other.
   */
  readonly history?: string | History<RecordOf<Result>, NoInfer<Params & Body>, Context>['add'];
  /** The job whose permission allows the action. Default: the job or the run in the path. */
  readonly job?: string;
  /** See `filtersJobs` in `http/context.ts`. The engine in the context has only the requester's jobs. */
  readonly filtersJobs?: true;
  /** Why the result is not what was requested, if so. The API then responds with 409; the command only says so. */
  conflict?(result: RecordOf<Result>, input: NoInfer<Params & Body>): string | undefined;

  /** Explains the command in its help. Its name and summary are in the list of actions. */
  readonly description: string;
  /** Text below the options in the help. */
  readonly epilog?: string;
  /** Each field of the body or query is a flag of the command. These are the exceptions; `false` means no flag. */
  readonly flags?: { readonly [Field in keyof NoInfer<Body>]?: FlagSettings | false };
  /** For a command whose arguments are not the parameters: turns them and the options into the input, in place of `query`. */
  resolve?(words: readonly string[], options: Body, context: Context): Promise<NoInfer<Params & Body>>;
  /** The lines, next steps, tables and reports that the command prints without `--json`. */
  print(
    result: RecordOf<Result>,
    context: Context,
    input: NoInfer<Params & Body>,
  ): readonly (string | ReportAction | Sheet | StructuredReport)[];
  /** Waits for the daemons after the result is printed; resolves with more lines and the output of `--json`. */
  confirm?(
    result: RecordOf<Result>,
    context: Context,
    input: NoInfer<Params & Body>,
  ): Promise<{ readonly lines: readonly string[]; readonly json: object }>;
  /** A slow check after the result is printed; resolves with a warning, if there is one. */
  warn?(result: RecordOf<Result>, context: Context): Promise<string | undefined>;
}

interface History<Result, Input, Context> {
  add(this: void, result: Result, input: Input, context: Context): Promise<void>;
}

type WithHistory = { readonly route: readonly ['GET', string, string] } | { readonly history: unknown };

/** An action that must work in an emergency: its command opens only Redis. */
export interface RedisAction<Params = unknown, Body = unknown, Result extends z.ZodType = z.ZodType>
  extends OperatorAction<Params, Body, Result, RedisActionContext> {
  readonly redis: Access;
}

export interface FlagSettings {
  /** Default: the name of the field, with dashes; `reason` for `why`. */
  readonly name?: string;
  /** The name of the value in the help. Default: the name of the field. */
  readonly placeholder?: string;
  /** `resolve` reports a missing value itself, because it can say more than the parser. */
  readonly isCheckedByResolve?: true;
  /** Throws an error that says what is expected. */
  readonly parse?: (text: string) => unknown;
}

/** The field by which a request to the API says that a person is there. */
export const Attended = z
  .boolean()
  .optional()
  .describe(
    'Set to true only if a person has named the host just now, and is watching. The run then has the exemptions of a start from the command line. Windows, limits and permissions still apply',
  );

/** Checks the functions of an action against its schemas. */
export function defineAction<Params, Body, Result extends z.ZodType>(
  action: OperatorAction<Params, Body, Result> & WithHistory,
): OperatorAction<Params, Body, Result> {
  return { ...action, run: runWithHistory(action) };
}

export function defineRedisAction<Params, Body, Result extends z.ZodType>(
  action: RedisAction<Params, Body, Result> & WithHistory,
): RedisAction<Params, Body, Result> {
  return { ...action, run: runWithHistory(action) };
}

function runWithHistory<Params, Body, Result extends z.ZodType, Context>(
  action: OperatorAction<Params, Body, Result, Context>,
): OperatorAction<Params, Body, Result, Context>['run'] {
  return async (input, context) => {
    const result = await action.run(input, context);
    if (typeof action.history === 'function') await action.history(result, input, context).catch(keepResult);
    return result;
  };
}

/** The change has been made and is in the audit log, so it must not look refused. `cancel` even works on data that is in doubt. */
export function keepResult(): void {}

/** A field that has the right form but cannot be used. */
export class InvalidField extends UserError {
  readonly fault: { readonly path: string; readonly message: string };

  constructor(path: string, message: string) {
    super(`--${path}: ${message}`);
    this.fault = { path, message };
  }
}

export const Why = z.string().min(1).max(1000);
export const OptionalWhy = z
  .string()
  .max(1000)
  .default(NO_REASON)
  .describe('The reason, which is recorded in the audit log');
export const ReasonBody = z.strictObject({ why: OptionalWhy }).prefault({});
/** `--flag` on the command line, `flag=true` in a query string. */
export const QueryFlag = z.preprocess(
  (text) => (text === 'true' || text === 'false' ? text === 'true' : text),
  z.boolean().default(false),
);

/** A time as people type it. `meaning` says what happens then. */
export function timeField(meaning: string, formats = DEADLINE_FORMATS): z.ZodString {
  return z.string().min(1).max(100).describe(`${meaning}: ${formats}; in the time zone of the configuration`);
}

/** The time in the field `until`. Throws `InvalidField`. */
export function parseUntil(text: string, context: ActionContext): Date {
  const until = deadlineFrom(text, context);
  if ('fault' in until) throw new InvalidField('until', until.fault);
  return until;
}

/** An integer >= 1 in a query string. */
export function integerUpTo(max: number, defaultValue: number) {
  return z.preprocess(
    (text) => (typeof text === 'string' && /^\d{1,9}$/.test(text) ? Number(text) : text),
    z.int().min(1).max(max).default(defaultValue),
  );
}
