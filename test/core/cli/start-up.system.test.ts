/** What a command loads. The time that this takes is measured by `npm run bench:interfaces`. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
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
  mkdirSync(join(cwd, 'jobs'));
  writeFileSync(join(cwd, 'jobs/pause.yaml'), 'summary: Wait\nsteps: [{ wait: 1s }]\n');
  writeFileSync(
    config,
    'stateDir: state\njobsDir: jobs\njobs: { reboot-hypervisors: { options: { limit: 2 } } }\n',
  );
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

// Importing the jobs' own files would add about a thousand.
it.for([
  ['run pause', 480],
  ['run reboot-hypervisors --at 1h', 470],
  ['job list', 520],
  ['check-config', 390],
  ['findings', 480],
  ['status', 720],
] as const)(
  'the command "%s" loads neither a built-in job nor BullMQ, and at most %i source files',
  async ([line, most]) => {
    const loaded = await loadedBy(line);

    expect(loaded).toContain('/jobs/declarations/reboot-hypervisors.ts');
    expect(loaded).not.toMatch(/\/jobs\/[\w-]+\.ts|\/node_modules\/bullmq\//);
    expect(loaded.match(/^file:.*\.ts$/gm)!.length).toBeLessThanOrEqual(most);
  },
);

it.each(['run pause --at 1h', 'status'])(
  'the command "%s" loads the declarations of only the configured jobs, and nothing of unused modules',
  async (line) => {
    const loaded = await loadedBy(line);

    expect(loaded.match(/(?<=\/jobs\/declarations\/)[\w-]+/g)).toEqual(['reboot-hypervisors']);
    expect(loaded).not.toMatch(/\/health-watch\.ts|\/(ai-factory|patching\/pages)\/summary\.ts/);
  },
);

it('the command "check-config" loads neither the engine nor a client for Redis', async () => {
  const loaded = await loadedBy('check-config');

  expect(loaded).toContain('/src/core/installation/check-config.ts');
  expect(loaded).not.toMatch(/\/engine\/engine\.ts|\/node_modules\/(ioredis|pino)\//);
});

it('the command "run" refuses a wrong option of a built-in job without loading its steps', async () => {
  const { stderr } = await loadedBy('run reboot-hypervisors -o limit=many').then(
    () => expect.unreachable(),
    (error: { stderr: string }) => error,
  );

  expect(stderr).toMatch(/limit.*"many"/);
  expect(stderr).not.toMatch(/\/jobs\/[\w-]+\.ts/);
});
