/** A mail about something that has ended claims no more than Nightshift knows. */
import { expect, it } from 'vitest';
import { describePassedFault } from '../../../../src/modules/hypervisors/campaign/faults/night-fault.ts';
import { describeEndOfWait } from '../../../../src/modules/hypervisors/campaign/reports/end-of-wait-mail.ts';
import { Verdict } from '../../../../src/modules/hypervisors/names/verdict.ts';

it('says of OpenStack only what also holds for a credential that somebody has replaced', () => {
  const nothingElse = {
    failed: [],
    silent: [],
    watched: [],
    health: [],
    isUnhealthy: false,
    isUrgent: false,
  };

  expect(describePassedFault({ ...nothingElse, isCloudAway: true, noticedAt: 0, until: 1 })).toBe(
    'The work was interrupted, because requests to OpenStack failed. That is over.',
  );
});

it('does not say that a host needs no reboot, which may be waiting for a corrected kernel', () => {
  const outcome = { name: 'hv06', verdict: Verdict.notNeeded, why: 'it runs its pinned kernel', run: 'r' };

  expect(describeEndOfWait({ outcome, since: 0, servers: [], asksOwners: false })).toMatchObject({
    subject: 'hv06 is no longer waiting for a reboot',
    headline: 'hv06 is no longer waiting, because a reboot would not help now.',
  });
});
