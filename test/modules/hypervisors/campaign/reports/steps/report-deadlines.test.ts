/** What is remembered of the deadlines after a morning, so that the next one can tell what is news. */
import { expect, it } from 'vitest';
import type { Context, StepScope } from '../../../../../../src/core/context.ts';
import { recordDeadlineNews } from '../../../../../../src/modules/hypervisors/campaign/reports/steps/report-deadlines.ts';
import { DEADLINE_REPORTS } from '../../../../../../src/modules/hypervisors/tables/deadlines.ts';
import { memoryScope } from '../../../support/memory-scope.ts';

const [EARLIER, TONIGHT] = ['2027-01-10', '2027-01-13'];
const LATE = 'late 2027-01-18';

it.for<[string, string | undefined, boolean, object | undefined]>([
  ['is still at risk, and no mail was due', LATE, false, { situation: LATE, night: EARLIER }],
  ['is still at risk, and a mail has said so', LATE, true, { situation: LATE, night: TONIGHT }],
  ['is no longer at risk', 'fine', false, { situation: 'fine', night: TONIGHT }],
  ['is no longer configured', undefined, false, undefined],
])('updates the record of a deadline that %s', async ([, situation, isMailed, expected]) => {
  const { scope, stored } = memoryScope(`${TONIGHT}T23:00Z`, [
    [DEADLINE_REPORTS, 'patchWithin', { situation: LATE, night: EARLIER }],
  ]);
  const step = (_key: string, _options: object, act: (scope: StepScope) => unknown) => act(scope);
  const situations: Record<string, string> = situation === undefined ? {} : { patchWithin: situation };

  await recordDeadlineNews(
    { step } as unknown as Context<unknown>,
    { situations },
    { night: TONIGHT, isMailed },
  );

  expect(stored(DEADLINE_REPORTS).patchWithin).toEqual(expected);
});
