/** What a real shell masks in a command's output, before that reaches the host's disk. */
import { spawnSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { inputProgram, withLoader } from '../../../src/core/yaml-jobs/command-input.ts';
import { upTo } from '../../support/property-runs.ts';

const OPENRC = `export OS_AUTH_URL=https://keystone.example.org/v3
export OS_PASSWORD="hunter2"  # until May
`;
const NESTED = JSON.stringify({ auths: { registry: { token: 'hunter2', secret: null } } }, null, 2);
const LIKE_NESTED = JSON.stringify({ auths: { registry: { size: null } } }, null, 2);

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
  [NESTED, LIKE_NESTED, LIKE_NESTED],
  [String.raw`{"user":"kim","password":"hunt\"er2"}`, String.raw`hunt"er2 hunt\"er2`, '[secret] [secret]'],
  ['{"user":"kim","tokens":["hunter2",98127364]}', 'kim hunter2 98127364', 'kim [secret] [secret]'],
  [NESTED, 'hunter2', '[secret]'],
  ['#####\nclouds:\n  password: hunter2', '##### clouds: hunter2', '##### clouds: [secret]'],
  ['8f3a9c1e5b7d2046:\n  role: admin', '8f3a9c1e5b7d2046:', '[secret]'],
  ['kim\nhunter:', 'hunter:', '[secret]'],
  ['{[#]}\n', '{[#]}', '[secret]'],
])('with the secret %j, turns %j into %j on both streams', (secret, printed, kept) => {
  const [program, ...args] = withLoader([]);
  const words = ['sh', '-c', 'printf %s "$TEXT"; printf %s "$TEXT" >&2'];
  const input = inputProgram({ words, env: { TEXT: printed }, secrets: [secret] });

  expect(spawnSync(program!, args, { input, encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: `${kept}\n`,
    stderr: `${kept}\n`,
  });
});

function masked(stdin: string, secret: string, prelude = ''): string {
  const [program, ...args] = withLoader([]);
  const input = prelude + inputProgram({ words: ['cat'], stdin, secrets: [secret] });
  return spawnSync(program!, args, { input, encoding: 'utf8', maxBuffer: Infinity }).stdout;
}

it('masks short and long lines alike, wherever the secret is', async () => {
  const secrets = fc.constantFrom('hunter2', String.raw` a\n.*[&%s'é`, '0000', 'long'.repeat(100));
  const gaps = fc.array(fc.oneof(fc.nat(700), fc.integer({ min: 250, max: 275 })), { minLength: 2 });
  await fc.assert(
    fc.property(secrets, gaps, (secret, lengths) => {
      const texts = lengths.map((length) => ''.padEnd(length, String.raw` %d\ü`));
      expect(masked(texts.join(secret), secret)).toBe(`${texts.join('[secret]')}\n`);
    }),
    { numRuns: upTo(200) },
  );
});

it('masks all of a long line on a host whose awk fails, and short lines as usual', () => {
  const text = `${'x'.repeat(2000)} hunter2\nit is hunter2`;

  expect(masked(text, 'hunter2', 'awk() { return 127; }\n')).toBe('[secret]\nit is [secret]\n');
});

it('masks the last words of a command whose processes all get SIGTERM', () => {
  const words = ['sh', '-c', `trap 'echo "stopped $TOKEN"; exit 3' TERM; kill -TERM 0`];
  const input = inputProgram({ words, env: { TOKEN: 'hunter2' }, secrets: ['hunter2'] });

  // The signal goes to a process group of its own.
  expect(spawnSync('setsid', ['-w', ...withLoader([])], { input, encoding: 'utf8' })).toMatchObject({
    status: 3,
    stdout: 'stopped [secret]\n',
    stderr: '',
  });
});
