/** The locations of the configuration file, in the order in which they are searched. */
import { channel } from 'node:diagnostics_channel';
import { accessSync, existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { formatList } from '../../common/format.ts';
import type { ResolveContext } from './secret.ts';

type SearchContext = Pick<ResolveContext, 'env' | 'cwd'>;

export const SYSTEM_CONFIG = '/etc/nightshift/nightshift.yaml';
const LOCAL_CONFIG = 'config/nightshift.yaml';

/** Gets a message whenever the defaults are used because no file was found. */
export const missingConfig = channel('nightshift:missing-config');

/** The location for one user's own installation; undefined without a home directory. */
export function userConfig({ XDG_CONFIG_HOME, HOME }: SearchContext['env']): string | undefined {
  const folder = XDG_CONFIG_HOME || (HOME && join(HOME, '.config'));
  return folder ? join(folder, 'nightshift/nightshift.yaml') : undefined;
}

/** The absolute path of the file that is named, or else of the first one that exists. */
export function findConfigFile(path: string | undefined, { env, cwd }: SearchContext): string | undefined {
  const named = path ?? env.NIGHTSHIFT_CONFIG;
  if (named) return resolve(cwd, named);
  const [local, personal] = [resolve(cwd, LOCAL_CONFIG), userConfig(env)];
  // After `sudo -u`, the working directory and HOME may be closed to this user; nothing is expected there.
  if (existsSync(`${cwd}/.`) && mayExist(local)) return local;
  if (mayExist(SYSTEM_CONFIG)) return SYSTEM_CONFIG;
  return personal !== undefined && existsSync(personal) ? personal : undefined;
}

/** Says where a search without a result has looked, and what to do. */
export function explainMissingConfig({ env, cwd }: SearchContext): string[] {
  const places = [`./${LOCAL_CONFIG}`, SYSTEM_CONFIG, userConfig(env)].filter((path) => path !== undefined);
  const unread = ['nightshift.yaml', 'nightshift.yml'].find((name) => existsSync(join(cwd, name)));
  return [
    `No configuration file was found, so the defaults apply. Nightshift has looked for ${formatList(places)}.`,
    unread === undefined
      ? 'Name your file with -c FILE, or create one with: nightshift init'
      : `./${unread} was not read. To use it, add: -c ${unread}`,
  ];
}

/** Also true if its folder is closed to this user: skipping the file would silently select another installation. */
function mayExist(path: string): boolean {
  try {
    accessSync(path);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code !== 'ENOENT' && code !== 'ENOTDIR';
  }
}
