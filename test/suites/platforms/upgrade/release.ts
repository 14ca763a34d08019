/** An earlier release, installed from this repository's history with the packages of its own lock file. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Product } from '../../../support/campaigns/daemon-site.ts';
import { COMPILE_CACHE } from '../../../support/compile-cache.ts';

export const REPOSITORY = join(import.meta.dirname, '../../../..');

/** The releases with which this version is compared, each with its last commit. */
const RELEASES: [release: string, commit: string][] = [
  ['0.4.0', '861ad782'],
  ['0.5.0', '67f26ea4'],
  ['0.6.0', 'dac84036'],
  ['0.7.0', '2035d17e9'],
  ['0.8.0', 'd286de29c'],
  ['0.9.0', '26d08d5bb'],
  ['0.10.0', 'd44e16793'],
  ['0.11.0', 'e2779087e'],
  ['0.12.0', '72a108a25'],
];

/** By their numbers, so that 0.10.0 follows 0.9.0. */
export function isLater(release: string, than: string): boolean {
  return release.localeCompare(than, 'en', { numeric: true }) > 0;
}

export function releasesFrom(first: string): typeof RELEASES {
  return RELEASES.filter(([release]) => !isLater(first, release));
}

/** False in a shallow clone or a source archive. */
export function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', commit], { cwd: REPOSITORY }).status === 0;
}

/** Returns its folder, which is kept in the cache for the next time. */
export function installRelease(commit: string): string {
  const folder = join(COMPILE_CACHE.NODE_COMPILE_CACHE, `release-${commit}`);
  if (existsSync(folder)) return folder;
  mkdirSync(dirname(folder), { recursive: true });
  const cwd = mkdtempSync(`${folder}.`);
  const input = execFileSync('git', ['archive', commit], { cwd: REPOSITORY, maxBuffer: 2 ** 28 });
  execFileSync('tar', ['-x'], { cwd, input });
  execFileSync('npm', ['ci', '--omit=dev', '--omit=optional', '--ignore-scripts', '--no-audit'], {
    cwd,
    stdio: 'pipe',
  });
  renameSync(cwd, folder);
  return folder;
}

/** Loads its daemon into this process. */
export async function loadRelease(commit: string): Promise<Product> {
  const load = (path: string) => import(join(installRelease(commit), 'src', path));
  await load('use-modules.ts');
  const { openInstallation }: Product = await load('core/installation/installation.ts');
  const { openSimulatedDaemon }: Product = await load('simulation/demo/simulated-daemon.ts');
  const lacksDefaultNotices = !releasesFrom('0.11.0').some(([, last]) => last === commit);
  return { openInstallation, openSimulatedDaemon, lacksDefaultNotices };
}
