/** Which failed runs are left to the next run of their schedule. */
import { expect, it } from 'vitest';
import type { JournalEntry } from '../../../../src/core/engine/execution/journal.ts';
import { isFailedStart } from '../../../../src/core/engine/runs/failed-start.ts';

const SCHEDULED = 'audit~20270112T223000Z';
const ASK = { key: 'ask', isUnanswered: true } as const;

it.for<[string, boolean, string, Partial<JournalEntry>[]]>([
  ['has only read', true, SCHEDULED, [{}, ASK, { effect: 'idempotent' }]],
  ['was started by hand', false, `${SCHEDULED}-3f2a`, [ASK]],
  ['got a refusal', false, SCHEDULED, [{ key: 'ask' }]],
  ['had changed something', false, SCHEDULED, [{ effect: 'idempotent' }, ASK]],
  ['may have changed something', false, SCHEDULED, [{ ...ASK, effect: 'once' }]],
  ['has failed on a target', false, SCHEDULED, [{ ...ASK, target: 'db1' }]],
])('a run that %s: %s', ([, expected, id, steps]) => {
  const journal = steps.map(
    (step): JournalEntry => ({ key: 'other', state: 'done', startedAt: '', effect: 'read', ...step }),
  );

  expect(isFailedStart({ id, failedStep: 'ask' }, journal)).toBe(expected);
});
