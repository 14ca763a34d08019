/** A YAML job that has waited for the servers of a hypervisor under an earlier release goes on after the upgrade. */
import { beforeAll, describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { APPROVE_RUN } from '../../../src/core/actions/approve.ts';
import { WAITING_HYPERVISORS } from '../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { openDaemonSite, type Product } from '../../support/campaigns/daemon-site.ts';
import { hasCommit, loadRelease, releasesFrom } from './upgrade/release.ts';

const RUN = 'patch~20270112T220500Z';

describe.each(releasesFrom('0.10.0'))(
  'a YAML job of %s (needs its commit in the git history)',
  (_, commit) => {
    let earlierRelease: Product;

    beforeAll(async () => {
      if (hasCommit(commit)) earlierRelease = await loadRelease(commit);
    });

    /** The job is waiting for the owner of the server on hv1, and hv2 is next. */
    async function openWaitingSite() {
      const owners = { ask: true, noticeHours: 1, gatherMinutes: 0, deadlineDays: 2 };
      const patch = {
        summary: 'Patch',
        targets: { from: 'hypervisors', where: { name: ['hv1', 'hv2'] }, maxFailed: 1 },
        steps: [{ name: 'reboot', reboot: { wait: true, owners, waitPollSeconds: 900 } }],
      };
      const jobs = {
        // Without a window, the reboot would wait for the next scheduled time.
        patch: { armed: true, schedule: '5 22 * * tue', window: 'nightly' },
        'reboot-hypervisors': { options: { rings: [] } },
      };
      const site = await openDaemonSite({ hosts: 3, jobs, ownJobs: { patch }, earlierRelease });
      const server = (host: string) => site.world.server(`web-${host}-0`)!;
      for (const host of ['hv1', 'hv2']) {
        server(host).locked = true;
        server(host).metadata['nightshift:owner'] = `owner@${host}.example`;
      }
      await site.pass(HOUR_MS / 2);
      return Object.assign(site, {
        server,
        async agree(host: string) {
          const answer = { id: RUN, key: `stop ${server(host).id}`, answer: 'yes', why: '' } as const;
          await APPROVE_RUN.run(answer, site.asOperator());
        },
        waits: async () => Object.fromEntries(await site.engine.control.rows(WAITING_HYPERVISORS)),
        outcome: async () => [await site.engine.runs.state(RUN), site.disabled(), site.patched()],
      });
    }

    it.skipIf(!hasCommit(commit))('keeps its wait as a row, and asks the owner only once', async () => {
      const site = await openWaitingSite();
      site.server('hv2').locked = false;

      await site.reload({});
      await site.pass(HOUR_MS / 2);
      expect(await site.waits()).toMatchObject({ hv1: { run: RUN, rebootedBy: 'same run' } });
      await site.agree('hv1');
      await site.pass(2 * HOUR_MS);

      expect(await site.outcome()).toEqual(['succeeded', [], ['hv1', 'hv2']]);
      expect(site.mailsToOwners().map(({ subject }) => subject)).toEqual([
        expect.stringContaining('May we restart'),
        expect.stringContaining('running again'),
      ]);
    });

    it.skipIf(!hasCommit(commit))('finishes a reboot that was under way after the wait', async () => {
      const site = await openWaitingSite();
      site.server('hv1').locked = site.server('hv2').locked = false;
      while (site.world.state.migrations.length === 0) await site.pass(MINUTE_MS / 2);
      expect(await site.outcome()).toEqual([expect.any(String), ['hv1'], []]);

      await site.reload({});
      await site.pass(HOUR_MS);

      expect(await site.outcome()).toEqual(['succeeded', [], ['hv1', 'hv2']]);
      expect(site.events('booted')).toHaveLength(2);
    });

    it.skipIf(!hasCommit(commit))('goes on with its second wait after giving up the first', async () => {
      const site = await openWaitingSite();
      await site.skip(2 * DAY_MS);
      await site.pass(HOUR_MS / 2);

      await site.reload({});
      expect(Object.keys(await site.waits())).toEqual(['hv2']);
      site.server('hv2').locked = false;
      await site.pass(HOUR_MS);

      expect(await site.outcome()).toEqual(['failed', [], ['hv2']]);
    });
  },
);
