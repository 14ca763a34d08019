/** Vitest configuration for the story on the whole cloud. */
import { defineConfig } from 'vitest/config';
import hypervisors from '../vitest.config.ts';

export default defineConfig({
  test: { ...hypervisors.test, include: ['test/suites/real-hypervisors/whole-cloud/*.lab.ts'] },
});
