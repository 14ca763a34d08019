/** Backend.AI's database history compared with a release's revisions, to find a safe migration. */
import { expect, it } from 'vitest';
import {
  forkOf,
  gapOf,
  isRightDump,
  likelyDumps,
  type MigrationMethod,
  migrationMethodFor,
} from '../../../src/modules/backend-ai/database.ts';
import { parseShippedPackage } from '../../../src/modules/backend-ai/revisions.ts';

/** A history written with the oldest revision first. */
const history = (text: string): readonly string[] => text.split(' ').toReversed();

/** A package whose revisions follow each other, with any further lines. */
function packageOf(text: string) {
  const [chain = '', ...more] = text.split('; ');
  const lines = chain.split(' ').map((id, i, ids) => `${ids[i - 1] ?? '<base>'} -> ${id}`);
  return parseShippedPackage([...lines, ...more].join('\n'));
}

const GAP: MigrationMethod = { kind: 'gap', gap: { after: 'b', last: 'c' } };

it.each<[string, string, string, MigrationMethod]>([
  ['only adds revisions at the end', 'd', 'a b d e', { kind: 'upgrade' }],
  ['inserts a revision before the current one', 'd', 'a b c d e', GAP],
  ['inserts a revision after the one that it was downgraded to', 'b', 'a b c d e', { kind: 'upgrade' }],
  ['has the history of the old one', 'd', 'a b c d; dump 24.03.11 a b d', { kind: 'dump', dump: '24.03.11' }],
  ['has a history that would repeat a revision', 'd', 'a b c d; dump 24.03.11 a b', GAP],
  ['has a history with a revision that it lacks', 'd', 'a b c d; dump 24.03.11 a b d x', GAP],
  [
    'inserts revisions in two places',
    'd',
    'a x b c d',
    { kind: 'none', cause: 'missing', revisions: ['c', 'x'] },
  ],
  ['lacks the current revision', 'd', 'a b e', { kind: 'none', cause: 'unknown', revisions: ['d'] }],
  ['has two heads', 'd', 'a b d e; d -> f', { kind: 'none', cause: 'branched', revisions: ['e', 'f'] }],
  ['has already migrated it', 'e', 'a b c d e', { kind: 'none', cause: 'foreign', revisions: ['e'] }],
])('chooses how to migrate a database if the new release %s', async (_, current, next, method) => {
  const shippedBy = async (release: string) => packageOf(release === '24.03.11' ? 'a b d' : next);

  expect(
    await migrationMethodFor({ from: '24.03.11', to: '24.09.0' }, current, {
      published: ['24.03.11'],
      shippedBy,
    }),
  ).toEqual(method);
});

it('finds the last revision that two database migration histories have in common', () => {
  expect(forkOf(history('a b x y'), history('a b c d'))).toBe('b');
  expect(forkOf(history('a b d'), history('a b c d e'))).toBe('b');
  expect(forkOf(history('x y'), history('a b'))).toBeUndefined();
});

it('looks for a stored migration history in the installed release first, then in older releases of the same series', () => {
  const published = ['24.03.9', '24.03.10', '24.03.11', '24.09.0', '23.09.10', '24.03.2'];
  expect(likelyDumps('24.03.10', published)).toEqual(['24.03.10', '24.03.9', '24.03.2']);
});

it.each([
  [['c', 'e'], true],
  [['e'], false],
  [['b', 'c', 'e'], false],
])(
  'accepts a stored migration history only if it adds all missing database revisions and repeats none (added revisions: %s)',
  (adds, isRight) => {
    expect(isRightDump(adds, { had: ['d', 'b', 'a'], missing: ['c'] })).toBe(isRight);
  },
);

it.each<[string, string, readonly string[], object | undefined]>([
  ['a single revision', 'a -> b\nb -> c', ['b'], { after: 'a', last: 'b' }],
  ['consecutive', 'a -> b\nb -> c\nc -> d', ['c', 'b'], { after: 'a', last: 'c' }],
  ['separated by an applied revision', 'a -> b\nb -> c\nc -> d', ['b', 'd'], undefined],
  ['on parallel branches', 'a -> b\na -> c\nb, c -> d', ['b', 'c'], undefined],
  ['dependent on an ancestor', 'a -> b\nb (a) -> c', ['c'], { after: 'b', last: 'c' }],
  ['dependent on another branch', 'a -> x\na (x) -> b\nx, b -> c', ['b'], undefined],
  ['a merge', 'a -> b\na -> c\nb, c -> d', ['d'], undefined],
])(
  'decides whether missing database revisions can be applied separately (the missing revisions are %s)',
  (_, history, missing, gap) => {
    expect(gapOf(missing, parseShippedPackage(`<base> -> a\n${history}`).revisions)).toEqual(gap);
  },
);
