/** Faults quote values as the file has them. */
import { expect, it } from 'vitest';
import { readYamlJob } from '../../../src/core/yaml-jobs/yaml-job.ts';

it.each(['24.10', '0644', '0x10', '1e3', 'True'])(
  'an error message quotes the value %s exactly as it was written in the file',
  (value) => {
    expect(readYamlJob('job', `summary: x\nsteps: [local: [chmod, ${value}]]`)).toMatchObject({
      faults: [{ message: `${value} must be a string; put quotes around the value` }],
    });
  },
);
