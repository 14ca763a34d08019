/** Vitest configuration for the test on a lone machine. */
import { defineConfig } from 'vitest/config';
import hypervisors from '../vitest.config.ts';

export default defineConfig({
  test: { ...hypervisors.test, include: ['test/suites/real-hypervisors/boot-end/*.lab.ts'] },
});
