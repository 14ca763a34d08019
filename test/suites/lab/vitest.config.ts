/** Vitest configuration for the tests against real OpenStack labs, with one worker per lab. */
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';

if (process.env.LAB_DIR === undefined)
  throw new Error(
    'LAB_DIR names no lab: `npm run test:lab` brings one up and takes it down, `LAB_DIR=… npm run test:lab` uses one that stands, `LAB_DIR=…:…` several.',
  );

const labs = process.env.LAB_DIR.split(':').length;

/** Runs the longest files first, so that the labs finish at about the same time. */
const LONGEST = [
  'restarts',
  'silent-host',
  'hung-host',
  'outage',
  'retire',
  'cloud-contract',
  'reboot-hypervisors',
  'reboot-hypervisors-crash',
  'reboot-hypervisors-interfered',
  'reboot-hypervisors-faults',
  'reboot-hypervisors-waits',
  'special-servers',
];

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const place = ({ moduleId }: TestSpecification): number =>
      LONGEST.findLastIndex((name) => moduleId.endsWith(`/${name}.lab.ts`));
    const last = LONGEST.length;
    const turn = (file: TestSpecification): number => (place(file) < 0 ? last : place(file));
    return files.toSorted((a, b) => turn(a) - turn(b));
  }
}

export default defineConfig({
  test: {
    root: new URL('../../..', import.meta.url).pathname,
    setupFiles: ['src/use-modules.ts'],
    include: ['test/suites/lab/**/*.lab.ts'],
    // Each worker has its own cloud.
    maxWorkers: labs,
    fileParallelism: labs > 1,
    sequence: { sequencer: LongestFirst },
    // A busy machine is no fault of the code, and a wait gives up by itself when nothing happens.
    testTimeout: 40 * 60_000,
    hookTimeout: 40 * 60_000,
    pool: 'forks',
    isolate: false,
    env: COMPILE_CACHE,
    experimental: { viteModuleRunner: false, nodeLoader: false },
  },
});
