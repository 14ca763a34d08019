/** Backend.AI's database history compared with a release's revisions, to find a safe migration. */
import { describe, expect, it } from 'vitest';
import {
  forkOf,
  gapOf,
  historyOf,
  isRightDump,
  likelyDumps,
  missingOf,
  parseShippedMigrations,
  revisionsOf,
} from '../../../src/modules/backend-ai/database.ts';

it('parses the revision history from both Alembic and apply-missing-revisions', () => {
  expect(
    revisionsOf(`r3 -> r4 (head), turn a -> b round
r1, r2 -> r3 (mergepoint), merge
<base> -> r1 (branchpoint), begin`),
  ).toEqual(['r4', 'r3', 'r1']);
  expect(
    revisionsOf(`2026-12-18 01:02:03 INFO ai.backend.manager Applying following revisions:
2026-12-18 01:02:03 INFO ai.backend.manager     r2 -> r3, add what was missing`),
  ).toEqual(['r3']);
});

it('keeps a revision that depends on another one', () => {
  expect(historyOf('b2 (a1) -> c3 (head), copy data that needs a1\na1 -> b2, add a column')).toEqual([
    { id: 'c3', follows: ['b2'] },
    { id: 'b2', follows: ['a1'] },
  ]);
});

/** A history written with the oldest revision first. */
const history = (text: string): readonly string[] => text.split(' ').toReversed();

describe('comparing a database with the revisions of a new release', () => {
  it.each([
    [
      'is missing no revisions if the new release only adds revisions at the end',
      'a b c',
      'a b c',
      'a b c d',
      [],
      'c',
    ],
    [
      'is missing revisions that were inserted before its current revision',
      'a b d',
      'a b c d',
      'a b c d e',
      ['c'],
      'b',
    ],
    ['is missing no revisions after a downgrade', 'a b d', 'a b', 'a b c d e', [], 'b'],
  ])('detects that the Backend.AI database %s', (_, had, upToNow, all, missing, fork) => {
    expect(missingOf(history(had), history(upToNow))).toEqual(missing);
    expect(forkOf(history(had), history(all))).toBe(fork);
  });

  it('finds the last revision that two database migration histories have in common', () => {
    expect(forkOf(history('a b x y'), history('a b c d'))).toBe('b');
    expect(forkOf(history('x y'), history('a b'))).toBeUndefined();
  });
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

it('parses the database revisions and stored migration histories in a release package', () => {
  expect(parseShippedMigrations('<base> -> r1\nr1, r2 -> r3\ndump 24.03.11 r1 r2\n')).toEqual({
    revisions: [
      { id: 'r1', follows: [] },
      { id: 'r3', follows: ['r1', 'r2'] },
    ],
    dumps: { '24.03.11': ['r1', 'r2'] },
  });
});

it.each<[string, string, readonly string[], object | undefined]>([
  ['a single revision', 'a -> b\nb -> c', ['b'], { after: 'a', last: 'b' }],
  ['consecutive', 'a -> b\nb -> c\nc -> d', ['c', 'b'], { after: 'a', last: 'c' }],
  ['separated by an applied revision', 'a -> b\nb -> c\nc -> d', ['b', 'd'], undefined],
  ['on parallel branches', 'a -> b\na -> c\nb, c -> d', ['b', 'c'], undefined],
  ['a merge', 'a -> b\na -> c\nb, c -> d', ['d'], undefined],
])(
  'decides whether missing database revisions can be applied separately (the missing revisions are %s)',
  (_, history, missing, gap) => {
    expect(gapOf(missing, historyOf(history))).toEqual(gap);
  },
);
