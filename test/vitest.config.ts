import { defineConfig } from 'vitest/config';
import { COMPILE_CACHE } from './support/compile-cache.ts';

/** Tests of pure rules. */
const PURE = [
  'test/common/*.test.ts',
  'test/features/*/*.test.ts',
  'test/features/defragment/planner/*.test.ts',
];

/** Crash and soak tests: kills at every boundary of a journal or at random, long outages, random requests. */
const CRASH = [
  'test/**/*crash.test.ts',
  'test/**/*-killed.test.ts',
  'test/engine/{soak,processes,quarantine,redis-away}.test.ts',
  'test/server/fuzz.test.ts',
];

export default defineConfig({
  test: {
    root: new URL('..', import.meta.url).pathname,
    // Until it is clear that something hangs; a busy machine is no fault of the code.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
    setupFiles: ['test/support/property-seed.ts'],
    env: COMPILE_CACHE,
    pool: 'forks',
    // Node runs the sources as it does in production. Vite would make each use of an import a call.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // Tests wait more than they work: for leases, processes and answers.
    maxWorkers: 5,
    projects: [
      // What holds no state can share a process, which spares the loading of everything for each file.
      { extends: true, test: { name: 'rules', include: PURE, isolate: false } },
      {
        extends: true,
        test: {
          name: 'nightshift',
          include: ['test/**/*.test.ts'],
          exclude: [...PURE, ...CRASH, 'test/lab/**', 'node_modules/**'],
        },
      },
      { extends: true, test: { name: 'crash', include: CRASH } },
      { extends: true, test: { name: 'containers', include: ['test/containers/*.containers.ts'] } },
      { extends: true, test: { name: 'platforms', include: ['test/platforms/*.platform.ts'] } },
    ],
  },
});
