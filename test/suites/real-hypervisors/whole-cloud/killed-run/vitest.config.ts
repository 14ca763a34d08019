/** Vitest configuration for the interrupted reinstallation, which gets a whole cloud of its own. */
import { defineConfig } from 'vitest/config';
import hypervisors from '../../vitest.config.ts';

export default defineConfig({
  test: {
    ...hypervisors.test,
    include: ['test/suites/real-hypervisors/whole-cloud/killed-run/*.lab.ts'],
  },
});
