/** Which job files are loaded. One that cannot be loaded is named in the error. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { loadJobs } from '../../../src/core/engine/registry.ts';

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ns-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

describe('a job file that cannot be loaded', () => {
  it.each([
    ['that imports a missing module', "import x from './nope.ts';\nexport default x;", /Cannot find module/],
    ['with a syntax error', 'export const a = 1;\nlet b = ;\n', /cannot be loaded/],
    ['in Windows-1252', Buffer.from("export const tag = 'büro';", 'latin1'), /is not UTF-8/],
    ['that throws', "\nthrow new Error('no luck');", /no luck/],
    ['that does not export a job', 'export default 3;', /its default export must come from defineJob/],
  ])("the error for a job file %s includes the file's name", async (_, text, why) => {
    writeFileSync(join(folder, 'restart-agents.ts'), text);

    const error = await loadJobs(folder).catch((thrown: Error) => thrown);

    expect((error as Error).message).toContain(join(folder, 'restart-agents.ts'));
    expect((error as Error).message).toMatch(why);
  });
});

it('loads a job without `options` as one that takes none', async () => {
  const context = new URL('../../../src/context.ts', import.meta.url).href;
  writeFileSync(
    join(folder, 'greet.ts'),
    `import { defineJob } from '${context}';\nexport default defineJob({ summary: 'Greet', async run() {} });`,
  );

  const { options } = (await loadJobs(folder)).get('greet')!.job;

  expect([options.safeParse({}).success, options.safeParse({ name: 'kim' }).success]).toEqual([true, false]);
});
