/** A simulated host reads the same words from a request as a real shell. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { formatRequest, RUN_REQUEST } from '../../../src/core/steps/detached-script.ts';
import { inputProgram, withLoader } from '../../../src/core/yaml-jobs/command-input.ts';
import { readRequest, withoutLoader } from '../../../src/simulation/job-testing/read-request.ts';

const TEXT = fc.string({ unit: fc.constantFrom("'", '\\', ' ', '\n', 'a', 'input=', 'set -- ') });

it('reads back any words and any input', async () => {
  await fc.assert(
    fc.property(fc.array(TEXT), TEXT, (words, input) => {
      expect(readRequest(RUN_REQUEST, formatRequest(words, input))).toEqual({ words, input });
      expect(
        withoutLoader(withLoader([]), inputProgram({ words, stdin: input, secrets: [] }), 'step'),
      ).toEqual(words);
    }),
  );
});
