/** Hosts whose updates nobody installs are not passed over in silence. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { FIXED_KERNEL, openFixSite } from '../../../../support/campaigns/fix-site.ts';

it.each([
  ['a pending security update', {}, { mirror: { libssl3: '3.0.18-1~deb12u1' } }, [0, 0, 1, 1, 2]],
  ['an update that updateProbe reports', { updateProbe: 'false' }, {}, [0, 0, 1, 1, 2]],
  [
    'a held kernel',
    { install: 'needed' },
    { mirror: { kernel: FIXED_KERNEL }, held: ['kernel'] },
    [1, 1, 2, 2, 3],
  ],
  ['a dead mirror', { install: 'needed' }, { fault: 'mirror down' }, [1, 1, 2, 2, 3]],
] as const)('sends one mail a week about %s', async (_, options, packages, expected) => {
  await using site = await openFixSite({ hypervisors: 1 }, options);
  site.change(packages);

  const sent = [];
  for (const days of [1, 6, 1, 6, 1]) {
    await site.campaign();
    await site.pass(days * DAY_MS);
    sent.push((await site.mails()).length);
  }

  expect(sent).toEqual(expected);
});
