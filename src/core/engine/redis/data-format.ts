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
export const DATA_FORMAT = 4;

export const UNMIGRATED = `The data of an earlier Nightshift has not been migrated to format ${DATA_FORMAT} yet`;

/** Exists in the state directory from the beginning of a migration to its end, and holds the format that it began with. */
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

export function isStateUnmigrated(stateDir: string): boolean {
  return findFormatOfFiles(stateDir) < DATA_FORMAT || existsSync(join(stateDir, UNFINISHED));
}

/** The oldest format that the files may have. A directory without a number is old only if runs were executed in it. */
function findFormatOfFiles(stateDir: string): number {
  const has = (name: string): boolean => existsSync(join(stateDir, name));
  const format = readStateFile(stateDir, UNFINISHED) ?? readStateFile(stateDir, 'format');
  if (format !== undefined) return Number(format) || 1;
  return has('redis-mark.json') && has('logs') ? 1 : DATA_FORMAT;
}

/** Throws `NewerFormat` for the state directory of a newer release. */
export function checkStateFormat(stateDir: string): void {
  const format = readStateFile(stateDir, 'format');
  if (format !== undefined && !/^\d+$/.test(format))
    throw new RefusedError(
      `${join(stateDir, 'format')} is damaged: it should contain a number. Remove it, unless a newer Nightshift has used this directory`,
    );
  const refusal = formatRefusal(`The state directory ${stateDir}`, format);
  if (refusal !== undefined) throw new NewerFormat(refusal);
}

/** Records the format of this release, which keeps earlier releases out. */
export function stampStateFormat(stateDir: string): void {
  if (Number(readStateFile(stateDir, 'format')) !== DATA_FORMAT)
    writeStateFile(stateDir, 'format', `${DATA_FORMAT}\n`);
}

/**
 * Returns the format from which the files are migrated. They may be as old as Redis, because a backup can be unpacked
 * over them. The mark comes first, so that a kill cannot leave the new number without it.
 */
export function beginStateMigration(stateDir: string, formatOfRedis: number): number {
  const format = Math.min(findFormatOfFiles(stateDir), formatOfRedis);
  writeStateFile(stateDir, UNFINISHED, `${format}\n`);
  stampStateFormat(stateDir);
  return format;
}

export function finishStateMigration(stateDir: string): void {
  rmSync(join(stateDir, UNFINISHED), { force: true });
}

function readStateFile(stateDir: string, name: string): string | undefined {
  const file = join(stateDir, name);
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : undefined;
}

function writeStateFile(stateDir: string, name: string, text: string): void {
  mkdirSync(stateDir, { recursive: true, mode: 0o700 });
  const file = join(stateDir, name);
  const next = `${file}.${process.pid}`;
  writeFileSync(next, text, { mode: 0o600, flush: true });
  renameSync(next, file);
}
