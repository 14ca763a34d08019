/**
 * The format number of Redis and of the state directory. A process never works on a format newer than its own, and an
 * older format has to be migrated first.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PermanentError } from '../../../common/errors.ts';
import { RefusedError } from '../errors.ts';

/**
 * Raise it only for a change that earlier releases would misread, because it stops all their daemons. New keys and
 * fields that they can ignore need no new number. Data without a number has format 1.
 */
export const DATA_FORMAT = 2;

export const UNMIGRATED = `The data of an earlier Nightshift has not been migrated to format ${DATA_FORMAT} yet`;

/** Exists in the state directory from the beginning of a migration to its end. */
const UNFINISHED = 'migrating';

/** The data was written by a newer release. */
export class NewerFormat extends PermanentError {
  override readonly name = 'NewerFormat';
}

/** The data was written by an earlier release, and no daemon has finished migrating it. */
export class OlderFormat extends PermanentError {
  override readonly name = 'OlderFormat';

  constructor() {
    super(
      [
        `${UNMIGRATED}, so nothing was done. The daemon migrates it when it starts, and shows the progress in its log.`,
        'Make a backup, stop all older daemons, and start the service on this machine.',
        'If you use no service, run this command until it logs "nightshift is ready": nightshift daemon',
        'Meanwhile, you can use freeze, halt, thaw, cancel and kill.',
      ].join('\n'),
    );
  }
}

/** Why this release must not use data with that format number; undefined if it may. */
export function formatRefusal(place: string, format = '1'): string | undefined {
  if (Number(format) <= DATA_FORMAT) return undefined;
  return `${place} has data format ${format}, written by a newer Nightshift. This version supports formats up to ${DATA_FORMAT}, so it will not use this data. Upgrade Nightshift on this machine`;
}

/** Takes the hash `meta`. A Redis without an epoch is empty, and needs no migration. */
export function isRedisUnmigrated({ epoch, format = '1', migrating }: Record<string, string>): boolean {
  return epoch !== undefined && (Number(format) < DATA_FORMAT || migrating !== undefined);
}

/** A directory without a number needs a migration only if runs were executed in it. */
export function isStateUnmigrated(stateDir: string): boolean {
  const has = (name: string): boolean => existsSync(join(stateDir, name));
  const format = readStateFormat(stateDir);
  if (format === undefined) return has(UNFINISHED) || (has('redis-mark.json') && has('logs'));
  return Number(format) < DATA_FORMAT || has(UNFINISHED);
}

/** Throws `NewerFormat` for the state directory of a newer release. */
export function checkStateFormat(stateDir: string): void {
  const format = readStateFormat(stateDir);
  if (format !== undefined && !/^\d+$/.test(format))
    throw new RefusedError(
      `${join(stateDir, 'format')} is damaged: it should contain a number. Remove it, unless a newer Nightshift has used this directory`,
    );
  const refusal = formatRefusal(`The state directory ${stateDir}`, format);
  if (refusal !== undefined) throw new NewerFormat(refusal);
}

/** Records the format of this release, which keeps earlier releases out. */
export function stampStateFormat(stateDir: string): void {
  if (Number(readStateFormat(stateDir)) !== DATA_FORMAT)
    writeStateFile(stateDir, 'format', `${DATA_FORMAT}\n`);
}

/** The mark comes first, so that a kill cannot leave the new number without it. */
export function beginStateMigration(stateDir: string): void {
  writeStateFile(stateDir, UNFINISHED, '');
  stampStateFormat(stateDir);
}

export function finishStateMigration(stateDir: string): void {
  rmSync(join(stateDir, UNFINISHED), { force: true });
}

function readStateFormat(stateDir: string): string | undefined {
  const file = join(stateDir, 'format');
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : undefined;
}

function writeStateFile(stateDir: string, name: string, text: string): void {
  mkdirSync(stateDir, { recursive: true, mode: 0o700 });
  const file = join(stateDir, name);
  const next = `${file}.${process.pid}`;
  writeFileSync(next, text, { mode: 0o600, flush: true });
  renameSync(next, file);
}
