/** The JSON Schemas for editors accept the examples and refuse typos. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { configJsonSchema, jobJsonSchema } from '../../../src/core/installation/json-schemas.ts';

const EXAMPLES = join(import.meta.dirname, '../../../config');
const read = (file: string): unknown => parse(readFileSync(file, 'utf8'));
const compile = (schema: object) => new Ajv({ strict: false, logger: false }).compile(schema);

it('generates a JSON Schema for job files', () => {
  const isValid = compile(jobJsonSchema());

  expect(globSync(join(EXAMPLES, 'jobs/*.yaml')).filter((file) => !isValid(read(file)))).toEqual([]);
  expect(isValid({ summary: 'x', steps: [{ ssh: ['id'], timeot: '1m' }] })).toBe(false);
});

it('generates a JSON Schema for the configuration', async () => {
  const file = join(EXAMPLES, 'nightshift.example.yaml');
  const isValid = compile(await configJsonSchema(file));

  expect([isValid(read(file)), isValid.errors]).toEqual([true, null]);
  expect(isValid({ dryrun: false })).toBe(false);
});
