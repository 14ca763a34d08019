/** Labels for the steps of `patch-compliance` and `read-bounces`. */
import { expect, it } from 'vitest';
import { stepLabeller } from '../../../../src/core/actions/step-labels.ts';

const startedAt = '2026-11-24T09:00:00.000Z';
const poll = { key: 'look', value: { takenAt: startedAt } };

it.each([
  { job: 'patch-compliance', first: poll, key: 'look', label: 'Read the feed and evaluate the servers' },
  { job: 'patch-compliance', first: poll, key: 'remember 1', label: 'Store the findings' },
  { job: 'patch-compliance', first: poll, key: 'tell 12', label: 'Queue the notices' },
  { job: 'read-bounces', first: { key: 'take refusals' }, key: 'tell operators', label: 'Notify operators' },
  { job: 'another job', first: { key: 'look', value: null }, key: 'report', label: 'report' },
])('labels the step $key of $job as $label', async ({ first, key, label }) => {
  const labelOf = await stepLabeller([{ ...first, state: 'done', startedAt }]);

  expect(labelOf(key)).toBe(label);
});
