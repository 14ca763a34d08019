/** The whole table of repairs, for hosts that failed under an earlier release. Each story first checks that the upgrade has lifted no stop. */
import { join } from 'node:path';
import { beforeAll, describe, it } from 'vitest';
import type { Host } from '../../../src/core/hosts/host.ts';
import { DETACHED } from '../../../src/core/steps/detached-script.ts';
import { ALL_STORIES, playRepair, STORY_TITLE } from '../../modules/hypervisors/support/repair-stories.ts';
import type { Product } from '../../support/campaigns/daemon-site.ts';
import { hasCommit, installRelease } from './upgrade/release.ts';

async function loadRelease(commit: string): Promise<Product> {
  const load = (path: string) => import(join(installRelease(commit), 'src', path));
  await load('use-modules.ts');
  const { openInstallation }: Product = await load('core/installation/installation.ts');
  const { openSimulatedDaemon }: Product = await load('simulation/demo/simulated-daemon.ts');
  const { DETACHED: earlierScript } = await load('core/steps/detached-script.ts');
  // Simulated hosts know the script of a detached command only by its present text.
  const translate = (host: Host): Host => ({
    run: (argv, options) =>
      host.run(
        argv.map((word) => (word === earlierScript ? DETACHED : word)),
        options,
      ),
  });
  return {
    openInstallation,
    openSimulatedDaemon: (options) =>
      openSimulatedDaemon({ ...options, host: (name) => translate(options.host(name)) }),
  };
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
