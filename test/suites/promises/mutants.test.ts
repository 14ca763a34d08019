/** The mutants of the promises are played rarely, so this test notices when the code has moved away from one. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../support/source-fingerprint.js';
import { applyMutant } from '../mutations/mutant.ts';
import { readReplay } from './kept-replays.ts';
import { MUTANTS } from './mutants.ts';

it.each(MUTANTS)('the mutant still fits by which $allows', (mutant) => {
  expect(applyMutant(readFileSync(join(ROOT, mutant.file), 'utf8'), mutant)).toMatchObject({
    kind: 'applied',
  });
  expect(readReplay(mutant.story).events).not.toEqual([]);
});
