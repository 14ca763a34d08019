/** An optional module can be deleted with its jobs and its line in the list, and the rest still compiles and starts. */
import { execFile } from 'node:child_process';
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');
const OPTIONAL = ['edpm', 'osism', 'backend-ai', 'ai-factory', 'patching'];

/** A copy of the product without these modules, and the names of the jobs that went with them. */
function productWithout(modules: readonly string[]) {
  const dir = mkdtempSync(join(tmpdir(), 'nightshift-removal-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  for (const entry of ['src', 'jobs', 'config', 'package.json', 'tsconfig.json'])
    cpSync(join(ROOT, entry), join(dir, entry), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(dir, 'node_modules'));

  const mentionsOne = (text: string) => modules.some((name) => text.includes(`/modules/${name}/`));
  for (const name of modules) rmSync(join(dir, 'src/modules', name), { recursive: true });
  const jobs = globSync(join(dir, 'jobs/*.ts')).filter((file) => mentionsOne(readFileSync(file, 'utf8')));
  for (const file of jobs) {
    rmSync(file);
    rmSync(join(dir, 'jobs/declarations', basename(file)));
  }
  const list = join(dir, 'src/modules.ts');
  const lines = readFileSync(list, 'utf8').split('\n');
  const entries = lines.filter(mentionsOne).map((line) => `  ${line.split(' ')[1]},`);
  writeFileSync(list, lines.filter((line) => !mentionsOne(line) && !entries.includes(line)).join('\n'));
  writeFileSync(join(dir, 'nightshift.yaml'), 'stateDir: state\n');

  const run = async (program: string, ...args: string[]) => {
    const env = { ...process.env, XDG_CACHE_HOME: join(dir, 'cache') };
    return (await promisify(execFile)(program, args, { cwd: dir, env })).stdout;
  };
  return {
    removedJobs: jobs.map((file) => basename(file, '.ts')),
    compile: () => run(join(ROOT, 'node_modules/.bin/tsc')),
    nightshift: (...args: string[]) =>
      run(process.execPath, 'src/nightshift.js', '-c', 'nightshift.yaml', ...args),
  };
}

// The import rules keep these modules from using each other, so removing all of them covers removing any one.
it('Nightshift compiles and starts without any of the optional modules', async () => {
  const product = productWithout(OPTIONAL);

  expect(await product.compile()).toBe('');
  expect(await product.nightshift('--help')).not.toContain('bundle');
  const listed = await product.nightshift('jobs');
  expect(listed).toContain('reboot-hypervisors');
  expect(product.removedJobs).toEqual(expect.arrayContaining(['update-edpm', 'patch-compliance']));
  expect(product.removedJobs.filter((job) => listed.includes(job))).toEqual([]);
});
