/** What a command loads. The time that this takes is measured by `npm run bench:cli`. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';

const ENTRY = join(import.meta.dirname, '../../../src/nightshift.js');
const PRINT_LOADED = `data:text/javascript,${encodeURIComponent(`
  import { registerHooks } from 'node:module';
  registerHooks({ load: (url, context, next) => (console.error(url), next(url, context)) });
`)}`;

async function loadedBy(line: string): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), 'ns-start-up-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const config = join(cwd, 'nightshift.yaml');
  writeFileSync(config, 'stateDir: state\n');
  const args = ['--import', PRINT_LOADED, ENTRY, '-c', config, ...line.split(' ')];
  return (await promisify(execFile)(process.execPath, args, { cwd })).stderr;
}

it.each([
  ['--help', ['commander']],
  ['--version', ['commander']],
  ['__complete -- ru', ['commander']],
  ['__complete -- run --', ['commander']],
])('the command "%s" loads no packages other than %j', async (line, packages) => {
  const loaded = (await loadedBy(line)).match(/(?<=\/node_modules\/)[^/]+/g);

  expect([...new Set(loaded)]).toEqual(packages);
});

it('the command "runs" loads no job or module code', async () => {
  const loaded = await loadedBy('runs');

  expect(loaded).toContain('/src/core/engine/engine.ts');
  expect(loaded).not.toMatch(/\/jobs\/[\w-]+\.ts/);
  expect(loaded).not.toMatch(/\/src\/modules\/[\w-]+\/(?!module\.ts|(actions|commands)\/index\.ts)/);
});
