/** Reads what has changed in the checkout, and what `chooseTests` must know of the project. */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LISTS } from '../../suites/mutations/all-lists.ts';
import { ROOT } from '../source-fingerprint.js';
import { listTestKinds } from '../test-kinds.ts';
import type { Project } from './choose-tests.ts';

/** `since` is a commit, or a range such as `main..topic`. New files count too. */
export function listChangedFiles(since: string): string[] {
  const git = (...args: string[]): string => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' });
  const changed = git('diff', '--name-only', '--no-renames', '-z', '--end-of-options', since, '--');
  return (changed + git('ls-files', '--others', '--exclude-standard', '-z')).split('\0').filter(Boolean);
}

export function readProject(): Project {
  const paths = globSync('{src,jobs,test}/**/*.{ts,js}', { cwd: ROOT });
  return {
    texts: new Map(paths.map((path) => [path, readFileSync(join(ROOT, path), 'utf8')])),
    kinds: listTestKinds(),
    mutants: Object.values(LISTS).flat(),
  };
}
