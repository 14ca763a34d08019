/** The answer to a press of Tab. */

import type { Command } from 'commander';
import { namesAt } from './names.ts';
import { positionIn } from './position.ts';

/** Placeholders for which the shell completes file names. */
const PATH = /^(file|dir|folder|path)$/;

/** Candidates for the last word, each with its description after a tab; or `:files`. */
export async function complete(program: Command, words: readonly string[]): Promise<string[]> {
  const position = positionIn(program, words);
  if (PATH.test(position.placeholder ?? '')) return [':files'];
  const typed = words.at(-1) ?? '';
  // An error message would garble the line that is being typed.
  const names = await namesAt(position, typed).catch(() => []);
  return [...position.candidates, ...names]
    .map(({ value, about }) => `${position.prefix}${value}${about ? `\t${about}` : ''}`)
    .filter((line) => line.startsWith(typed));
}
