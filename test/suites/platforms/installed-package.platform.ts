/** The package after `npm pack` and `npm install -g`. Needs the npm registry; completion needs tmux, zsh and fish. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';

const exec = promisify(execFile);
const home = mkdtempSync(join(tmpdir(), 'ns-package-'));
const env = { HOME: home, PATH: `${home}/bin:${process.env.PATH}`, LANG: 'C.UTF-8' };
const run = async (program: string, ...args: string[]) =>
  (await exec(program, args, { cwd: home, env })).stdout;
const has = (program: string) => spawnSync('sh', ['-c', `command -v ${program}`]).status === 0;

beforeAll(async () => {
  const packed = await exec('npm', ['pack', '--silent', '--pack-destination', home], {
    cwd: join(import.meta.dirname, '../../..'),
  });
  await exec('npm', [
    'install',
    '-g',
    '--ignore-scripts',
    '--prefer-offline',
    '--prefix',
    home,
    join(home, packed.stdout.trim()),
  ]);
  writeFileSync(join(home, 'site.yaml'), 'jobsDir: jobs\n');
  mkdirSync(join(home, 'jobs'));
  writeFileSync(
    join(home, 'jobs/square.ts'),
    `import { defineJob, z } from 'nightshift';
    export const square = (n: number) => n * n;
    export default defineJob({ summary: 'Square', options: z.object({ number: z.int() }), async run(ctx) {
      const result = await ctx.step('square', { effect: 'read' }, ({ compute }) => compute(import.meta.url, square, ctx.options.number));
      ctx.report({ headline: 'It is ' + result });
    } });`,
  );
  // A run to complete.
  await run('nightshift', '-c', 'site.yaml', 'run', 'square', '-o', 'number=1');
}, 900_000);

afterAll(() => rmSync(home, { recursive: true, force: true }));

it('the installed package can run the demo and the commands that the demo prints', async () => {
  const out = await run('nightshift', 'demo', '--hypervisors', '6', '--servers', '18', '--pace', '120');
  const printed = out.match(/(?<= {2})nightshift -c .*/g) ?? [];

  expect(out).not.toContain('unexpectedly');
  expect(printed.length).toBeGreaterThan(1);
  for (const command of printed)
    expect(await run('sh', '-c', command)).toMatch(/hv\d\d|CVE-2026-1234|2\.4\.0|No servers/);
}, 900_000);

it("the installed package shows the mails for a visitor's patch list", async () => {
  writeFileSync(join(home, 'patches.csv'), 'host,owner,cve\nlims-web,maria@lab.example,CVE-2024-6387\n');

  expect(await run('nightshift', 'demo', '--feed', 'patches.csv')).toContain('To: maria@lab.example');
}, 900_000);

it('the installed package runs a custom TypeScript job, including in a worker thread', async () => {
  expect(await run('nightshift', '-c', 'site.yaml', 'run', 'square', '-o', 'number=12')).toContain(
    'It is 144',
  );
});

it.for([
  ['bash', 'bash --norc', 'source <(nightshift completion bash)'],
  ['zsh', 'zsh -f', 'autoload compinit; compinit -u; source <(nightshift completion zsh)'],
  ['zsh', 'zsh -df', 'nightshift completion zsh >_nightshift; fpath+=(~); autoload compinit; compinit -u -D'],
  ['fish', 'fish', 'set fish_autosuggestion_enabled 0; nightshift completion fish | source'],
] as const)(
  'tab completion works in %s (%s; %s)',
  async ([shell, start, setup], { skip, onTestFinished }) => {
    skip(!has('tmux') || !has(shell), `needs tmux and ${shell}`);
    const tmux = (...args: string[]) => run('tmux', '-S', join(home, `tmux ${start}`), ...args);
    const screen = () => expect.poll(() => tmux('capture-pane', '-p'), { timeout: 120_000, interval: 250 });
    // Without this folder, fish starts to parse all manual pages in the background.
    mkdirSync(join(home, '.local/share/fish/generated_completions'), { recursive: true });
    await tmux('new-session', '-d', '-x', '200', start);
    onTestFinished(async () => {
      await tmux('kill-server');
    });
    await tmux('send-keys', `${setup}; echo 'is' ready`, 'Enter');
    await screen().toContain('is ready');

    for (const [typed, completed] of [
      ['nightshift -c sit\trun squ\t--op\t\t3', 'nightshift -c site.yaml run square --option number=3'],
      ['nightshift runs --state=fa\t', 'nightshift runs --state=failed'],
      ['nightshift -c ~/site.yaml sho\tsq\t', 'nightshift -c ~/site.yaml show square'],
      ['nightshift -c ~/site.yaml show square~\t', /show square\\?~\d{8}T/],
    ] as const) {
      await tmux('send-keys', 'C-u', typed);
      await screen().toMatch(completed);
    }
  },
);
