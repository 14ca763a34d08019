/** Nova is away when a scheduled job starts. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

it.for(['defragment-hypervisors', 'reboot-hypervisors', 'audit-cloud'])(
  '%s asks for no command, and its next run clears the failure',
  async (job) => {
    const site = await openDaemonSite({
      hosts: 2,
      jobs: { [job]: { armed: true, schedule: '30 22 * * *' } },
    });
    const { api } = site.world.state.faults;
    api.push({ service: 'compute', answer: 503 });
    await site.skip(2 * HOUR_MS);
    await site.pass(5 * MINUTE_MS);

    const mails = site.mailsToOperators().map(({ text }) => text.replaceAll(/\s+/g, ' '));
    for (const told of [mails.join(), JSON.stringify((await site.status()).sections)]) {
      expect(told).toContain('no command is needed');
      expect(told).not.toContain('nightshift resume');
    }

    api.length = 0;
    await site.skip(DAY_MS);
    expect((await site.status()).needs).toEqual([]);
  },
);
