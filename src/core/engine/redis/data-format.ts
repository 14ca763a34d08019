/** The format number of Redis and of the state directory. A process never works on a format newer than its own. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PermanentError } from '../../../common/errors.ts';
import { RefusedError } from '../errors.ts';

/**
 * Raise it only for a change that earlier releases would misread, because it stops all their daemons. New keys and
 * fields that they can ignore need no new number. Data without a number has format 1.
 */
export const DATA_FORMAT = 1;

/** The data was written by a newer release. */
export class NewerFormat extends PermanentError {
  override readonly name = 'NewerFormat';
}

/** Why this release must not use data with that format number; undefined if it may. */
export function formatRefusal(place: string, format = '1'): string | undefined {
  if (Number(format) <= DATA_FORMAT) return undefined;
  return `${place} has data format ${format}, written by a newer Nightshift. This version supports formats up to ${DATA_FORMAT}, so it will not use this data. Upgrade Nightshift on this machine`;
}

/** Throws `NewerFormat` for the state directory of a newer release. `stamp`: records the format of this one. */
export function checkStateFormat(stateDir: string, { stamp }: { stamp: boolean }): void {
  const file = join(stateDir, 'format');
  const format = existsSync(file) ? readFileSync(file, 'utf8').trim() : undefined;
  if (format !== undefined && !/^\d+$/.test(format))
    throw new RefusedError(
      `${file} is damaged: it should contain a number. Remove it, unless a newer Nightshift has used this directory`,
    );
  const refusal = formatRefusal(`The state directory ${stateDir}`, format);
  if (refusal !== undefined) throw new NewerFormat(refusal);
  if (!stamp || Number(format) === DATA_FORMAT) return;
  mkdirSync(stateDir, { recursive: true, mode: 0o700 });
  const next = `${file}.${process.pid}`;
  writeFileSync(next, `${DATA_FORMAT}\n`, { mode: 0o600, flush: true });
  renameSync(next, file);
}
