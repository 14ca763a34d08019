/** The log of every event, mail and command of a site that a benchmark plays. */
import { createWriteStream, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { stamp } from '../promises/checker/check.ts';

const FOLDER = join(import.meta.dirname, '../../../var/bench');

export function openLog(name: string) {
  mkdirSync(FOLDER, { recursive: true });
  const stem = join(FOLDER, name);
  const log = createWriteStream(`${stem}.log`);
  return {
    /** Its path without the extension. */
    stem,
    trace: (text: string, at = Date.now()): void =>
      void log.write(`${stamp(at)}  ${text.replaceAll('\n', '\n    ')}\n`),
    close: (): Promise<void> => finished(log.end()),
  };
}
