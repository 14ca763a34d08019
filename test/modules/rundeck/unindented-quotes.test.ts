/** Exports whose quoted texts continue at the start of a line. The expected values are those that PyYAML reads. */
import { expect, it } from 'vitest';
import { readExport } from '../../../src/modules/rundeck/read-export.ts';

const jobWith = (description: string): string =>
  `- name: hello\n  description: ${description}\n  sequence:\n    commands:\n    - exec: "true"\n`;

it.for([
  ['"#!/bin/sh\\necho one\\\n\\necho two\\n"', '#!/bin/sh\necho one\necho two\n'],
  ['"one \\"two\\"\n\n- three: 3\n  four" # remark', 'one "two"\n- three: 3 four'],
  ["'it''s\n# all'", "it's # all"],
] as const)('reads %j in each job of a file', ([written, value]) => {
  const jobs = readExport('jobs.yaml', jobWith(written).repeat(2));

  expect(jobs.map((job) => job.text('description')?.trim())).toEqual([value.trim(), value.trim()]);
});

it('still reports a quote that is never closed', () => {
  expect(() => readExport('jobs.yaml', jobWith('"one'))).toThrow(/Missing closing "quote at line 2,/);
});

it('names the indentation if a file has too many such texts', () => {
  expect(() => readExport('jobs.yaml', jobWith('"one\ntwo"').repeat(51))).toThrow('indent the lines');
});
