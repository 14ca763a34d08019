/** Later work leaves the figures of a night as they were. */
import { expect, it } from 'vitest';
import { readLatestDefragmentation } from '../../../../../src/modules/hypervisors/campaign/reports/night-summary.ts';
import { countNight } from '../../../../../src/modules/hypervisors/outlook/fleet/steps/count-night.ts';
import { stepSource } from '../../../../../src/modules/hypervisors/outlook/fleet/steps/read-view.ts';
import { NIGHTS, nightTable } from '../../../../../src/modules/hypervisors/tables/nights.ts';
import { memoryScope } from '../../support/memory-scope.ts';

const NIGHT = '2027-01-11';

it("keeps last night's defragmentation after one by day", async () => {
  const { scope } = memoryScope('2027-01-12T11:00:00Z', [
    [NIGHTS, NIGHT, {}],
    [nightTable(NIGHT), 'earlier', { kind: 'defragment', run: 'earlier' }],
    [nightTable(NIGHT), 'later', { kind: 'defragment', run: 'later', isByDay: true }],
  ]);

  expect((await readLatestDefragmentation(stepSource(scope)))?.entry.run).toBe('earlier');
});

it.for([
  ['2027-01-12T04:00:00Z', 0],
  ['2027-01-13T04:00:00Z', 3],
] as const)('counts what is left only until the night has ended: at %s', async ([now, left]) => {
  const { scope, stored } = memoryScope(now, [[NIGHTS, NIGHT, { hypervisors: 5, left: 3, rebooted: 0 }]]);

  await countNight(scope, NIGHT, 'UTC');

  expect(stored(NIGHTS)[NIGHT]).toMatchObject({ left });
});
