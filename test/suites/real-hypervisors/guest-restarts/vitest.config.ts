/** Vitest configuration for the restarts of real guests, which get a whole cloud of their own. */
import { defineConfig } from 'vitest/config';
import hypervisors from '../vitest.config.ts';

export default defineConfig({
  test: { ...hypervisors.test, include: ['test/suites/real-hypervisors/guest-restarts/*.lab.ts'] },
});
