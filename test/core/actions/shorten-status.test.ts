/** What a long status leaves out. */
import { expect, it } from 'vitest';
import { shortenStatus } from '../../../src/core/actions/shorten-status.ts';
import { formatText } from '../../../src/core/reports/text.ts';

const LINES = [
  ...['Tonight', 'Last check', 'Servers'].map((subject) => ({ subject, text: 'Text.' })),
  { subject: 'Releases', text: 'word '.repeat(20) },
];
const JOBS = [
  { title: 'Servers', text: '3 are overdue.', figure: [3, 'unpatched'], note: 'Late.', isBehind: true },
  { title: 'Releases', text: 'All is well.', figure: [0, 'new'], note: '' },
] as const;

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

it('gives only the figure and the note of a job if nothing else makes enough room', () => {
  const needs = { key: 'needs', items: [{ text: 'word '.repeat(300) }] };
  const [overview] = shortenStatus([{ key: 'overview', items: LINES }, needs], JOBS, [
    'Last check',
    'Tonight',
  ]);

  expect(overview?.summary?.map(({ text }) => formatText(text, 'UTC'))).toEqual(['3 unpatched. Late.']);
});
