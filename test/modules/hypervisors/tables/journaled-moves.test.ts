/** How the history shows the end of a migration step. */
import { expect, it } from 'vitest';
import { listMovesIn } from '../../../../src/modules/hypervisors/tables/journaled-moves.ts';

it.each([
  ['moved', 'migrated'],
  ['deleted', 'gone'],
  ['late', 'stayed'],
  ['halted', 'stayed'],
])('shows the result "%s" as "%s"', (how, outcome) => {
  const step = {
    key: 'migrate a off hv1',
    phase: 'drain',
    details: { id: 'a', by: 'live' },
    state: 'done',
    startedAt: '',
    value: { how },
  } as const;

  expect(listMovesIn([step], { isDrainOver: true })).toMatchObject([{ id: 'a', outcome }]);
});
