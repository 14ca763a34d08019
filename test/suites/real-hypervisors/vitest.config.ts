/** Vitest configuration for the tests on real hypervisors. They share one cloud, so the files run one after the other. */
import { defineConfig } from 'vitest/config';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';

if (process.env.LAB_DIR === undefined)
  throw new Error(
    'LAB_DIR names no cloud. `npm run test:hypervisors` starts one and runs these tests on it.',
  );

export default defineConfig({
  test: {
    root: new URL('../../..', import.meta.url).pathname,
    setupFiles: ['src/use-modules.ts'],
    include: ['test/suites/real-hypervisors/*.lab.ts'],
    maxWorkers: 1,
    fileParallelism: false,
    // An emulated machine takes minutes to boot, and much longer next to other work.
    testTimeout: 40 * 60_000,
    hookTimeout: 20 * 60_000,
    pool: 'forks',
    isolate: false,
    // An installation on it logs nothing for minutes, and a restarted guest has ten to show its signs of life.
    env: { ...COMPILE_CACHE, LAB_QUIET_MINUTES: '12' },
    experimental: { viteModuleRunner: false, nodeLoader: false },
  },
});
