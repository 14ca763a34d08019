/** Reading the revisions of a Backend.AI package and of a database. */
import { expect, it } from 'vitest';
import {
  historyAt,
  parseCurrentRevision,
  parseShippedPackage,
} from '../../../src/modules/backend-ai/revisions.ts';

it('reads merges, dependencies, titles, stored histories and the Python version of a package', () => {
  const text = `<base> -> r1
r1 -> r2, turn a -> b round
r2 (r1) -> r3, copy data that needs r1
r2, r3 -> r4
dump 24.03.11 r1 r2
Requires-Python: >=3.12, <3.13
`;

  expect(parseShippedPackage(text)).toEqual({
    revisions: [
      { id: 'r1', follows: [] },
      { id: 'r2', follows: ['r1'], title: 'turn a -> b round' },
      { id: 'r3', follows: ['r2'], dependsOn: ['r1'], title: 'copy data that needs r1' },
      { id: 'r4', follows: ['r2', 'r3'] },
    ],
    dumps: { '24.03.11': ['r1', 'r2'] },
    python: '>=3.12, <3.13',
  });
});

it.each([
  ['<base> -> r1\nr1 [r0] -> r2', 'does not understand the line "r1 [r0] -> r2"'],
  ['<base> -> r1\nr1 -> fix-2', 'does not understand the line "r1 -> fix-2"'],
  ['<base> -> r1\nr2 -> r3', 'refer to the revision r2'],
  ['<base> -> r1\nr1 (r0) -> r2', 'refer to the revision r0'],
])('refuses the package %j instead of leaving out a revision', (text, why) => {
  expect(() => parseShippedPackage(text)).toThrow(why);
});

it.each([
  'c7e1a9d4f6b2\n',
  'c7e1a9d4f6b2 (head) (mergepoint)\n',
  'INFO  [alembic.runtime.migration] Context impl PostgresqlImpl.\nc7e1a9d4f6b2 (effective head)\n',
])('reads the current revision from %j', (text) => {
  expect(parseCurrentRevision(text)).toBe('c7e1a9d4f6b2');
});

it.each([
  ['', 'has no Alembic revision'],
  ['r4\nr5 (head)\n', 'several Alembic revisions at once (r4 and r5)'],
  ['r4\nRev: r5\n', 'does not understand the line "Rev: r5"'],
])('does not guess the current revision from %j', (text, why) => {
  expect(() => parseCurrentRevision(text)).toThrow(why);
});

it('lists each applied revision before its parents and dependencies', () => {
  const { revisions } = parseShippedPackage('<base> -> a\na -> b\nb -> c\na -> x\nc (x, a) -> d\nd -> e');

  expect(historyAt('d', revisions)).toEqual(['d', 'x', 'c', 'b', 'a']);
});
