/** Reports the error that ended a command, and chooses the exit code for it. */
import { CommanderError } from 'commander';
import { DataFileError } from '../../common/data-file.ts';
import { isRetryable, messageOf } from '../../common/errors.ts';
import { UserError } from '../../common/user-error.ts';
import { ConfigError } from '../config/read-config.ts';
import { WrongUser } from '../config/state.ts';
import { RedisDistrusted, RefusedError } from '../engine/errors.ts';
import { NewerFormat, OlderFormat } from '../engine/redis/data-format.ts';
import { NoState } from '../installation/controls.ts';
import { RedisAway } from '../installation/redis-connection.ts';
import { ACCEPT_HINT, type GlobalOptions, terminalFor } from './command-context.ts';
import { EXIT } from './exit-codes.ts';

/** Returns the exit code. */
export function reportFailure(error: unknown, common: GlobalOptions): number {
  const terminal = terminalFor(common);
  if (error instanceof CommanderError) {
    // commander has already printed the message for people.
    const why = error.code === 'commander.help' ? 'no command given' : error.message;
    terminal.json({ error: why.replace(/^error: /, '') });
    return EXIT.badInput;
  }
  const hint = error instanceof RedisDistrusted && error.isAcceptable ? [ACCEPT_HINT] : [];
  terminal.warn(messageOf(error), ...hint);
  terminal.json({ error: messageOf(error), ...faultsOf(error) });
  return codeOfError(error);
}

/** Such an error names the file to correct, and a configuration would not help. */
export function isFaultOfDataFile(error: unknown): boolean {
  return error instanceof DataFileError;
}

function faultsOf(error: unknown): object {
  const isKnown =
    error instanceof ConfigError || error instanceof UserError || error instanceof DataFileError;
  return isKnown ? { faults: error.faults } : {};
}

const BAD_SETUP = [ConfigError, NewerFormat, OlderFormat];
const BAD_INPUT = [UserError, RefusedError, DataFileError, NoState, WrongUser];

/** The exit code for a command that failed with an error. */
export function codeOfError(error: unknown): number {
  if (BAD_SETUP.some((kind) => error instanceof kind) || isServerError(error)) return EXIT.configuration;
  if (BAD_INPUT.some((kind) => error instanceof kind)) return EXIT.badInput;
  if (error instanceof RedisDistrusted || error instanceof RedisAway) return EXIT.away;
  return isRetryable(error) ? EXIT.tryAgain : EXIT.failed;
}

/** Compares the name, so that commands without a server need not load its module. */
function isServerError(error: unknown): boolean {
  return error instanceof Error && error.name === 'ServerError';
}
