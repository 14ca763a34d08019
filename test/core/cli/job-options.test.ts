/** Job options on the command line: parsed by their type, and formatted so that a run can be repeated. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { nonDefaultOptions, type RawOptions, valuesOf } from '../../../src/core/actions/job-options.ts';
import { parseOptionFlag } from '../../../src/core/cli/option-flag.ts';
import { ownJobs } from '../../../src/core/installation/jobs.ts';
import { optionsSchema } from '../../../src/core/yaml-jobs/options.ts';

const SCHEMA = z.strictObject({
  version: z.string(),
  note: z.string().optional(),
  level: z.enum(['1', '2']),
  limit: z.int(),
  sure: z.boolean(),
  hosts: z.union([z.array(z.string()), z.string()]),
  only: z.array(z.string()),
  until: z.string().nullable(),
  wanted: z.union([z.enum(['campaign', 'max']), z.int()]),
  gate: z.record(z.string(), z.number()),
  any: z.json(),
});

it.each([
  ['version=9.10', { version: '9.10' }],
  ['version=true', { version: 'true' }],
  ['version="a b"', { version: '"a b"' }],
  ['version=kernel update, ticket #4711', { version: 'kernel update, ticket #4711' }],
  ['until=~', { until: '~' }],
  ['version=[a', { version: '[a' }],
  ['note=', { note: '' }],
  ['note=a=b', { note: 'a=b' }],
  ['level=2', { level: '2' }],
  ['level="2"', { level: '2' }],
  ['wanted=3', { wanted: 3 }],
  ['wanted=max', { wanted: 'max' }],
  ['gate={ api: 2 }', { gate: { api: 2 } }],
  ['any=[1, true]', { any: [1, true] }],
  ['limit=2', { limit: 2 }],
  ['sure=true', { sure: true }],
  ['hosts=[a, b]', { hosts: ['a', 'b'] }],
  ['hosts=[hv01,9.10]', { hosts: ['hv01', '9.10'] }],
  ['hosts=hv01', { hosts: 'hv01' }],
  ['hosts=hv01,hv02', { hosts: 'hv01,hv02' }],
  ['hosts=9.10', { hosts: '9.10' }],
  ['hosts=a hosts=b', { hosts: ['a', 'b'] }],
  ['only=a only=9.10', { only: ['a', '9.10'] }],
  ['only=web01, web02', { only: ['web01', 'web02'] }],
  ['only=9.10', { only: ['9.10'] }],
  ['only=ls -l a,b', { only: 'ls -l a,b' }],
  ['only=[a]', { only: ['a'] }],
  ['unheard=3', { unheard: 3 }],
])('parses the job option %s according to its type', (line, values) => {
  const words = line.split(/ (?=\w+=)/);
  const typed = words.reduce<RawOptions>((before, word) => parseOptionFlag(word, before), {});

  expect(valuesOf(typed, SCHEMA)).toEqual(values);
});

it.each([
  [['my file.txt'], ['my file.txt']],
  [['my file.txt, b,c d'], ['my file.txt', 'b', 'c d']],
  [['web,db'], ['web', 'db']],
  [['["a, b", c d]'], ['a, b', 'c d']],
  [
    ['a, b', 'c d'],
    ['a, b', 'c d'],
  ],
])('reads %j as the items %j of a list that a YAML job declares', (files, items) => {
  const schema = optionsSchema({ files: { type: 'list', required: true, about: '' } }, { mustChoose: false });

  expect(schema.parse(valuesOf({ files }, schema)).files).toEqual(items);
  expect(schema.safeParse(valuesOf({ files, onlyHosts: ['web1 web2'] }, schema)).success).toBe(false);
});

/** Characters with a meaning in YAML, mixed with letters, spaces and line breaks. */
const typedTexts = fc.oneof(
  fc.string({ unit: 'grapheme' }),
  fc
    .array(
      fc.oneof(
        fc.stringMatching(/^[#:,[\]{}&*!|>\\'"%@`~?=\n\t 019_x.-]$/),
        fc.constantFrom(' #', ': ', '- ', 'null', 'yes'),
      ),
    )
    .map((parts) => parts.join('')),
);

it('passes string options unchanged to every built-in job', async () => {
  const jobs = [...(await ownJobs()).values()];
  const options = jobs.flatMap(({ job }) => {
    const { properties = {} } = z.toJSONSchema(job.options, { io: 'input', unrepresentable: 'any' });
    return Object.entries(properties)
      .filter(([, form]) => typeof form === 'object' && form.type === 'string' && form.enum === undefined)
      .map(([name]) => ({ name, schema: job.options }));
  });
  expect(options.length).toBeGreaterThan(20);

  await fc.assert(
    fc.property(fc.constantFrom(...options), typedTexts, ({ name, schema }, text) => {
      expect(valuesOf(parseOptionFlag(`${name}=${text}`), schema)).toEqual({ [name]: text });
    }),
  );
});

it('formats the options that are needed to repeat a run', () => {
  const schema = z.strictObject({
    name: z.string(),
    limit: z.int().default(5),
    gate: z.strictObject({ apiSeconds: z.number().default(10) }).prefault({}),
  });
  const all = { name: 'hv07', limit: 5, gate: { apiSeconds: 10 } };

  expect(nonDefaultOptions(all, schema)).toEqual({ name: 'hv07' });
  expect(nonDefaultOptions({ ...all, limit: 2, gate: { apiSeconds: 3 } }, schema)).toEqual({
    name: 'hv07',
    limit: 2,
    gate: { apiSeconds: 3 },
  });
  expect(nonDefaultOptions({ old: 1 }, schema)).toEqual({ old: 1 });
  expect(nonDefaultOptions(all, undefined)).toEqual(all);
});
