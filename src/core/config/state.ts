/**
 * Finds the state directory of an installation, and the file in which its daemon records its Redis. Commands
 * read that file if their shell lacks the environment of the service.
 */

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { codeOf, PermanentError } from '../../common/errors.ts';
import type { Fault } from '../../common/validation-messages.ts';
import { baseFolderOf, findStrandedState, type StateFound } from './places.ts';
import type { ResolveContext } from './secret.ts';

/** How the last daemon was started. */
export interface ConnectionRecord {
  /** Its configuration file; null if there is none. */
  readonly config: string | null;
  /** The URL of its Redis, which may contain a password; null for the private one in the state directory. */
  readonly redis: string | null;
}

export interface StateDirectory {
  readonly path: string;
  /** Why it must not be used: the site's data is in another folder. */
  readonly faults: readonly Fault[];
  readonly connection?: ConnectionRecord;
}

/** A path that only another user may read. */
export class WrongUser extends PermanentError {
  override readonly name = 'WrongUser';

  /** `owner`: the user who may read it, if known. */
  constructor(path: string, owner?: { readonly uid: number }) {
    const as = [
      'root',
      ...(owner === undefined ? ['the user of the service (sudo -u USER nightshift …)'] : []),
      ...(owner === undefined || owner.uid === 0
        ? []
        : [`${userName(owner.uid)}: sudo -u ${userName(owner.uid)} nightshift …`]),
    ];
    super(
      `${path} is not readable by ${userName(process.getuid?.() ?? 0)}. Run the command as ${as.join(', or as ')}`,
    );
  }
}

const CONNECTION = 'daemon.json';
const MARKS = ['redis-mark.json', 'redis'];

/**
 * Finds the state directory that `stateDir: given` refers to. Throws `WrongUser` if this user may not read
 * it.
 */
export function findState(given: string, file: string | undefined, cwd: string): StateDirectory {
  const base = baseFolderOf(file, cwd);
  // The real path, because the name of a private Redis's socket may be derived from it.
  const path = realPath(resolve(base, given));
  const stranded = findStrandedState(given, { base, cwd }, (folder) => look(folder, file));
  const faults =
    stranded === undefined || realPath(stranded) === path
      ? []
      : [{ path: ['stateDir'], message: formatStranded(path, stranded) }];
  const connection = readConnection(path);
  return { path, faults, ...(connection !== undefined && { connection }) };
}

function formatStranded(path: string, stranded: string): string {
  return `points to ${path}, but there is Nightshift data in ${stranded}. To go on with that data, set \`stateDir: ${stranded}\`. If it belongs to another site, set \`stateDir: ${path}\``;
}

function realPath(path: string): string {
  return existsSync(path) ? realpathSync(path) : path;
}

function look(path: string, file: string | undefined): StateFound {
  const connection = readConnection(path);
  if (connection !== undefined) return connection.config === realName(file) ? 'ours' : 'foreign';
  return MARKS.some((mark) => isThere(join(path, mark))) ? 'state' : 'nothing';
}

function readConnection(stateDir: string): ConnectionRecord | undefined {
  try {
    return JSON.parse(readFileSync(join(stateDir, CONNECTION), 'utf8')) as ConnectionRecord;
  } catch (error) {
    if (codeOf(error) === 'EACCES') throw new WrongUser(stateDir, ownerOf(stateDir));
    // A damaged file is ignored; the next daemon replaces it.
    return undefined;
  }
}

/**
 * Records the configuration and Redis of this daemon for commands. Readable only by its own user, because a
 * URL may contain a password.
 */
export function writeConnection(
  stateDir: string,
  { file, redis }: { readonly file: string | undefined; readonly redis: string | undefined },
): void {
  const connection: ConnectionRecord = { config: realName(file), redis: redis ?? null };
  const next = join(stateDir, `${CONNECTION}.${process.pid}`);
  writeFileSync(next, `${JSON.stringify(connection)}\n`, { mode: 0o600 });
  renameSync(next, join(stateDir, CONNECTION));
}

/**
 * The environment with the variable that `redis.url` (as written) depends on set as for the daemon. With
 * another Redis, commands would show other runs, and a freeze would have no effect.
 */
export function withDaemonRedis(
  env: ResolveContext['env'],
  url: unknown,
  connection: ConnectionRecord | undefined,
): ResolveContext['env'] {
  const name =
    url === undefined ? 'REDIS_URL' : /^env:\s*(.+)$/.exec(typeof url === 'string' ? url : '')?.[1]?.trim();
  if (connection === undefined || name === undefined) return env;
  if (connection.redis !== null) return { ...env, [name]: connection.redis };
  return url === undefined ? { ...env, [name]: undefined } : env;
}

/** Notes for the operator about variables of this shell that name another Redis and were ignored. */
export function formatIgnoredVariables(
  env: ResolveContext['env'],
  asDaemon: ResolveContext['env'],
  { path }: Pick<StateDirectory, 'path'>,
): string[] {
  return Object.keys(asDaemon)
    .filter((name) => env[name] !== undefined && env[name] !== asDaemon[name])
    .map(
      (name) =>
        `${name} in this shell points to a different Redis than the daemon uses. Using the daemon's Redis, which is recorded in ${join(path, CONNECTION)}.`,
    );
}

/**
 * The owner of the files, which is the user of the daemon if one has run here. Undefined if there are no
 * files.
 */
export function ownerOf(stateDir: string): { readonly uid: number; readonly gid: number } | undefined {
  for (const path of [join(stateDir, CONNECTION), join(stateDir, 'redis'), stateDir]) {
    try {
      return statSync(path);
    } catch {
      // Try the next path.
    }
  }
  return undefined;
}

/** The name of a user, or `#UID` for one without a name, as in many containers. */
export function userName(uid: number): string {
  try {
    return uid === process.getuid?.()
      ? userInfo().username
      : execFileSync('id', ['-un', String(uid)], {
          encoding: 'utf8',
          stdio: ['ignore', 'pipe', 'ignore'],
        }).trim();
  } catch {
    return `#${uid}`;
  }
}

function isThere(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    if (codeOf(error) === 'EACCES') throw new WrongUser(dirname(path), ownerOf(dirname(path)));
    return false;
  }
}

function realName(file: string | undefined): string | null {
  return file === undefined ? null : realpathSync(file);
}
