/** A diary of the stories, from which a failure can be judged without playing them again. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Patience } from '../../../support/wait-for-progress.ts';
import { labDir, until } from './lab.ts';

export function note(text: string): void {
  appendFileSync(join(labDir, 'log/diary.log'), `${new Date().toISOString()} ${text.trimEnd()}\n`);
}

/** Waits until `look` returns something, and notes that. */
export async function waitUntil<T>(
  what: string,
  look: () => T | false | undefined | Promise<T | false | undefined>,
  patience: Patience = {},
): Promise<T> {
  const attempt = async (): Promise<T> => {
    const seen = await look();
    return seen === false || seen === undefined ? expect.fail('not yet') : seen;
  };
  const seen = await until(attempt, { ...patience, what });
  note(what);
  return seen;
}
