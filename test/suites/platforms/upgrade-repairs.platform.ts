/** The whole table of repairs, for hosts that failed under an earlier release. Each story first checks that the upgrade has lifted no stop. */
import { beforeAll, describe, it } from 'vitest';
import { ALL_STORIES, playRepair, STORY_TITLE } from '../../modules/hypervisors/support/repair-stories.ts';
import type { Product } from '../../support/campaigns/daemon-site.ts';
import { hasCommit, isLater, loadRelease, releasesFrom } from './upgrade/release.ts';

describe.each(releasesFrom('0.7.0'))(
  'after an upgrade from %s (needs its commit in the git history)',
  (release, commit) => {
    let earlierRelease: Product;

    beforeAll(async () => {
      if (hasCommit(commit)) earlierRelease = await loadRelease(commit);
    });

    it.skipIf(!hasCommit(commit)).for(ALL_STORIES)(STORY_TITLE, (story) =>
      playRepair(story, { earlierRelease, accusesUnbootedKernel: isLater('0.10.0', release) }),
    );
  },
);
