/** The settings of each test suite. The lab has its own configuration. */
import { defineConfig } from 'vitest/config';
import { COMPILE_CACHE } from './support/compile-cache.ts';
import { ROOT } from './support/source-fingerprint.js';
import { ALL, CRASH, keepFilesWith, OF_THE_LAB, SLOW, SYSTEM } from './support/test-kinds.ts';

/** These advance fake timers by years. In a shared process, a poll that an earlier file has left would run all that time. */
const ALONE = ['test/core/engine/timer.test.ts'];

/** A test of `npm test` needs a few seconds at most. Its waits end first, because their errors say what is missing. */
const QUICK_TIMEOUTS = {
  testTimeout: 120_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 90_000 } },
  env: { EVENTUALLY_MS: '90000' },
};

/** Files share a process, which saves loading and compiling the sources for each. Restore what a test changes in it. */
const SHARING = { isolate: false, globalSetup: ['test/support/shared-redis.ts'] };

export default defineConfig({
  test: {
    root: ROOT,
    // The message of a failure shows the whole texts that were compared.
    chaiConfig: { truncateThreshold: 0 },
    // The slow suites get this long, because a busy machine is no fault of the code.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    teardownTimeout: 120_000,
    expect: { poll: { timeout: 240_000 } },
    setupFiles: [
      'src/use-modules.ts',
      'test/support/measure-cpu.ts',
      'test/support/property-seed.ts',
      'test/support/share-compiled-code.ts',
    ],
    env: COMPILE_CACHE,
    pool: 'forks',
    // Node runs the sources as it does in production. Vite would make each use of an import a call.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Tests wait more than they work: for leases, processes and answers.
    maxWorkers: 5,
    tags: [
      { name: 'slow', description: 'A file that is too slow for npm test.' },
      { name: 'quick', description: 'A test of a slow file that npm test runs all the same.' },
    ],
    projects: [
      {
        extends: true,
        test: {
          name: 'nightshift',
          ...QUICK_TIMEOUTS,
          ...SHARING,
          include: ALL,
          exclude: [...CRASH, ...SYSTEM, ...ALONE, OF_THE_LAB, 'node_modules/**'],
        },
      },
      {
        extends: true,
        test: { name: 'quick', ...QUICK_TIMEOUTS, ...SHARING, include: keepFilesWith("tags: 'quick'", SLOW) },
      },
      { extends: true, test: { name: 'alone', ...QUICK_TIMEOUTS, include: ALONE } },
      { extends: true, test: { name: 'system', ...SHARING, include: SYSTEM, exclude: CRASH } },
      { extends: true, test: { name: 'crash', ...SHARING, include: CRASH } },
      { extends: true, test: { name: 'containers', include: ['test/suites/containers/*.containers.ts'] } },
      { extends: true, test: { name: 'platforms', include: ['test/suites/platforms/*.platform.ts'] } },
    ],
  },
});
