/** Wrapped text keeps together what is read as one, and wrapped commands can still be pasted. */
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { asTyped } from '../../../src/common/text/shell-quote.ts';
import { fitCommand, fitLine } from '../../../src/core/reports/fit-text.ts';

it.each(['Thu 31 Dec 2026', '22:54 GMT+3', '23 min', '`nightshift job retry`', '{ name: kim, may: read }'])(
  'never breaks %s, at any width',
  (whole) => {
    for (let width = 30; width < 60; width += 1)
      expect(fitLine(`The first words of this sentence lead to ${whole} and on.`, width)).toContainEqual(
        expect.stringContaining(whole),
      );
  },
);

it('continues an indented line at its indentation', () => {
  expect(fitLine('    It came back with kernel 6.1.0-18.', 30)).toEqual([
    '    It came back with kernel',
    '    6.1.0-18.',
  ]);
});

it.each(['nightshift', 'sudo -u ns nightshift', 'npx nightshift -c a.yaml'])(
  'puts a command that starts with "%s" on a line of its own',
  (program) => {
    expect(fitLine(`After you have fixed it, run: ${program} resume hv07`, 44)).toEqual([
      'After you have fixed it, run:',
      `  ${program} resume hv07`,
    ]);
  },
);

it('a shell reads the same arguments from a wrapped command', async () => {
  const word = fc.oneof(fc.stringMatching(/^--[a-z]{1,9}$/), fc.stringMatching(/^[a-z '"\\$~-]{1,16}$/));
  const commands = await fc.sample(fc.array(word, { minLength: 1, maxLength: 12 }), {
    numRuns: 200,
    seed: 1,
  });
  const script = commands.flatMap((words) => fitCommand('  ', `printf '%s\\n' ${asTyped(words)}`, 40));

  const printed = execFileSync('sh', { input: script.join('\n'), encoding: 'utf8' });

  expect(script.length).toBeGreaterThan(commands.length);
  expect(printed).toBe(`${commands.flat().join('\n')}\n`);
});
