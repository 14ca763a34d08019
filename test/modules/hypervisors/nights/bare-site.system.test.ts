/** The protections hold at a site that has not configured the campaign at all. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { countOnNewKernel } from '../../../support/campaigns/bad-kernels.ts';
import { NEW_KERNEL, openHarmSite } from '../../../support/campaigns/harm-site.ts';

it.for<Record<string, Json>>([{}, { limit: 50 }])(
  'a kernel that freezes hosts after six hours reaches two of twelve with the options %j',
  async (options) => {
    const site = await openHarmSite({ hosts: 12, serversPerHost: 1 });
    site.world.state.faults.kernels = {
      [NEW_KERNEL]: { what: 'host freezes', seconds: (6 * HOUR_MS) / 1000 },
    };

    for (const _ of [1, 2]) {
      await site.play('reboot-hypervisors', { pollMs: 10_000, ...options });
      await site.pass(DAY_MS);
    }

    expect(countOnNewKernel(site)).toBe(2);
    expect(await site.openBreakers()).toContain(`kernel ${NEW_KERNEL}`);
  },
);
