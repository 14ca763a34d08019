/** Parsing of systemd environment files: comments, quotes, escapes and continuation lines. */
import { expect, it } from 'vitest';
import { parseEnvironment } from '../../../src/core/config/environment-file.ts';

it.each([
  ['A=1\n\n B = two words \r\nC=', { A: '1', B: 'two words', C: '' }],
  ['#A=1\n;B=2\nexport C=3', {}],
  ["A=it's#no=comment", { A: "it's#no=comment" }],
  ["A='a\\b\nB=c'", { A: 'a\\b\nB=c' }],
  ['A="\\"\\$x\\n"', { A: '"$x\\n' }],
  ['A=one\\\ntwo\\\\', { A: 'onetwo\\' }],
])('parses the environment file %j', (text, variables) => {
  expect(parseEnvironment(text)).toEqual(variables);
});
