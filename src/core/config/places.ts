/**
 * Resolves relative paths of the configuration, starting from the folder of the configuration file.
 *
 * Earlier versions started from the working directory. Files that exist only there are still used, so an
 * installation has a single state directory, regardless of where a command is run.
 */
import { basename, dirname, isAbsolute, resolve } from 'node:path';

/** Base directories of relative paths. */
export interface Bases {
  /** The folder of the configuration file, or the working directory if there is none. */
  readonly own: string;
  /** Working directories in which earlier versions may have been started with this file, the likeliest first. */
  readonly earlier: readonly string[];
}

/** Directories of the systemd unit in config/deploy. */
const SERVICE = { config: '/etc/nightshift', works: '/var/lib/nightshift' };

export function basesOf(file: string | undefined, cwd: string): Bases {
  if (file === undefined) return { own: cwd, earlier: [] };
  const own = dirname(file);
  const usual = [
    ...(basename(own) === 'config' ? [dirname(own)] : []),
    ...(own === SERVICE.config ? [SERVICE.works] : []),
  ];
  return { own, earlier: [...new Set([...usual, cwd])].filter((base) => base !== own) };
}

export interface ChosenPath {
  readonly path: string;
  /** Whether the path was found where an earlier version looked, instead of its regular location. */
  readonly isEarlier: boolean;
}

/** Resolves any path except the state directory. If nothing exists, returns the regular location. */
export function choosePath(given: string, bases: Bases, exists: (path: string) => boolean): ChosenPath {
  const path = resolve(bases.own, given);
  if (isAbsolute(given) || exists(path)) return { path, isEarlier: false };
  const earlier = bases.earlier.map((base) => resolve(base, given)).find(exists);
  return earlier === undefined ? { path, isEarlier: false } : { path: earlier, isEarlier: true };
}

/**
 * What a folder contains: nothing from Nightshift, the state of an unknown installation, or the state of a
 * daemon that was started with this configuration (`ours`) or another one (`foreign`).
 */
export type StateFound = 'nothing' | 'state' | 'ours' | 'foreign';

export interface ChosenState extends ChosenPath {
  /**
   * Another folder that also contains a state, if it is not clear which of the two belongs to this
   * installation.
   */
  readonly conflicting?: string;
}

/** Resolves the state directory. `look` receives absolute paths. */
export function chooseState(given: string, bases: Bases, look: (path: string) => StateFound): ChosenState {
  const path = resolve(bases.own, given);
  if (isAbsolute(given)) return { path, isEarlier: false };
  const own = look(path);
  if (own === 'ours') return { path, isEarlier: false };
  const earlier = bases.earlier.map((base) => resolve(base, given));
  const ours = earlier.find((place) => look(place) === 'ours');
  if (ours !== undefined) return { path: ours, isEarlier: true };
  const other = earlier.find((place) => look(place) === 'state');
  if (other === undefined) return { path, isEarlier: false };
  return own === 'nothing'
    ? { path: other, isEarlier: true }
    : { path, isEarlier: false, conflicting: other };
}
