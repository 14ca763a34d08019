/** Vitest configuration for the test servers of a trial, which get a whole cloud of their own. */
import { defineConfig } from 'vitest/config';
import hypervisors from '../../vitest.config.ts';

export default defineConfig({
  test: {
    ...hypervisors.test,
    include: ['test/suites/real-hypervisors/whole-cloud/test-server/*.lab.ts'],
    // Nothing is logged during the ten minutes that a test server has for its boot.
    env: { ...hypervisors.test?.env, LAB_QUIET_MINUTES: '20' },
  },
});
