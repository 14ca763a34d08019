/** Suggested commands are adapted to how Nightshift was invoked, so that they can be pasted into a shell. */
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, it, onTestFinished } from 'vitest';
import { SUGGESTED_COMMANDS, withProgram } from '../../../src/common/suggested-commands.ts';
import { commandLine } from '../../../src/core/cli/command-line.ts';
import { programAsTyped, programForOthers } from '../../../src/core/cli/invocation.ts';

const ROOT = join(import.meta.dirname, '../../..');

it.each([
  [{}, 'nightshift'],
  [{ npm_command: 'exec', npm_lifecycle_script: "'nightshift'" }, 'npx nightshift'],
  [{ npm_command: 'exec', npm_lifecycle_script: '"vitest"' }, 'nightshift'],
  [{ SUDO_COMMAND: '/usr/bin/nightshift runs', USER: 'root' }, 'sudo nightshift'],
  [{ SUDO_COMMAND: '/opt/ns/src/nightshift.js runs', USER: 'ns' }, 'sudo -u ns /opt/ns/src/nightshift.js'],
  [{ SUDO_COMMAND: '/bin/bash', USER: 'root' }, 'nightshift'],
])('in the environment %o, suggested commands begin with %s', (env, program) => {
  expect(programAsTyped(env)).toBe(program);
});

it('adds the program name and configuration flag to every command in a text', () => {
  expect(withProgram('`nightshift runs`, then nightshift run x', "ns -c '$&'")).toBe(
    "`ns -c '$&' runs`, then ns -c '$&' run x",
  );
});

it.each([
  'nightshift is ready',
  'disabled by nightshift audit-cloud~20261124T224100Z',
  'disabled by nightshift reload~20261124T224100Z',
  'sudo -u nightshift kill 1',
  '/etc/nightshift runs out of space',
  'nightshift -c FILE runs',
])('does not treat the text "%s" as a nightshift command', (text) => {
  expect(withProgram(text, 'other')).toBe(text);
});

it('recognises only nightshift commands that exist', async () => {
  expect((await commandLine()).commands.map((command) => command.name())).toEqual(
    expect.arrayContaining(SUGGESTED_COMMANDS),
  );
});

it('recognises every nightshift command that a message in the source code suggests', async () => {
  const withoutConfiguration = ['demo', 'completion', 'version'];
  const commands = (await commandLine()).commands.map((command) => command.name());
  const source = globSync(join(import.meta.dirname, '../../../{src,jobs}/**/*.ts')).map((file) =>
    readFileSync(file, 'utf8'),
  );
  const suggested = new Set(source.flatMap((text) => text.match(/(?<=nightshift )[a-z-]+/g) ?? []));
  const known = [...SUGGESTED_COMMANDS, ...withoutConfiguration];

  expect(commands.filter((name) => suggested.has(name) && !known.includes(name))).toEqual([]);
});

it('adds the program path and the configuration file to suggested commands that will be run from another shell', () => {
  const PATH = mkdtempSync(join(tmpdir(), 'ns-path-'));
  onTestFinished(() => rmSync(PATH, { recursive: true }));
  const ofNpm = join(PATH, 'node_modules');
  mkdirSync(ofNpm);
  for (const folder of [PATH, ofNpm]) writeFileSync(join(folder, 'nightshift'), '');

  expect(programForOthers('/etc/nightshift/nightshift.yaml', { PATH })).toBe('nightshift');
  expect(programForOthers(undefined, { PATH, NIGHTSHIFT_CONFIG: '/a b.yaml' })).toBe(
    "nightshift -c '/a b.yaml'",
  );
  expect(programForOthers('/a.yaml', { PATH: ofNpm })).toMatch(/src\/nightshift\.js'? -c \/a\.yaml$/);
});

it('every command that a mail suggests is still valid after the configuration flag is added', async () => {
  const names = (await commandLine()).commands.map((command) => command.name());
  const word = String.raw`'[^'\n]*'|[\w=|-]+`;
  const pattern = new RegExp(
    `(?<![\\w/.-])nightshift (?:${names.join('|')})(?![\\w-])(?: (?:${word}))*`,
    'g',
  );
  const commands = globSync(['jobs/**/*.ts', 'src/{modules,core/mail,core/yaml-jobs}/**/*.ts'], {
    cwd: ROOT,
    exclude: ['src/modules/**/{actions,commands,pages}/**'],
  }).flatMap((file) => {
    const code = readFileSync(join(ROOT, file), 'utf8').replaceAll(/^\s*(?:\/\/|\/?\*).*/gm, '');
    // Commands that are built from a constant, as in `${decide} --happened yes`.
    const prefix = /const (decide|approve) = `(nightshift .*)`/g;
    const whole = [...code.matchAll(prefix)].reduce(
      (text, [, name, start]) => text.replaceAll(`\${${name}}`, start!),
      code.replaceAll(prefix, ''),
    );
    return (
      whole
        .replaceAll(/\$\{[^{}]* \? '' : "([^"]*)"\}/g, '$1')
        .replaceAll(/(?<=--sha256 )\S+/g, '0'.repeat(64))
        .replaceAll('--state ${label}', '--state blocked')
        .replaceAll(/\$\{[^{}]*\}/g, 'x')
        .match(pattern) ?? []
    );
  });

  const faultsOf = async (command: string): Promise<string | string[]> => {
    if (withProgram(command, 'other') === command) return `${command}: not in SUGGESTED_COMMANDS`;
    const args = command.match(new RegExp(word, 'g'))!.slice(1);
    const errors: string[] = [];
    try {
      onlyParsing(await commandLine(args), errors).parse(args, { from: 'user' });
    } catch {
      // Commander has reported it in `errors`, or printed the help.
    }
    return errors.map((error) => `${command}: ${error}`);
  };
  const faults = (await Promise.all([...new Set(commands)].map(faultsOf))).flat();

  expect(commands.length).toBeGreaterThan(40);
  expect(faults).toEqual([]);
});

function onlyParsing(command: Command, errors: string[]): Command {
  for (const child of command.commands) onlyParsing(child, errors);
  const ignore = () => {};
  return command
    .action(ignore)
    .configureOutput({ writeOut: ignore, writeErr: ignore, outputError: (text) => errors.push(text) });
}
