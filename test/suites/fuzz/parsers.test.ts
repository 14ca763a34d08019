/** A short seeded round of `npm run test:fuzz`. It measures no time. */
import * as fc from 'fast-check';
import { it } from 'vitest';
import { upTo } from '../../support/property-runs.ts';
import { PARSERS } from './parsers.ts';
import { neverCrashes } from './random-inputs.ts';

it.each(PARSERS)(
  'the parser for $name accepts or refuses random input, and never crashes',
  async (parser) => {
    await fc.assert(neverCrashes(parser), { numRuns: upTo(100) });
  },
);
