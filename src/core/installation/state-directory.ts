/** Checks that the state directory is writable before any work begins, and makes it inaccessible to other users. */
import { accessSync, chmodSync, constants, existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { messageOf } from '../../common/errors.ts';
import { type Config, ConfigError } from '../config/read-config.ts';

/** The folders that hold runs, logs and mails. */
const FOLDERS = ['redis', 'logs', 'handback', 'mail', 'announcements'];
const OWNER_ONLY = 0o700;
const STICKY = 0o1000;

const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EROFS: 'read-only file system',
};

/** Why this user cannot keep state in the directory, and what to do. Creates nothing. */
export function stateDirectoryFault(stateDir: string): string | undefined {
  for (const folder of new Set(FOLDERS.map((name) => nearestExisting(join(stateDir, name))))) {
    const why = whyUnwritable(folder);
    if (why !== undefined)
      return `user ${process.getuid?.()} cannot write to ${folder} (${why}). Make it writable, or set another stateDir`;
  }
  return undefined;
}

/** Creates the directory and removes the access of other users. Throws `ConfigError` if it cannot be written. */
export function prepareStateDirectory({
  stateDir,
  file,
  heartbeat,
}: Pick<Config, 'stateDir' | 'file' | 'heartbeat'>): void {
  const message = stateDirectoryFault(stateDir) ?? create(stateDir);
  if (message !== undefined)
    throw new ConfigError(file ?? 'configuration', [{ path: ['stateDir'], message }]);

  for (const name of FOLDERS) restrict(join(stateDir, name));
  const isReadByOthers = [file, heartbeat?.file].some((path) => path?.startsWith(stateDir + sep));
  if (!isReadByOthers) restrict(stateDir);
}

/** Returns why it failed, if it did. */
function create(stateDir: string): string | undefined {
  try {
    mkdirSync(stateDir, { recursive: true, mode: OWNER_ONLY });
    return undefined;
  } catch (error) {
    return `${stateDir} cannot be created (${messageOf(error)})`;
  }
}

/** Leaves a folder alone that belongs to somebody else, such as a mounted volume, or to everybody, such as /tmp. */
function restrict(folder: string): void {
  const found = statSync(folder, { throwIfNoEntry: false });
  if (found && found.uid === process.getuid?.() && !(found.mode & STICKY)) chmodSync(folder, OWNER_ONLY);
}

function nearestExisting(path: string): string {
  return existsSync(path) ? path : nearestExisting(dirname(path));
}

function whyUnwritable(folder: string): string | undefined {
  if (!statSync(folder).isDirectory()) return 'not a directory';
  try {
    accessSync(folder, constants.W_OK | constants.X_OK);
    return undefined;
  } catch (error) {
    return REASONS[(error as NodeJS.ErrnoException).code ?? ''] ?? messageOf(error);
  }
}
