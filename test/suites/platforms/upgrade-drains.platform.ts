/** A YAML job that is waiting in its step `drain` under an earlier release goes on after the upgrade. */
import { describe, expect, it } from 'vitest';
import { HOUR_MS } from '../../../src/common/time/duration.ts';
import { openDaemonSite } from '../../support/campaigns/daemon-site.ts';
import { hasCommit, loadRelease, releasesFrom } from './upgrade/release.ts';

const RUN = 'repair~20270112T220500Z';

describe.each(releasesFrom('0.10.0'))(
  'a YAML job of %s (needs its commit in the git history)',
  (_, commit) => {
    it.skipIf(!hasCommit(commit))(
      'waits for the end of its maintenance, and only then drains its next hypervisor',
      async () => {
        const repair = {
          summary: 'Repair',
          targets: { from: 'hypervisors', where: { name: ['hv1', 'hv2'] } },
          steps: [{ drain: { reason: 'disk swap', until: '90m' } }],
        };
        const jobs = {
          repair: { armed: true, schedule: '5 22 * * tue' },
          'drain-hypervisor': { armed: true },
        };
        const site = await openDaemonSite({
          jobs,
          ownJobs: { repair },
          earlierRelease: await loadRelease(commit),
        });
        const readState = async () => [await site.engine.runs.state(RUN), site.disabled()];
        await site.pass(HOUR_MS / 2);
        expect(await readState()).toEqual(['waiting', ['hv1']]);

        await site.reload({});
        await site.pass(HOUR_MS / 2);
        expect(await readState()).toEqual(['waiting', ['hv1']]);
        await site.pass(HOUR_MS);
        expect(await readState()).toEqual(['waiting', ['hv2']]);
        await site.pass(2 * HOUR_MS);

        expect(await readState()).toEqual(['succeeded', []]);
      },
    );
  },
);
