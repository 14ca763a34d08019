/** Quoted words survive a real shell unchanged, and are quoted for display only where necessary. */
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PermanentError } from '../../../src/common/errors.ts';
import { asTyped, quoteArguments, shellQuote } from '../../../src/common/text/shell-quote.ts';

it('quotes any arguments so that a shell reads them back unchanged', async () => {
  const word = fc.string({
    unit: fc.oneof(
      fc.constantFrom("'", '"', '\\', '$', '`', '\n', ' ', '!', '~', '*'),
      fc.string({ unit: 'grapheme', minLength: 1, maxLength: 1 }),
    ),
  });

  await fc.assert(
    fc.property(
      fc.array(
        word.filter((text) => !text.includes('\0')),
        { minLength: 1, maxLength: 5 },
      ),
      (words) => {
        const read = execFileSync('sh', ['-c', `printf '%s\\0' ${words.map(shellQuote).join(' ')}`], {
          encoding: 'utf8',
        });

        expect(read).toBe(words.map((text) => `${text}\0`).join(''));
      },
    ),
  );
});

it('shows a command as people type it, with quotes only where a shell needs them', () => {
  expect(asTyped(['sh', '-c', 'cd /opt && ./run.sh', '--on=a,b'])).toBe(
    "sh -c 'cd /opt && ./run.sh' --on=a,b",
  );
});

it('fails a step for good if an argument has a NUL character, which a shell would drop', () => {
  expect(() => quoteArguments(['rm', 'a\0b'])).toThrow(PermanentError);
});
