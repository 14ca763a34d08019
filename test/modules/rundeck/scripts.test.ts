/** An imported script makes the same calls as in Rundeck, or its job is a draft, or the value is refused at the start. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { convertJobs } from '../../../src/modules/rundeck/convert-jobs.ts';
import { isDraft } from '../../../src/modules/rundeck/import-files.ts';
import { readExport } from '../../../src/modules/rundeck/read-export.ts';
import { upTo } from '../../support/property-runs.ts';
import { runAsImported, runAsRundeck } from './support/run-both-ways.ts';

/** `X` in a script stands for the placeholder. */
function compare(code: string, value: string, option: object = {}): 'same' | 'differs' | 'draft' | 'refused' {
  const script = code.replaceAll('X', '@option.x@');
  const exported = { name: 'a', options: [{ name: 'x', ...option }], sequence: { commands: [{ script }] } };
  const [job] = convertJobs(readExport('export', JSON.stringify(exported)), []);
  if (isDraft(job!)) return 'draft';
  const imported = runAsImported(job!, { options: 'value' in option ? {} : { x: value } });
  if (imported === undefined) return 'refused';
  return JSON.stringify(imported) === JSON.stringify(runAsRundeck(script, { x: value })) ? 'same' : 'differs';
}

it.each([
  `call Xs "X" '<X>' ~/X $HOME/X \${HOME}X --name=X`,
  `# don't X\ncall "it's X" \\' X`,
  `call "$(echo 'X') \`echo 'X'\`" $# 'X'`,
  `read -r a <<-END; call "$a" 'X'\nit's "X" $(echo 'X')\n\tEND\ncall 'X'`,
  'for each in X; do call "$each"; done',
  'while IFS= read -r a; do call "$a" X; done <<<"X"',
  '{ call X; } >"X.txt"; list=(X); call "${list[@]}"',
])('converts %j to a script that makes the same calls', (code) => {
  expect(compare(code, 'a  b')).toBe('same');
});

it.each([
  'for n in {1..X}; do call $n; done',
  'call X{1,2}',
  'call {a,$(echo b c)X}',
  'call ~X',
  'call X~/',
  'call X#a',
  'call $X',
  'call "$HOMEX"',
  'call "${HOME:-${PWD}X}"',
  'call \\X',
  "call $'X'",
  'call X>out',
  'IFS=,; call X',
  "call <<'END'\nX\nEND",
  'call <<END\n$X\nEND',
  `call "$(case a in a) echo 'X';; esac)"`,
])('writes a draft for %j, where a variable could mean something else', (code) => {
  expect(compare(code, '2')).toBe('draft');
});

it.each([
  ['call X', '/srv/{mail,home}', 'draft'],
  ['call X', 'My\\ Documents', 'draft'],
  ['call X', '~/dumps', 'draft'],
  ['call "X"', '/srv/{mail,home}', 'same'],
  ['call X', '"Dark Matter"', 'same'],
  [`call '{"name": X}'`, '"Dark Matter"', 'draft'],
])('for %j with the default %s, the result is: %s', (code, value, result) => {
  expect(compare(code, value, { value })).toBe(result);
});

it.each([
  ['call X', '"Dark Matter"', {}, 'refused'],
  ['call X', 'a | b', { regex: '.+' }, 'refused'],
  ['call X', 'b', { regex: 'a' }, 'refused'],
  ['call X', 'a', { regex: 'a' }, 'same'],
  ['call X', '-rf', {}, 'refused'],
  ['call "X"', "O'Brien & Sons", {}, 'same'],
])('for %j with the value %s and the option %j, the result is: %s', (code, value, option, result) => {
  expect(compare(code, value, option)).toBe(result);
});

it('never changes the calls of a script without saying so, whatever its arguments and values', async () => {
  const quoted = ['"X"', "'X'", '"$A X"', '"$(echo X)"', "$(echo 'X')", '`echo "X"`', '${A:-X}', '"${A}X"'];
  const pieces = [
    'X',
    'X',
    'X',
    ' ',
    ' ',
    'a',
    '1',
    '..',
    ',',
    '{',
    '}',
    '~',
    '$A',
    '\\\\',
    '*',
    '=',
    '#',
    ...quoted,
  ];
  const signs = [
    'a',
    'a',
    '2',
    '2',
    ' ',
    ' ',
    ',',
    '..',
    '*',
    '=',
    '[',
    ']',
    '!',
    '"',
    "'",
    '\\',
    '$A',
    '{',
    '~',
    '#',
  ];
  const textOf = (parts: string[], maxLength: number) =>
    fc.string({ unit: fc.constantFrom(...parts), maxLength, minLength: 1 });

  await fc.assert(
    fc.property(textOf(pieces, 6), textOf(signs, 3), (words, value) => {
      expect(compare(`A=b; call ${words}`, value)).not.toBe('differs');
    }),
    { numRuns: upTo(100) },
  );
});
