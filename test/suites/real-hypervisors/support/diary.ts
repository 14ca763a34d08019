/** Waiting, and a diary of the stories from which a failure can be judged without playing them again. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { vi } from 'vitest';
import { labDir } from '../../lab/support/lab.ts';

export function note(text: string): void {
  appendFileSync(join(labDir, 'log/diary.log'), `${new Date().toISOString()} ${text.trimEnd()}\n`);
}

/** Waits until `look` returns something other than false or undefined. It looks rarely, to leave the CPU to the cloud. */
export async function waitUntil<T>(
  what: string,
  look: () => T | false | undefined | Promise<T | false | undefined>,
): Promise<T> {
  const attempt = async (): Promise<T> => {
    const seen = await look();
    if (seen === false || seen === undefined) throw new Error(`Waited in vain until ${what}.`);
    return seen;
  };
  const seen = await vi.waitFor(attempt, { timeout: 40 * 60_000, interval: 2000 });
  note(what);
  return seen;
}
