/** The whole table of repairs, for hosts that failed under 0.7.0. Each story first checks that the upgrade has lifted no stop. */
import { join } from 'node:path';
import { beforeAll, describe, it } from 'vitest';
import { ALL_STORIES, playRepair, STORY_TITLE } from '../../modules/hypervisors/support/repair-stories.ts';
import type { Product } from '../../support/campaigns/daemon-site.ts';
import { hasCommit, installRelease } from './upgrade/release.ts';

const COMMIT = '2035d17e9';

describe.skipIf(!hasCommit(COMMIT))(
  'after an upgrade from 0.7.0 (needs its commit in the git history)',
  () => {
    let earlierRelease: Product;

    beforeAll(async () => {
      const load = (path: string) => import(join(installRelease(COMMIT), 'src', path));
      await load('use-modules.ts');
      earlierRelease = {
        ...(await load('core/installation/installation.ts')),
        ...(await load('simulation/demo/simulated-daemon.ts')),
      };
    });

    it.for(ALL_STORIES)(STORY_TITLE, (story) => playRepair(story, { earlierRelease }));
  },
);
