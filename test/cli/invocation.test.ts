import { expect, it } from 'vitest';
import { commandLine } from '../../src/cli/command-line.ts';
import { programAsTyped } from '../../src/cli/invocation.ts';
import { SUGGESTED_COMMANDS, withProgram } from '../../src/common/suggested-commands.ts';

it.each([
  [{}, 'nightshift'],
  [{ npm_command: 'exec', npm_lifecycle_script: "'nightshift'" }, 'npx nightshift'],
  [{ npm_command: 'exec', npm_lifecycle_script: '"vitest"' }, 'nightshift'],
  [{ SUDO_COMMAND: '/usr/bin/nightshift runs', USER: 'root' }, 'sudo nightshift'],
  [{ SUDO_COMMAND: '/opt/ns/src/nightshift.js runs', USER: 'ns' }, 'sudo -u ns /opt/ns/src/nightshift.js'],
  [{ SUDO_COMMAND: '/bin/bash', USER: 'root' }, 'nightshift'],
])('with %o, commands begin with %s', (env, program) => {
  expect(programAsTyped(env)).toBe(program);
});

it('adapts every command in a text', () => {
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
])('leaves "%s" as it is', (text) => {
  expect(withProgram(text, 'other')).toBe(text);
});

it('knows only commands that exist', () => {
  expect(commandLine().commands.map((command) => command.name())).toEqual(
    expect.arrayContaining(SUGGESTED_COMMANDS),
  );
});
