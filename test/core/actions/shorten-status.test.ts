/** What a long status leaves out. */
import { expect, it } from 'vitest';
import { shortenStatus } from '../../../src/core/actions/shorten-status.ts';

const LINES = [
  ...['Tonight', 'Last check', 'Servers'].map((subject) => ({ subject, text: 'Text.' })),
  { subject: 'Releases', text: 'word '.repeat(20) },
];
const JOBS = [
  { title: 'Servers', text: '3 are overdue.', isBehind: true },
  { title: 'Releases', text: 'All is well.' },
];

it.for([
  [10, undefined],
  [255, ['Tonight', 'Last check', 'Servers']],
  [267, ['Tonight', 'Servers']],
  [300, ['Servers']],
] as const)('beside an item of %i words, the overview is shortened to %j', ([words, expected]) => {
  const needs = { key: 'needs', items: [{ text: 'word '.repeat(words) }] };
  const [overview, ...others] = shortenStatus([{ key: 'overview', items: LINES }, needs], JOBS, [
    'Last check',
    'Tonight',
  ]);

  expect(overview?.summary?.map(({ subject }) => subject)).toEqual(expected);
  expect([overview?.items, others]).toEqual([LINES, [needs]]);
});
