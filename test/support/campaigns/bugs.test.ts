/** CI does not play the scheduler's deliberate bugs, so this notices when a change of the source leaves one behind. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { BUGS } from './bugs.ts';

it.each(BUGS)('the deliberate bug "%s" fits exactly one place in the source', (_, __, [file, correct]) => {
  const source = readFileSync(new URL(`../../../src/modules/${file}`, import.meta.url), 'utf8');

  expect(source.split(correct)).toHaveLength(2);
});
