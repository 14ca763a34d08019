/** Quotes words for a POSIX shell. */
import { PermanentError } from '../errors.ts';

/**
 * Always quotes, because bare words such as `time` or `A=b` have a meaning in the shell. Throws for text with
 * a NUL character.
 */
export function shellQuote(word: string): string {
  if (word.includes('\0'))
    throw new TypeError(`a shell word cannot contain a NUL character: ${JSON.stringify(word)}`);
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

/** Quotes the arguments of a command that has not been started. */
export function quoteArguments(argv: readonly string[]): string {
  if (argv.some((word) => word.includes('\0')))
    throw new PermanentError(
      'the command was not started, because one of its arguments contains a NUL character',
    );
  return argv.map(shellQuote).join(' ');
}

/** Formats a command as people type it: quotes only where necessary. */
export function asTyped(argv: readonly string[]): string {
  return argv.map((word) => (/^[\w./:=@%+,-]+$/.test(word) ? word : shellQuote(word))).join(' ');
}
