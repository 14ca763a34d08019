/** What `status` and the start page say about the coming night. */
import { expect, it } from 'vitest';
import { formatText } from '../../../../../src/core/reports/text.ts';
import { describeTonight } from '../../../../../src/modules/hypervisors/outlook/fleet/describe-tonight.ts';

it('rules out only new reboots during a pause, because one may be under way', () => {
  const delay = { kind: 'pause', job: 'reboot-hypervisors', since: 0, by: 'admin', why: 'exams' } as const;

  const text = describeTonight({ kind: 'delayed', delay }, false);

  expect(formatText(text!, 'UTC')).toMatch(/^No new reboot will start\. The schedule .* is paused\./);
});
