/** Which records of failed migrations a drain uses, and which it clears. */
import { expect, it } from 'vitest';
import {
  FAILED_DEPARTURES,
  withFailedTargets,
} from '../../../../../../src/modules/hypervisors/drain/failed-migrations/steps/record-departures.ts';
import type { Guest } from '../../../../../../src/modules/hypervisors/drain/steps/guest.ts';
import { memoryScope } from '../../../support/memory-scope.ts';

const day = (n: number) => new Date(Date.UTC(2027, 0, n)).toISOString();

it.for([
  ['has failed to leave it', 'web', 'hv1', 13, { failedTo: ['hv3'], isKept: true }],
  ['failed to leave it over a month ago', 'web', 'hv1', -30, { failedTo: undefined, isKept: false }],
  ['has come from where it failed', 'web', 'hv2', 13, { failedTo: undefined, isKept: false }],
  ['has left it since', 'db', 'hv1', 13, { failedTo: undefined, isKept: false }],
  ['is stuck on another hypervisor', 'db', 'hv2', 13, { failedTo: undefined, isKept: true }],
] as const)('during a drain, judges the record of a server that %s', async ([, id, from, n, expected]) => {
  const { scope, stored } = memoryScope(day(14), [
    [FAILED_DEPARTURES, id, { from, at: day(n), targets: ['hv3'] }],
  ]);

  const [web] = await withFailedTargets(scope, 'hv1', [{ id: 'web', by: 'live' } as Guest]);

  expect({ failedTo: web?.failedTo, isKept: id in stored(FAILED_DEPARTURES) }).toEqual(expected);
});
