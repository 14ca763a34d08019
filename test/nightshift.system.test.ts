/** The entry points run on a suitable Node, and say what is needed on any other. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

const repository = join(import.meta.dirname, '..');
const home = mkdtempSync(join(tmpdir(), 'nightshift-launcher-'));
afterAll(() => rmSync(home, { recursive: true, force: true }));

/** A fake command line in TypeScript that prints its arguments. */
const COMMAND_LINE = `
const args: readonly string[] = process.argv.slice(2);
console.log(JSON.stringify(args));
process.exitCode = 5;
`;

const olderNode = [...(process.env.PATH ?? '').split(delimiter), '/usr/bin', '/usr/local/bin']
  .map((folder) => join(folder, 'node'))
  .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
  .find((path) => Number.parseInt(run(path, '-p', 'process.versions.node').stdout, 10) < 26);

function run(node: string, ...args: string[]) {
  const env = { ...process.env, HOME: home };
  const { status, stdout, stderr } = spawnSync(node, args, { env, encoding: 'utf8' });
  return { status, stdout, stderr };
}

/** Copies the entry point, with the fake command line behind it. */
function layOut(folder: string): string {
  mkdirSync(join(folder, 'src/core/cli'), { recursive: true });
  for (const file of ['nightshift.js', 'setup', 'tune-gc.js', 'strip-types.js', 'resolve-quickly.js'])
    cpSync(join(repository, 'src', file), join(folder, 'src', file), { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(folder, 'src/use-modules.ts'), '');
  writeFileSync(join(folder, 'src/core/cli/main.ts'), COMMAND_LINE);
  return join(folder, 'src/nightshift.js');
}

it.each(['clone', 'elsewhere/node_modules/nightshift'])(
  'in %s, the entry point runs the command line with its arguments and exit code, and prints nothing itself',
  (place) => {
    expect(run(process.execPath, layOut(join(home, place)), 'run', '--x', 'a b')).toEqual({
      status: 5,
      stdout: '["run","--x","a b"]\n',
      stderr: '',
    });
  },
);

describe.each(['src/nightshift.js', 'src/demo.js', 'test/run.js'])('%s', (file) => {
  const entry = [join(repository, file), '--help'];
  const refusal = (message: RegExp) => ({ status: 78, stdout: '', stderr: expect.stringMatching(message) });

  it.skipIf(olderNode === undefined)('says in one line on an older Node which one is needed', () => {
    expect(run(String(olderNode), ...entry)).toEqual(
      refusal(/^Nightshift needs Node\.js 26 or newer, and \S+ is \d+\.\d+\.\d+\. .*\n$/),
    );
  });

  it('refuses the last version before 26', () => {
    const pretend = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '25.9.0' })`;

    expect(run(process.execPath, '--import', pretend, ...entry)).toEqual(refusal(/ is 25\.9\.0\. /));
  });

  it('says in one line that TypeScript is turned off', () => {
    expect(run(process.execPath, '--no-strip-types', ...entry)).toEqual(
      refusal(/^.*support for TypeScript.*\n$/),
    );
  });
});
