/** Templates insert any text unchanged, even text that looks like a template. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { fill, fillString } from '../../../src/core/yaml-jobs/template.ts';

const texts = fc.oneof(
  fc.string({ unit: 'grapheme' }),
  fc
    .array(fc.constantFrom('{{ ', ' }}', 'options.reason', '$&', "$'", '#', ': ', '"', '\\', '\n', ' '))
    .map((parts) => parts.join('')),
);

it('inserts any text into a template unchanged', async () => {
  await fc.assert(
    fc.property(texts, (reason) => {
      const values = new Map([['options.reason', reason]]);

      expect(fill({ reason: '{{ options.reason }}' }, values)).toEqual({ reason });
      expect(fillString('because of {{ options.reason }}.', values)).toBe(`because of ${reason}.`);
    }),
  );
});
