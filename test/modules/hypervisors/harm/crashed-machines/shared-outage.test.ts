/** Which other hypervisors show that an outage is not the fault of a kernel. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { hasFailedTogether } from '../../../../../src/modules/hypervisors/harm/crashed-machines/judge-machines.ts';
import { rebootReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';

it.for([
  ['went down in the same minute', {}, true],
  ['went down too, and was fenced', { disabled: 'Masakari detected host failed.' }, true],
  ['is up', { up: true }, false],
  ['is being rebooted by Nightshift', { disabled: rebootReason('run-1') }, false],
  ['was disabled by a person', { disabled: 'disk swap' }, false],
  ['died long ago', { heardAt: 0 }, false],
  ['went down much later', { heardAt: 2 * DAY_MS }, false],
] as const)('decides whether a crash is excused by a host that %s', ([, other, expected]) => {
  const service = { up: false, disabled: undefined, heardAt: DAY_MS - 30_000, ...other };

  expect(hasFailedTogether({ kind: 'down', at: DAY_MS }, service)).toBe(expected);
});
