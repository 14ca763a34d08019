/** Every sample job in config/jobs is valid. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readYamlJob } from '../../../src/core/yaml-jobs/yaml-job.ts';

const FOLDER = join(import.meta.dirname, '../../../config/jobs');
const read = (file: string): string => readFileSync(join(FOLDER, file), 'utf8');

it.each(readdirSync(FOLDER).filter((file) => /\.ya?ml$/.test(file)))(
  'the example job %s is valid',
  (file) => {
    expect(file).toMatch(/^[a-z][a-z0-9-]*\.yaml$/);
    expect(readYamlJob(file, read(file), read)).not.toHaveProperty('faults');
  },
);
