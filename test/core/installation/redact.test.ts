/** Redaction of registered secrets and sensitive fields at any depth, leaving JSON lines valid. */

import { hash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/config/secret.ts';
import { redactor } from '../../../src/core/installation/redact.ts';

/** Has every kind of character that some encoding treats specially. */
const PASSWORD = 'hunt/er+2 "ü"&(!)~~~???>';

function redact(line: unknown, ...secrets: string[]): unknown {
  return JSON.parse(redactor(secrets.map((secret) => new Secret(secret)))(JSON.stringify(line)));
}

describe('a registered secret', () => {
  it.each([
    ['export OS_PASSWORD="hunter2"', 'hunter2', '[secret]'],
    ['CREDENTIAL_ID=8f3a9c1e5b7d2046', '8f3a9c1e5b7d2046', '[secret]'],
    ['  "client_secret": "a b c d",', 'a b c d', '[secret]'],
    ['password    = hunter2', 'hunter2', '[secret]'],
    ['OS_PASSWORD="hunter2"  # until May', 'hunter2', '[secret]'],
    ['{"user":"kim","password":"hunter2"}', 'kim hunter2', 'kim [secret]'],
    ['OS_REGION_NAME=RegionOne', 'RegionOne', 'RegionOne'],
  ])('decides whether to mask the value of %s, alone and among other lines', (line, value, shown) => {
    for (const secret of [line, `# settings\n${line}\n`])
      expect(redact({ message: value }, secret)).toEqual({ message: shown });
  });

  it.each([255, 256, 257, 509, 50_000])('masks all of a secret of %i characters', (length) => {
    const varied = hash('shake256', '', { outputLength: length, outputEncoding: 'base64' }).slice(0, length);
    for (const secret of [varied, 'x'.repeat(length)]) {
      const shown = redact([`<${secret}>`, encodeURIComponent(secret), btoa(secret)], secret);

      expect(shown).toEqual(['<[secret]>', '[secret]', expect.stringMatching(/^\[secret\].?=*$/)]);
    }
  });

  it('does not hang on a text that is nearly a secret with much punctuation', () => {
    const start = 'a-'.repeat(100);

    expect(redact(`${start}other`, `${start}end`)).toBe(`${start}other`);
  });

  it.each([
    ['as it is', PASSWORD],
    ['base64', Buffer.from(`${PASSWORD}!`).toString('base64')],
    ['base64 after a user name', Buffer.from(`me:${PASSWORD}`).toString('base64')],
    ['base64 after a longer user name', Buffer.from(`kim:${PASSWORD}`).toString('base64')],
    ['base64url', Buffer.from(`kim:${PASSWORD}`).toString('base64url')],
    ['URL-encoded', encodeURIComponent(PASSWORD)],
    [
      'URL-encoded in lower case',
      encodeURIComponent(PASSWORD).replaceAll(/%../g, (code) => code.toLowerCase()),
    ],
    ['URL-encoded as a form', new URLSearchParams({ p: PASSWORD }).toString().slice(2)],
    [
      'with every character URL-encoded',
      encodeURIComponent(PASSWORD).replaceAll('!', '%21').replaceAll('(', '%28').replaceAll(')', '%29'),
    ],
    ['escaped as JSON twice', JSON.stringify({ body: PASSWORD })],
  ])('masks a secret in every value and field name of a log line: %s', (_, spelling) => {
    const line = {
      message: `said ${spelling} twice ${spelling}.`,
      deep: [{ list: [spelling] }],
      [spelling]: 1,
    };

    const text = JSON.stringify(redact(line, PASSWORD));

    expect(text.match(/\[secret\]/g)).toHaveLength(4);
    expect(text).not.toContain('hunt');
    expect(text).toMatch(/said .*twice/);
  });

  it('masks a secret that appears as a number, and keeps the line valid JSON', () => {
    expect(redact({ time: 1764000000123, pin: 47114711, level: 30 }, '1764000000', '47114711')).toEqual({
      time: '[secret]',
      pin: '[secret]',
      level: 30,
    });
  });

  it('completely masks a secret that contains another secret', () => {
    expect(redact('abcd abcdefgh', 'abcd', 'abcdefgh')).toBe('[secret] [secret]');
  });

  it.each([
    ['a line of a private key', '-----BEGIN-----\nb3BlbnNzaC1rZXk\n-----END-----', 'read b3BlbnNzaC1rZXk'],
    ['the password of a URL', 'redis://:p%40ssword@redis/1', 'AUTH p@ssword'],
    ['the password of a URL with a stray %', 'redis://:100%p%40ss@redis/1', 'AUTH 100%p@ss'],
    ['the password of a URL in its encoded form', 'redis://:p%40ssword@redis/1', 'to :p%40ssword@elsewhere'],
  ])('masks parts of a secret in the log: %s', (_, secret, text) => {
    expect(redact(text, secret)).toMatch(/\[secret\]/);
  });

  it.each(['', 'abc'])('does not mask a secret that is too short: "%s"', (secret) => {
    expect(redact({ message: 'abc and more' }, secret)).toEqual({ message: 'abc and more' });
  });

  it('masks a secret in log lines that are not JSON', () => {
    expect(redactor([new Secret('hunter2')])('{ half a line with hunter2')).toBe(
      '{ half a line with [secret]',
    );
  });

  it('a secret never appears in the log, whatever text surrounds it', async () => {
    await fc.assert(
      fc.property(
        fc.string({ minLength: 6, unit: 'grapheme' }),
        fc.string(),
        fc.string(),
        (secret, before, after) => {
          const whole = `${before}${secret}${after}`;
          const base64 = Buffer.from(whole).toString('base64');
          // Skips secrets that are part of the mask itself.
          fc.pre(!'[secret]'.includes(secret) && !before.includes(secret) && !after.includes(secret));

          const shown = redact([whole, base64], secret) as [string, string];

          expect(shown[0].replaceAll('[secret]', '')).not.toContain(secret);
          expect(Buffer.from(shown[1].replaceAll('[secret]', ''), 'base64').toString()).not.toContain(secret);
        },
      ),
    );
  });
});

describe('a log field', () => {
  it.each([
    'password',
    'adminPass',
    'clientSecret',
    'X-Auth-Token',
    'x-subject-token',
    'Authorization',
    'Set-Cookie',
    'tokens',
    'privateKey',
    'api_key',
    'passphrase',
  ])('masks a log field named %s, whatever its value and nesting depth', (name) => {
    const line = { a: [{ b: { [name]: { id: 'gAAAA', extra: [1] } } }], [name]: 'x' };

    expect(redact(line)).toEqual({ a: [{ b: { [name]: '[secret]' } }], [name]: '[secret]' });
  });

  it('does not mask log fields whose names do not indicate a secret', () => {
    const line = {
      time: '2026',
      level: 'info',
      key: 'drain hv03',
      passed: 7,
      tokenless: 1,
      n: 1.5,
      ok: true,
      no: null,
    };

    expect(redact(line)).toEqual(line);
  });
});
