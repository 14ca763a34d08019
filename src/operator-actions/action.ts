/** The definition of an operator action, from which both its route and its command are generated. */
import { z } from 'zod';
import { DEADLINE_FORMATS, deadlineFrom } from '../common/parse-deadline.ts';
import type { RecordOf } from '../common/record-type.ts';
import { UserError } from '../common/user-error.ts';
import type { Config } from '../config/read-config.ts';
import type { Sheet } from '../engine/job.ts';
import type { RunControl } from '../engine/run-control.ts';

export interface ActionContext {
  readonly control: RunControl;
  readonly config: Config;
  /** The user or the token, for the audit log. */
  readonly by: string;
  readonly now: Date;
  readonly zone: string;
}

export interface OperatorAction<Params = unknown, Body = unknown, Result extends z.ZodType = z.ZodType> {
  /** The `operationId`. The API returns a list in a field of this name. */
  readonly id: string;
  /** The path is below `/api/v1`. */
  readonly route: readonly [method: 'GET' | 'POST' | 'PUT' | 'DELETE', path: string, summary: string];
  /** The parameters of the path, which are the arguments of the command. */
  readonly params?: z.ZodType<Params>;
  readonly body?: z.ZodType<Body>;
  readonly result: Result;
  run(input: Params & Body, context: ActionContext): Promise<RecordOf<Result>>;

  readonly command: CommandHelp;
  /** For a subcommand such as `address clear`. */
  readonly parent?: CommandHelp;
  /** Text below the options in the help. */
  readonly epilog?: string;
  /** The option that sets each field of the body. */
  readonly options?: { readonly [Field in keyof NoInfer<Body>]?: ActionOption };
  /** For a command whose arguments are not the parameters: turns them and the options into the input. */
  resolve?(words: readonly string[], options: Body, context: ActionContext): Promise<NoInfer<Params & Body>>;
  /** The lines and tables that the command prints without `--json`. */
  print(result: RecordOf<Result>, context: ActionContext): readonly (string | Sheet)[];
  /** A slow check after the result is printed; resolves with a warning, if there is one. */
  warn?(result: RecordOf<Result>, context: ActionContext): Promise<string | undefined>;
}

export type CommandHelp = readonly [usage: string, summary: string, description: string];

/** Required unless it has a default. `parse` throws an error that says what is expected. */
export interface ActionOption {
  readonly flag: string;
  readonly help: string;
  readonly default?: string;
  readonly parse?: (text: string) => string;
}

/** Checks the functions of an action against its schemas. */
export function defineAction<Params, Body, Result extends z.ZodType>(
  action: OperatorAction<Params, Body, Result>,
): OperatorAction {
  return action;
}

/** A field that has the right form but cannot be used. */
export class InvalidField extends UserError {
  readonly fault: { readonly path: string; readonly message: string };

  constructor(path: string, message: string) {
    super(`--${path}: ${message}`);
    this.fault = { path, message };
  }
}

export const NO_REASON = 'no reason given';
export const Why = z.string().min(1).max(1000);
export const OptionalWhy = z.string().max(1000).default(NO_REASON).describe('Recorded in the audit log');
export const ReasonBody = z.strictObject({ why: OptionalWhy }).prefault({});
export const Until = z
  .string()
  .min(1)
  .max(100)
  .describe(`${DEADLINE_FORMATS}; in the time zone of the configuration`);

/** The time in the field `until`. Throws `InvalidField`. */
export function parseUntil(text: string, context: ActionContext): Date {
  const until = deadlineFrom(text, context);
  if ('fault' in until) throw new InvalidField('until', until.fault);
  return until;
}
