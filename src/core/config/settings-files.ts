/** Snapshots of the files that settings are read from, to tell which have changed since. */
import { createHash } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { contributions } from '../module-api/contributions.ts';
import { environmentFileOf } from './environment-file.ts';
import type { Config } from './read-config.ts';

export interface SettingsSnapshot {
  /** Files and folders. */
  readonly roots: readonly string[];
  /** The version of each file in them, by path. */
  readonly versions: Readonly<Record<string, string>>;
}

/** Jobs, their helpers and mail templates; not the backup files of editors. */
const SOURCE = /\.(ya?ml|[cm]?[jt]s|liquid)$/;
const MAX_DEPTH = 4;

/** `readAt`: when reading of the settings began. A file written since then counts as changed. */
export async function takeSettingsSnapshot(config: Config, readAt: number): Promise<SettingsSnapshot> {
  const ofModules = (await contributions('settingsFiles')).flatMap((list) => list(config));
  const roots = [config.file, config.jobsDir, config.mailTemplates, ...ofModules].filter(
    (path) => path !== undefined,
  );
  return { roots, versions: await versionsIn(roots, readAt) };
}

/** The files that were changed, added or removed. */
export async function findChangedSettingsFiles({ roots, versions }: SettingsSnapshot): Promise<string[]> {
  const now = await versionsIn(roots, Infinity);
  return Object.keys({ ...versions, ...now }).filter((path) => versions[path] !== now[path]);
}

/** The version of the service's environment file. The service itself often may not read it: then its date counts. */
export async function environmentVersionOf(configFile: string | undefined): Promise<string | undefined> {
  if (configFile === undefined) return undefined;
  const path = environmentFileOf(configFile);
  return (await digestOf(path)) ?? (await stat(path).catch(() => undefined))?.mtime.toISOString();
}

async function versionsIn(roots: readonly string[], readAt: number): Promise<Record<string, string>> {
  const versions: Record<string, string> = {};
  async function visit(path: string, depth: number): Promise<void> {
    const found = await stat(path).catch(() => undefined);
    if (found?.isDirectory() && depth < MAX_DEPTH) {
      for (const name of await readdir(path).catch(() => []))
        if (!name.startsWith('.') && name !== 'node_modules') await visit(join(path, name), depth + 1);
    } else if (found?.isFile() && (depth === 0 || SOURCE.test(path))) {
      const isNewer = Math.floor(found.ctimeMs) > readAt && found.ctimeMs <= Date.now();
      versions[path] = isNewer ? 'unknown' : ((await digestOf(path)) ?? 'unreadable');
    }
  }
  for (const root of roots) await visit(root, 0);
  return versions;
}

async function digestOf(path: string): Promise<string | undefined> {
  const bytes = await readFile(path).catch(() => undefined);
  return bytes && createHash('sha256').update(bytes).digest('hex');
}
