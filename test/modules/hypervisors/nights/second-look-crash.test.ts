/** With the daemon killed at each step of a second look, and of the night that follows it, nothing is done twice. */
import { describe, expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { KillPoint } from '../../../support/campaigns/daemon-site.ts';
import { OFFERED_KERNEL, openOutageSite } from '../../../support/campaigns/outage-site.ts';

const POINTS: readonly KillPoint[] = [
  { when: 'before', script: 'begin-step' },
  { when: 'after', script: 'begin-step' },
  { when: 'before', script: 'finish-step' },
  { when: 'after', script: 'finish-step' },
];
const ACTS = ['reboot asked', 'guest started', 'uncordoned'] as const;

describe.for(POINTS)('a daemon that dies $when each $script', (point) => {
  it('starts the server and enables a rebooted host once', async () => {
    const site = await openOutageSite();
    await site.interrupt('SSH', /^prove/, 170);
    const killedAt = site.killAtEachStep(point);

    await site.pass(30 * MINUTE_MS);

    expect([...killedAt].join()).toMatch(
      /prove hv1.*restore ceph.*start web-hv1-0.*uncordon hv1.*mail report/,
    );
    expect([await site.leftovers(), site.hv1.boot.kernel]).toEqual([[], OFFERED_KERNEL]);
    expect(ACTS.map((what) => site.events(what).length)).toEqual([1, 1, 1]);
    expect(site.mailsToOperators().map(({ subject }) => subject)).toEqual([
      '[nightshift] hv1 does not answer',
      '[nightshift] hv1 is back in service',
      '[nightshift] 1 hypervisor patched, nothing to do (night of 12 January)',
    ]);
  });

  it('returns an updated host once, and continues the night once', async () => {
    const site = await openOutageSite();
    await site.interrupt('SSH', /^check the update/);
    // The next reboot is spared, because a kill just before its request rightly needs a person.
    const killedAt = site.killAtEachStep(point, /~continued~/);

    await site.pass(50 * MINUTE_MS);

    expect([...killedAt].join()).toMatch(
      /check the update of hv1.*uncordon hv1.*start continued.*mail report/,
    );
    expect([await site.leftovers(), site.hv1.boot.kernel]).toEqual([[], OFFERED_KERNEL]);
    expect([ACTS.map((what) => site.events(what).length), site.mailsToOperators().length]).toEqual([
      [1, 1, 2],
      3,
    ]);
  });
});
