/** A whole round on a large cloud, in which one hypervisor dies of a cause that is not its kernel. */
import { expect, it } from 'vitest';
import { countOnNewKernel, playRoundWithHardwareFailure } from '../../support/campaigns/bad-kernels.ts';

it('stops nothing on 200 hypervisors for one hardware failure late in the round', async () => {
  const { site, states, before, dead } = await playRoundWithHardwareFailure(200, [2, 10, 85, 85]);

  expect([before, countOnNewKernel(site), await site.openBreakers()]).toEqual([182, 200, []]);
  expect(new Set(states)).toEqual(new Set(['succeeded']));
  expect((await site.mails()).map(({ subject }) => subject)).toContain(
    `[nightshift] ${dead.name} does not answer`,
  );
}, 1_800_000);
