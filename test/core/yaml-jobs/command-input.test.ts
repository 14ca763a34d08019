/** What a real shell masks in a command's output, before that reaches the host's disk. */
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { inputProgram, withLoader } from '../../../src/core/yaml-jobs/command-input.ts';

const OPENRC = `export OS_AUTH_URL=https://keystone.example.org/v3
export OS_PASSWORD="hunter2"  # until May
`;

it.each([
  ['hunter2', 'it is hunter2', 'it is [secret]'],
  ['API_KEY=hunter2', 'hunter2', '[secret]'],
  ['DB_PASS=8f3a9c1e5b7d2046', '8f3a9c1e5b7d2046', '[secret]'],
  ['DB_PASS=8f3a9c1e5b7d2046', 'DB_PASS=8f3a9c1e5b7d2046', '[secret]'],
  ['{"user":"kim","password":"hunter2"}', 'kim hunter2', 'kim [secret]'],
  ['mysql://kim:hun%2Fter2@db.example.org', 'kim hun/ter2', 'kim [secret]'],
  ['token: a"b*c', String.raw`{"token": "a\"b*c"}`, '{"token": "[secret]"}'],
  ['{\n  "token": "hunter2"\n}', '{ hunter2 }', '{ [secret] }'],
  [OPENRC, 'hunter2', '[secret]'],
  [OPENRC, 'https://keystone.example.org/v3', 'https://keystone.example.org/v3'],
])('with the secret %j, turns %j into %j on both streams', (secret, printed, kept) => {
  const [program, ...args] = withLoader(['sh', '-c', 'printf %s "$TEXT"; printf %s "$TEXT" >&2']);
  const input = inputProgram({ env: { TEXT: printed }, secrets: [secret] });

  expect(spawnSync(program!, args, { input, encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: `${kept}\n`,
    stderr: `${kept}\n`,
  });
});
