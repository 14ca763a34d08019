/** Remembers which mutants the tests have caught. A result lasts until the replacement, its file or its tests change. */
import { createHash } from 'node:crypto';
import { appendFileSync, globSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Mutant } from './mutant.ts';

/** `project` is the folder whose files are tested, and `record` the file with one fingerprint on each line. */
export function openCaughtMutants(project: string, record: string) {
  mkdirSync(dirname(record), { recursive: true });
  const caught = new Set(readFileSync(record, { encoding: 'utf8', flag: 'a+' }).split('\n'));
  return {
    has: (mutant: Mutant): boolean => caught.has(fingerprintOf(project, mutant)),
    add: (mutant: Mutant): void => appendFileSync(record, `${fingerprintOf(project, mutant)}\n`),
  };
}

function fingerprintOf(project: string, { file, from, to, tests }: Mutant): string {
  const testFiles = tests.flatMap((path) =>
    statSync(join(project, path)).isDirectory() ? globSync(join(path, '**/*.ts'), { cwd: project }) : path,
  );
  const hash = createHash('sha256').update(JSON.stringify([from, to]));
  for (const path of [file, ...testFiles.toSorted()])
    hash.update(`\0${path}\0`).update(readFileSync(join(project, path)));
  return hash.digest('hex');
}
