/** The whole table of repairs, for hosts that failed under an earlier release. Each story first checks that the upgrade has lifted no stop. */
import { join } from 'node:path';
import { beforeAll, describe, it } from 'vitest';
import { ALL_STORIES, playRepair, STORY_TITLE } from '../../modules/hypervisors/support/repair-stories.ts';
import type { Product } from '../../support/campaigns/daemon-site.ts';
import { hasCommit, installRelease } from './upgrade/release.ts';

async function loadRelease(commit: string): Promise<Product> {
  const load = (path: string) => import(join(installRelease(commit), 'src', path));
  await load('use-modules.ts');
  const { openInstallation }: Product = await load('core/installation/installation.ts');
  const { openSimulatedDaemon }: Product = await load('simulation/demo/simulated-daemon.ts');
  return { openInstallation, openSimulatedDaemon };
}

describe.each([
  ['0.7.0', '2035d17e9'],
  ['0.8.0', 'd286de29c'],
])('after an upgrade from %s (needs its commit in the git history)', (_, commit) => {
  let earlierRelease: Product;

  beforeAll(async () => {
    if (hasCommit(commit)) earlierRelease = await loadRelease(commit);
  });

  it.skipIf(!hasCommit(commit)).for(ALL_STORIES)(STORY_TITLE, (story) =>
    playRepair(story, { earlierRelease }),
  );
});
