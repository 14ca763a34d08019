/** Views by host use the name and the target that a step has declared. */
import { expect, it } from 'vitest';
import { hostGrid } from '../../../src/core/console/parts/host-grid.ts';
import type { JournalEntry } from '../../../src/core/engine/job.ts';
import { withNamesAndTargets } from '../../../src/migrations/format-2/runs/yaml-steps.ts';

const RUN = { job: 'patch', state: 'running', acting: true, notes: [] } as const;
const TARGETS = { value: { order: [{ name: 'hv1' }, { name: 'hv2' }, { name: 'hv3' }] } };

function step(key: string, facts: Partial<JournalEntry> = {}): JournalEntry {
  return { key, state: 'done', startedAt: '', ...facts };
}

function cellsOf(journal: readonly JournalEntry[]): string[] {
  return (hostGrid(RUN, journal)?.hosts ?? []).flatMap(({ name, steps }) =>
    [...steps].map(([column, { state }]) => `${name} ${column}: ${state}`),
  );
}

const EARLIER = [
  step('targets', TARGETS),
  step('window at the start'),
  step('window from hv1'),
  step('unless act hv1', { state: 'skipped' }),
  step('phase 1 on hv2'),
  step('unless act hv2'),
];
const SELECTION = step('targets', { ...TARGETS, label: 'Select the targets' });
const DECLARED = [
  SELECTION,
  step('window from hv3'),
  step('act hv3'),
  step('1', { target: 'hv1' }),
  step('2', { target: 'hv1', name: 'act', phase: 'unless', state: 'skipped' }),
  step('3', { target: 'hv2' }),
  step('4', { target: 'hv2', name: 'act', phase: 'unless' }),
];

it.each([
  ['of an earlier release', withNamesAndTargets(EARLIER)],
  ['with declared targets', DECLARED],
])('finds the steps of each host in a journal %s', (_, journal) => {
  const acting = step('act hv2', { target: 'hv2', name: 'act', state: 'begun' });

  expect(cellsOf(journal)).toEqual(['hv1 act: skipped']);
  expect(cellsOf([...journal, acting])).toEqual(['hv1 act: skipped', 'hv2 act: begun']);
});

it.each([
  [['done', 'skipped'], 'done'],
  [['skipped', 'begun'], 'begun'],
  [['failed', 'done'], 'failed'],
] as const)('shows a step whose records are %j as %s', (states, shown) => {
  const records = states.map((state, i) => step(`${i}`, { target: 'hv1', name: 'act', state }));

  expect(cellsOf([SELECTION, ...records])).toEqual([`hv1 act: ${shown}`]);
});
