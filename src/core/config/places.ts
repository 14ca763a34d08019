/**
 * Relative paths of the configuration start at the folder of its file. This also finds data that a relative `stateDir`
 * would leave behind, so that a site never starts with an empty history by mistake.
 */
import { basename, dirname, resolve } from 'node:path';

/** Directories of the systemd unit in config/deploy. */
const SERVICE = { config: '/etc/nightshift', works: '/var/lib/nightshift' };

/** The folder at which relative paths start: that of the configuration file, or the working directory without a file. */
export function baseFolderOf(file: string | undefined, cwd: string): string {
  return file === undefined ? cwd : dirname(file);
}

/**
 * What a folder contains: nothing from Nightshift, the state of an unknown installation, or the state of a
 * daemon that was started with this configuration (`ours`) or another one (`foreign`).
 */
export type StateFound = 'nothing' | 'state' | 'ours' | 'foreign';

/**
 * The folder with the site's data, if that lies under a likely working directory of its daemon instead of where
 * `stateDir` points. `look` receives absolute paths.
 */
export function findStrandedState(
  stateDir: string,
  { base, cwd }: { readonly base: string; readonly cwd: string },
  look: (path: string) => StateFound,
): string | undefined {
  const configured = resolve(base, stateDir);
  if (look(configured) === 'ours') return undefined;
  const others = [
    ...(basename(base) === 'config' ? [dirname(base)] : []),
    ...(base === SERVICE.config ? [SERVICE.works] : []),
    cwd,
  ]
    .map((folder) => resolve(folder, stateDir))
    .filter((path) => path !== configured);
  return others.find((path) => look(path) === 'ours') ?? others.find((path) => look(path) === 'state');
}
