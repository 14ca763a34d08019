/** What `status` and the start page say about the coming night. */
import { expect, it } from 'vitest';
import { formatText } from '../../../../../src/core/reports/text.ts';
import {
  describeTonight,
  labelTonight,
} from '../../../../../src/modules/hypervisors/outlook/fleet/describe-tonight.ts';

it('rules out only new reboots during a pause, because one may be under way', () => {
  const delay = { kind: 'pause', job: 'reboot-hypervisors', since: 0, by: 'admin', why: 'exams' } as const;

  const text = describeTonight({ kind: 'delayed', delay }, false);

  expect(formatText(text!, 'UTC')).toMatch(/^No new reboot will start\. The schedule .* is paused\./);
});

it.for([
  ['12T08:00', '12T22:30', 'Tonight'],
  ['12T08:00', '13T01:00', 'Tonight'],
  ['13T00:30', '13T01:00', 'Tonight'],
  ['12T08:00', '12T14:00', 'Next run'],
  ['12T23:00', '13T09:00', 'Next run'],
  ['15T08:00', '18T22:30', 'Next run'],
  ['12T14:00', undefined, 'Now'],
] as const)('at %s, the run that starts at %s stands under "%s"', ([now, start, label]) => {
  const toInstant = (time: string) => Date.parse(`2027-01-${time}Z`);
  const plan = { kind: 'run', start: start && toInstant(start), hypervisors: [], undated: [] } as const;

  expect(labelTonight(plan, { now: toInstant(now), zone: 'UTC' })).toBe(label);
});
