/** How long the result of a mutant lasts. */
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { openCaughtMutants } from './caught-mutants.ts';

const MUTANT = { allows: 'harm', file: 'guard.ts', from: 'a', to: 'b', tests: ['guard.test.ts', 'folder'] };

it.each([
  { change: 'another file', edited: 'other.ts', lasts: true },
  { change: 'its description', mutant: { allows: 'damage' }, lasts: true },
  { change: 'its replacement', mutant: { to: 'c' }, lasts: false },
  { change: 'its file', edited: 'guard.ts', lasts: false },
  { change: 'its test', edited: 'guard.test.ts', lasts: false },
  { change: 'a test in its folder', edited: 'folder/more.test.ts', lasts: false },
])('a result outlasts a change to $change: $lasts', ({ edited, mutant, lasts }) => {
  using project = mkdtempDisposableSync(join(tmpdir(), 'ns-caught-'));
  const at = (path: string) => join(project.path, path);
  mkdirSync(at('folder'));
  for (const path of ['guard.ts', 'guard.test.ts', 'folder/more.test.ts']) writeFileSync(at(path), 'a');
  const open = () => openCaughtMutants(project.path, at('var/caught'));
  expect(open().has(MUTANT)).toBe(false);
  open().add(MUTANT);

  if (edited !== undefined) writeFileSync(at(edited), 'changed');

  expect(open().has({ ...MUTANT, ...mutant })).toBe(lasts);
});
