/** Vitest configuration for the tests of guests on OVN and Ceph. */
import { defineConfig } from 'vitest/config';
import hypervisors from '../vitest.config.ts';

export default defineConfig({
  test: { ...hypervisors.test, include: ['test/suites/real-hypervisors/guest-network/*.lab.ts'] },
});
