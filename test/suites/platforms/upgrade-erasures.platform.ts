/** An earlier release has started the command of a reinstallation, which outlasts the upgrade. */
import { beforeAll, describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import {
  KIM,
  openReinstallSite,
  REINSTALL,
  RUN_OF_HV1,
  STOP,
} from '../../modules/hypervisors/support/reinstall-site.ts';
import type { Product } from '../../support/campaigns/daemon-site.ts';
import { hasCommit, loadRelease, releasesFrom } from './upgrade/release.ts';

describe.each(releasesFrom('0.12.0'))(
  'after an upgrade from %s (needs its commit in the git history)',
  (_, commit) => {
    let earlierRelease: Product;

    beforeAll(async () => {
      if (hasCommit(commit)) earlierRelease = await loadRelease(commit);
    });

    async function openDuringCommand() {
      const options = { hosts: ['hv1'], reinstall: { ...REINSTALL, withinMinutes: 180 } };
      const site = await openReinstallSite({ options, earlierRelease });
      site.hv1.reinstallWaitMs = 1.5 * HOUR_MS;
      while (!(await site.engine.runs.stepsUnderWay(RUN_OF_HV1)).includes('reinstall hv1'))
        await site.skip(MINUTE_MS);
      await site.skip(MINUTE_MS);
      return site;
    }

    it.runIf(hasCommit(commit))('follows the command, warns in Nova, and finishes the host', async () => {
      const site = await openDuringCommand();
      await site.reload({});
      await site.pass(15 * MINUTE_MS);
      expect(site.hv1.disabledReason).toContain('may be erased');

      await site.skip(3 * HOUR_MS);
      expect([await site.engine.runs.state(RUN_OF_HV1), site.erased(), site.disabled()]).toEqual([
        'succeeded',
        ['hv1'],
        [],
      ]);
      expect(site.events('reboot asked')).toHaveLength(1);
    });

    it.runIf(hasCommit(commit))(
      'returns the host of a killed run only after the command and a second reboot',
      async () => {
        const site = await openDuringCommand();
        await site.engine.control.kill(RUN_OF_HV1, KIM);
        await site.skip(MINUTE_MS);
        await site.reload({});
        await site.pass(15 * MINUTE_MS);
        expect(await site.openBreakers()).toEqual([STOP]);
        expect((await site.returnOrphan()).error).toContain('is still running');

        await site.skip(2 * HOUR_MS);
        await site.returnOrphan();
        expect([site.erased(), site.disabled(), site.events('reboot asked').length]).toEqual([
          ['hv1'],
          [],
          1,
        ]);
      },
    );
  },
);
